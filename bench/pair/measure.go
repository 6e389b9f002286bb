package main

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"slices"
	"time"

	"github.com/ringcache/ringcache/bench/internal/loadconn"
	"github.com/ringcache/ringcache/bench/internal/report"
	"github.com/ringcache/ringcache/bench/internal/servers"
)

// setup is what the load talks to, and the servers behind that.
type setup struct {
	name   string
	front  *servers.Cache
	behind []*servers.Cache
}

// samples are the turns of one setup, in µs for each key.
type samples struct {
	Front   []float64 `json:"cpu"`
	All     []float64 `json:"cpu_with_servers_behind"`
	Elapsed []float64 `json:"elapsed"`
}

// driver sends one load to one setup.
type driver struct {
	setup
	load    load
	pool    *loadconn.Pool
	batches []loadconn.Batch
	sent    int // of them, in all turns
}

// takeTurns stores the keys of a load in all setups, and returns the samples of each.
func (o *options) takeTurns(setups []setup, l load, secure *tls.Config) ([]samples, error) {
	fill := l.fill()
	batches := l.batches()

	var drivers []*driver
	for _, s := range setups {
		pool := loadconn.NewPool(s.front.Addr, l.conns, secure)
		defer pool.Close()

		// The first request of a connection makes its TLS handshake, which no turn should pay for.
		_, fillErr := pool.Send(slices.Values(fill), 1)
		_, firstErr := pool.Send(slices.Values(slices.Repeat(batches[:1], l.conns)), l.conns)
		if err := cmp.Or(fillErr, firstErr); err != nil {
			return nil, fmt.Errorf("%s: %w", s.name, err)
		}

		pool.Redial = l.connect
		drivers = append(drivers, &driver{setup: s, load: l, pool: pool, batches: batches})
	}

	all := make([]samples, len(setups))
	for _, i := range report.Turns(o.pairs, len(setups)) {
		if err := drivers[i].turn(o.block, &all[i]); err != nil {
			return nil, fmt.Errorf("%s: %w", setups[i].name, err)
		}
	}

	return all, nil
}

// turn first warms the processor's caches, which the others have used meanwhile.
func (d *driver) turn(length time.Duration, to *samples) error {
	if _, err := d.drive(length / 5); err != nil {
		return err
	}

	frontBefore, allBefore, beforeErr := d.cpu()
	began := time.Now()
	keys, err := d.drive(length)
	elapsed := time.Since(began)
	front, all, afterErr := d.cpu()

	each := func(t time.Duration) float64 { return t.Seconds() * 1e6 / float64(keys) }
	to.Front = append(to.Front, each(front-frontBefore))
	to.All = append(to.All, each(all-allBefore))
	to.Elapsed = append(to.Elapsed, each(elapsed))

	return cmp.Or(err, beforeErr, afterErr)
}

// drive keeps all connections busy for a time. A missing key is an error: the servers would not be doing the same work.
func (d *driver) drive(length time.Duration) (keys int, err error) {
	end := time.Now().Add(length)
	misses, err := d.pool.Send(func(send func(loadconn.Batch) bool) {
		for (keys == 0 || time.Now().Before(end)) && send(d.batches[d.sent%len(d.batches)]) {
			d.sent++
			keys += d.load.pipeline
		}
	}, d.load.conns)

	if err == nil && misses > 0 {
		err = fmt.Errorf("%d of %d keys were missing", misses, keys)
	}

	return keys, err
}

func (s setup) cpu() (front, all time.Duration, err error) {
	for i, cache := range append([]*servers.Cache{s.front}, s.behind...) {
		usage, failure := cache.Usage()
		if i == 0 {
			front = usage.CPU
		}
		all += usage.CPU
		err = cmp.Or(err, failure)
	}

	return front, all, err
}
