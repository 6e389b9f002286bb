package main

import (
	"bytes"
	"context"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lab/checker"
	"github.com/ringcache/ringcache/internal/lab/fleet"
	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

const (
	floodConns    = 256 // to each owner; as many pipelines may wait for one
	floodDepth    = 20
	floodCommands = 60_000 // that are drawn, and then repeated
	floodWrites   = 0.1
	floodLimit    = 5_000_000 // commands a second that stand for no limit
	rerouteEvery  = 200 * time.Millisecond
)

// flood reads the application's rows and writes keys of its own, in pipelines that are encoded
// beforehand like those of a bulkLoad. A command is answered if its reply is in time and no error.
type flood struct {
	r        *run
	offer    atomic.Int64 // commands a second
	answered atomic.Int64
	routed   atomic.Bool // no redirect has come since the last slot table
	plan     atomic.Pointer[[]floodPipeline]
	queues   map[string]chan []byte // by owner; belongs to reroute
	owners   fleet.SlotTable        // the same
	running  sync.WaitGroup
}

type floodPipeline struct {
	queue    chan []byte
	commands []byte
}

func (r *run) startFlood(ctx context.Context) (f *flood, stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	f = &flood{r: r, queues: map[string]chan []byte{}}
	f.offer.Store(floodLimit)
	stopRouting := proc.Watch(ctx, rerouteEvery, func() { f.reroute(ctx) })

	last := time.Now()
	due := 0.0
	stopOffering := proc.Watch(ctx, 2*tick, func() {
		from := int(due)
		due += time.Since(last).Seconds() * float64(f.offer.Load()) / floodDepth
		last = time.Now()

		for plan := f.plan.Load(); plan != nil && from < int(due); from++ {
			p := (*plan)[from%len(*plan)]
			select {
			case p.queue <- p.commands:
			default: // it stays unanswered
			}
		}
	})

	return f, sync.OnceFunc(func() {
		cancel()
		stopOffering()
		stopRouting()
		f.running.Wait()
	})
}

// reroute sorts the commands by their owners, at first and after a redirect.
func (f *flood) reroute(ctx context.Context) {
	if f.routed.Load() {
		return
	}
	owners, err := f.r.cluster.Owners(ctx)
	if err != nil {
		return
	}

	f.routed.Store(true)
	if slices.Equal(owners, f.owners) {
		return
	}
	f.owners = owners

	var plan []floodPipeline
	open := map[string][][]byte{}
	value := string(checker.AppendValue(nil, checker.Value{}, bulkRowSize))
	for drawn := newRequests(f.r.setting, 0, floodWrites); drawn.count < floodCommands; {
		request := drawn.next()
		words := []string{"GET", f.r.app.rows.key(request.number)}
		if request.kind == overwrite {
			words = []string{"SET", "bulk:" + strconv.Itoa(request.number), value}
		}

		owner := owners[ring.SlotString(words[1])]
		open[owner] = append(open[owner], resp.AppendCommandStrings(nil, words...))
		if len(open[owner]) == floodDepth {
			plan = append(plan, floodPipeline{f.queueOf(ctx, owner), bytes.Join(open[owner], nil)})
			open[owner] = open[owner][:0]
		}
	}

	f.plan.Store(&plan)
}

func (f *flood) queueOf(ctx context.Context, owner string) chan []byte {
	if f.queues[owner] == nil {
		queue := make(chan []byte, floodConns)
		f.queues[owner] = queue
		for range floodConns {
			f.running.Go(func() { f.send(ctx, owner, queue) }) // ends with ctx
		}
	}
	return f.queues[owner]
}

// send is one connection, which opens again if it breaks.
func (f *flood) send(ctx context.Context, owner string, queue chan []byte) {
	var sent time.Time
	next := func() (commands []byte) {
		select {
		case commands = <-queue:
		case <-ctx.Done():
		}
		sent = time.Now()
		return commands
	}
	done := func(refusals []string) {
		if slices.ContainsFunc(refusals, func(line string) bool { return strings.HasPrefix(line, "-MOVED") }) {
			f.routed.Store(false)
		}
		if time.Since(sent) <= f.r.Timeout {
			f.answered.Add(int64(floodDepth - len(refusals)))
		}
	}

	for pipe(ctx, owner, floodDepth, next, done) != nil && proc.Pause(ctx, time.Second) == nil {
		f.routed.Store(false)
	}
}

// rateOver waits, and returns the answers a second meanwhile.
func (f *flood) rateOver(ctx context.Context, span time.Duration) float64 {
	began := time.Now()
	f.answered.Store(0)
	_ = proc.Pause(ctx, span)

	answered := f.answered.Load()
	f.r.app.tally.add(batchWrites, int(answered))

	return float64(answered) / time.Since(began).Seconds()
}
