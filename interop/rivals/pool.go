package main

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/lab/checker"
	"github.com/ringcache/ringcache/internal/lab/proc"
)

const (
	poolRate    = 200  // requests a second
	changeShare = 0.05 // of them change a row in the database, and delete it from the cache
	// queueLimit is how long a request waits for a worker before it is turned away.
	queueLimit = time.Second
	// poolWindow is the stretch of each period in which loads are compared, because periods differ in length.
	poolWindow = 25 * time.Second
	// firstVersion is above every version that filling and warming give a row.
	firstVersion = 1 << 24
)

// pool is an application server in the style of Django or PHP: each of its few workers does nothing else while
// it waits for the cache. So a machine that is slow to fail also stops the requests for all other machines.
type pool struct {
	*setting
	name  string
	lane  int // see setting.lanes
	cache poolCache
	rows  *table
	tally tally

	mu      sync.Mutex
	version uint32         // of the whole database
	changes map[int]change // by row, in this period
	storing map[int]int    // by row, the reads that have loaded it and not returned
}

// poolCache is how workers reach the cluster.
type poolCache interface {
	// fetch calls load unless the cache has the value. With an error it returns a value if only storing it failed.
	fetch(ctx context.Context, key string, load func() []byte) ([]byte, error)
	remove(ctx context.Context, key string) error
	close()
}

// change is the latest one of a row whose delete has returned.
type change struct {
	version uint32
	old     counter // what it is to read an earlier version
}

// pooled is what a pool has noticed in one period.
type pooled struct {
	Name string `json:"name"`
	counted
	InWindow map[counter]int `json:"counts_in_window"`
	P99      time.Duration   `json:"p99_ns"`
}

// lanes is into how many parts the rows are dealt, in the order of their popularity. Each pool has one of the last
// parts, and go-redis the others. So a row is about as hot as the warming made it, and no client stores another's miss.
func (s *setting) lanes() int { return len(poolNames) + max(1, s.Rate/poolRate) }

func (s *setting) belongsToPool(row int) bool {
	return s.Workers > 0 && row%s.lanes() >= s.lanes()-len(poolNames)
}

// send runs the requests of one period. stop waits for those that are under way.
func (p *pool) send(ctx context.Context, period int) (stop func() pooled) {
	p.tally.begin()
	p.changes = map[int]change{}
	p.storing = map[int]int{}

	var running sync.WaitGroup
	var inWindow map[counter]int
	workers := make(chan struct{}, p.Workers)
	random := rand.New(rand.NewPCG(p.Seed, uint64(p.lane)<<32|uint64(period)))
	sent := 0

	stopTicks := proc.Watch(ctx, max(time.Second/poolRate, p.interval(tick)), func() {
		now := time.Now()
		elapsed := now.Sub(p.tally.began)
		if inWindow == nil && elapsed >= poolWindow {
			inWindow = p.tally.snapshot()
		}

		for ; sent < int(elapsed.Seconds()*poolRate); sent++ {
			rank := zipfRank(random.Float64(), p.Rows/p.lanes(), p.Zipf)
			r := request{row, rank*p.lanes() + p.lane, random.Float64() < changeShare}
			running.Go(func() { p.answer(ctx, workers, r, now) }) // ends with queueLimit and the request's timeout
		}
	})

	return func() pooled {
		stopTicks()
		running.Wait()

		if inWindow == nil {
			inWindow = p.tally.snapshot()
		}
		return pooled{Name: p.name, counted: p.tally.counted, InWindow: inWindow, P99: p.tally.latencies.Quantile(0.99)}
	}
}

func (p *pool) answer(ctx context.Context, workers chan struct{}, r request, sent time.Time) {
	defer func() { p.tally.answered(time.Since(sent)) }()

	select {
	case workers <- struct{}{}:
		defer func() { <-workers }()
	case <-time.After(queueLimit):
		p.tally.note(turnedAway, p.rows.key(r.number))
		return
	}

	ctx, cancel := context.WithTimeout(ctx, p.Timeout)
	defer cancel()

	serve := p.read
	if r.deletes {
		serve = p.change
	}
	if err := serve(ctx, r.number); err != nil {
		p.tally.note(failedRequests, err.Error())
	}
}

func (p *pool) read(ctx context.Context, number int) error {
	p.mu.Lock()
	latest := p.changes[number]
	p.mu.Unlock()

	key := p.rows.key(number)
	value, err := p.fetch(ctx, number)
	p.tally.add(reads, 1)
	if value == nil {
		p.tally.add(failedReads, 1)
		p.tally.add(loads, 1)
		return err
	}

	got, torn := checker.Decode(value)
	if torn != nil || got.Key != uint64(number) {
		p.tally.note(wrongValues, key)
	} else if got.Version < latest.version {
		p.tally.note(latest.old, key)
	}

	return err
}

func (p *pool) fetch(ctx context.Context, number int) ([]byte, error) {
	storing := p.storing // the SDK can load after its caller has given up, and so in the next period
	loaded := 0
	defer func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		storing[number] -= loaded
	}()

	return p.cache.fetch(ctx, p.rows.key(number), func() []byte {
		p.tally.add(loads, 1)
		p.rows.watch(number, missed)

		p.mu.Lock()
		defer p.mu.Unlock()
		loaded++
		storing[number]++

		return p.rows.value(checker.Write{Key: number, Version: p.version})
	})
}

func (p *pool) change(ctx context.Context, number int) error {
	p.mu.Lock()
	p.version++
	made := change{p.version, staleValues}
	if p.storing[number] > 0 {
		made.old = overtaken
	}
	p.mu.Unlock()

	p.rows.watch(number, unwatched)
	err := p.cache.remove(ctx, p.rows.key(number))
	if err != nil {
		made.old = undeleted
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	if made.version > p.changes[number].version {
		p.changes[number] = made
	}

	return err
}
