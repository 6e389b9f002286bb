package main

import (
	"context"
	"fmt"
	"log"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/bench/embed/service"
	"github.com/ringcache/ringcache/internal/lib/await"
)

// roll replaces four instances that are 72 % full, one by one.
func roll(f *fleet, set func(string, float64)) error {
	return deploy{title: "rolling deploy", instances: 4, atOnce: 1, prefix: "row-16000-", keys: 12_000}.run(f, set)
}

// replaceAll starts six new instances, and then stops the six old ones.
func replaceAll(f *fleet, set func(string, float64)) error {
	return deploy{title: "six replaced at once", instances: 6, atOnce: 6, prefix: "row-1000-", keys: 5000}.run(f, set)
}

type deploy struct {
	title, prefix           string
	instances, atOnce, keys int
}

func (d deploy) run(f *fleet, set func(string, float64)) error {
	if err := f.begin(d.instances); err != nil {
		return err
	}
	if err := d.readAll(f); err != nil {
		return err
	}
	f.queried.Clear()

	stopTraffic := d.startTraffic(f)
	longest, err := d.replace(f)
	failed := stopTraffic()
	if err == nil {
		err = d.readAll(f)
	}

	again := 0
	for range f.queried.Range {
		again++
	}
	set(d.title+": keys loaded again, %", 100*float64(again)/float64(d.keys))
	set(d.title+": failed reads", float64(failed))
	set(d.title+": longest stop, s", longest.Seconds())

	return err
}

func (d deploy) readAll(f *fleet) error {
	_, err := f.ask(f.instances()[0], "/read/%s/%d", d.prefix, d.keys)
	return err
}

func (d deploy) replace(f *fleet) (longestStop time.Duration, _ error) {
	for range d.instances / d.atOnce {
		if err := f.add(d.atOnce); err != nil {
			return 0, err
		}

		took, err := f.stopOldest(d.atOnce)
		if err != nil {
			return 0, err
		}
		longestStop = max(longestStop, took)
	}

	<-time.After(5 * time.Second)
	return longestStop, nil
}

// startTraffic sends up to 200 reads a second, each with a deadline of a second. stop returns how many have failed.
func (d deploy) startTraffic(f *fleet) (stop func() int64) {
	var failed atomic.Int64
	read := func(in *instance) {
		defer in.reads.Done()
		ctx, cancel := context.WithTimeout(f.ctx, time.Second)
		defer cancel()

		err := service.Ask(ctx, fmt.Sprintf("http://%s/row/%s%d", in.HTTP, d.prefix, rand.N(d.keys)), nil)
		if err != nil && failed.Add(1) == 1 {
			log.Printf("%s: the first failed read: %v", d.title, err)
		}
	}

	ctx, cancel := context.WithCancel(f.ctx)
	var wg sync.WaitGroup
	wg.Go(func() { // ends with stop
		for await.Sleep(ctx, 5*time.Millisecond) {
			f.mu.Lock()
			in := f.ready[rand.N(len(f.ready))]
			in.reads.Add(1)
			f.mu.Unlock()
			wg.Go(func() { read(in) })
		}
	})

	return func() int64 {
		cancel()
		wg.Wait()
		return failed.Load()
	}
}
