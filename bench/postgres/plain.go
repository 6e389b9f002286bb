//go:build unix

package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
	"golang.org/x/sync/errgroup"

	"github.com/ringcache/ringcache/bench/internal/report"
	"github.com/ringcache/ringcache/internal/lab/proc"
)

// An application that knows nothing of ring-cache meets a database in trouble. Each cache
// has its own copy of the application, and all get the same requests at the same time.

const (
	plainRows    = 1250
	plainRate    = 50 // requests a second
	plainWorkers = 16
	queryTakes   = 200 * time.Millisecond
	slowerBy     = 7

	// A request fails without a worker after workerWait, and counts if it is answered within inTime.
	workerWait = time.Second
	inTime     = 2 * time.Second

	// A health check runs every checkEvery, and each failure declares an outage for declareFor.
	checkEvery = 3 * time.Second
	declareFor = 30 * time.Second

	plainSetup = 2 * time.Minute
	plainLead  = 6 * time.Second
	plainTail  = 45 * time.Second

	// uncached stands for the row of a request that always queries. Rows from missingFrom on do not exist.
	uncached    = -1
	missingFrom = 1_000_000
)

// plainRun is one event.
type plainRun struct {
	options
	event      string
	db         *database
	apps       []*plainApp
	popularity []float64    // cumulative, by row
	cost       atomic.Int64 // of a query
	from, to   time.Time    // the event
}

// plainApp is the application before one cache.
type plainApp struct {
	*plainRun
	plainCache
	redis   *redis.Client
	pool    *sql.DB
	workers chan *redis.Conn
	late    atomic.Int64 // loads during the event that took longer than plainCollapse

	mu                                               sync.Mutex
	reads, timely, hits, expired, direct, directGood int
	lastExpired                                      time.Time
}

// measurePlain runs the events side by side, each with its own database: they mostly wait for queries that sleep.
func measurePlain(ctx context.Context, o options, events []string) ([]*report.Table, error) {
	var runs []*plainRun
	var starting sync.Mutex // or two servers could pick the same free port
	group, ctx := errgroup.WithContext(ctx)

	for _, event := range events {
		r := &plainRun{options: o, event: event}
		runs = append(runs, r)

		starting.Lock()
		group.Go(func() error {
			if err := r.measure(ctx, sync.OnceFunc(starting.Unlock)); err != nil {
				return fmt.Errorf("%s: %w", event, err)
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}

	tables := plainTables(o)
	for _, r := range runs {
		r.figures(tables)
	}

	return tables, nil
}

// measure calls started once its servers run.
func (r *plainRun) measure(ctx context.Context, started func()) (err error) {
	defer started()
	r.cost.Store(int64(queryTakes))

	sum := 0.0
	for row := range plainRows {
		sum += math.Pow(float64(row+1), -zipfTheta)
		r.popularity = append(r.popularity, sum)
	}

	if r.db, err = newDatabase(r.postgres); err != nil {
		return err
	}
	defer r.db.close()

	if err := r.db.create(ctx); err != nil {
		return err
	}

	var cleanup closers
	defer cleanup.close()

	for _, cache := range plainCaches() {
		a := &plainApp{plainRun: r, plainCache: cache}
		if err := a.open(ctx, &cleanup); err != nil {
			return fmt.Errorf("%s: %w", cache.name, err)
		}
		r.apps = append(r.apps, a)
	}
	started()

	r.from = time.Now().Add(plainSetup + plainLead)
	r.to = r.from.Add(r.fault)
	if err := r.each(func(a *plainApp) error { return a.warmUp(ctx) }); err != nil {
		return err
	}
	if time.Until(r.from) < plainLead {
		return fmt.Errorf("filling the caches took over %v; the machine is too busy", plainSetup)
	}

	var wg sync.WaitGroup
	wg.Go(func() { r.offer(ctx) }) // ends after plainTail
	err = r.disturb(ctx)
	wg.Wait()

	return errors.Join(err, ctx.Err())
}

func (r *plainRun) each(fn func(*plainApp) error) error {
	var wg sync.WaitGroup
	failures := make([]error, len(r.apps))
	for i, a := range r.apps {
		wg.Go(func() { failures[i] = fn(a) }) // ends with fn
	}

	wg.Wait()
	return errors.Join(failures...)
}

func (r *plainRun) drawRow(rnd *rand.Rand) int {
	row, _ := slices.BinarySearch(r.popularity, rnd.Float64()*r.popularity[plainRows-1])
	return row
}

// disturb causes the event, and ends it.
func (r *plainRun) disturb(ctx context.Context) error {
	if err := proc.Pause(ctx, time.Until(r.from)); err != nil {
		return err
	}

	switch r.event {
	case "slow":
		r.cost.Store(int64(slowerBy * queryTakes))
		defer r.cost.Store(int64(queryTakes))
		return r.failChecks(ctx)
	case "down":
		return errors.Join(r.db.stop(ctx), r.failChecks(ctx), r.db.start(ctx))
	case "flush":
		return r.each(func(a *plainApp) error { return a.redis.FlushAll(ctx).Err() })
	case "removed":
		return r.db.exec(ctx, "DELETE FROM users WHERE id % 5 = 4")
	}

	return nil
}

// failChecks is a health check that fails until the event ends. Its first failure comes as late as it can.
func (r *plainRun) failChecks(ctx context.Context) error {
	declare := func(a *plainApp) error {
		if a.nodes == 0 {
			return nil
		}

		return a.redis.Do(ctx, "RING", "OUTAGE", "FOR", declareFor.String()).Err()
	}

	for time.Until(r.to) > checkEvery {
		if err := errors.Join(proc.Pause(ctx, checkEvery), r.each(declare)); err != nil {
			return err
		}
	}

	return proc.Pause(ctx, time.Until(r.to))
}

// offer sends requests whether or not earlier ones were answered. One in a hundred is uncached, and
// another reads a new row.
func (r *plainRun) offer(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()

	rnd := rand.New(rand.NewPCG(1, 1))
	fresh := plainRows

	for at := r.from.Add(-plainLead); at.Before(r.to.Add(plainTail)) && proc.Pause(ctx, time.Until(at)) == nil; {
		row := r.drawRow(rnd)
		switch kind := rnd.IntN(100); {
		case kind == 0:
			row = uncached
		case kind == 1:
			fresh++
			row = fresh
		case kind == 2 && r.event == "removed":
			row = missingFrom + rnd.IntN(missingFrom)
		}

		came := time.Now()
		for _, a := range r.apps {
			wg.Go(func() { a.request(ctx, row, came) }) // ends with its query
		}

		at = at.Add(time.Duration(rnd.ExpFloat64() * float64(time.Second) / plainRate))
	}
}

func (a *plainApp) request(ctx context.Context, row int, came time.Time) {
	var deadline time.Time
	err := context.DeadlineExceeded

	select {
	case conn := <-a.workers:
		deadline, err = a.handle(ctx, conn, row)
		a.workers <- conn
	case <-time.After(workerWait):
	}

	good := err == nil && time.Since(came) <= inTime
	expired := !deadline.IsZero() && deadline.UnixMilli() < came.UnixMilli()

	a.mu.Lock()
	defer a.mu.Unlock()

	if expired {
		a.lastExpired = came
	}

	switch {
	case came.Before(a.from) || came.After(a.to):
	case row == uncached:
		a.direct++
		a.directGood += oneIf(good)
	default:
		a.reads++
		a.timely += oneIf(good)
		a.expired += oneIf(expired)
		a.hits += oneIf(!deadline.IsZero() && !expired)
	}
}

func oneIf(b bool) int {
	if b {
		return 1
	}

	return 0
}

// handle is the application. It returns the deadline of a value that came from the cache.
func (a *plainApp) handle(ctx context.Context, cache redis.Cmdable, row int) (time.Time, error) {
	cost := time.Duration(a.cost.Load())
	if row == uncached {
		_, err := a.query(ctx, 0, cost/5)
		return time.Time{}, err
	}

	deadline, err := a.read(ctx, cache, row)
	if err != nil || !deadline.IsZero() {
		return deadline, err
	}

	began := time.Now()
	found, err := a.query(ctx, row, cost)
	if time.Since(began) > plainCollapse && began.After(a.from) && began.Before(a.to) {
		a.late.Add(1)
	}

	if found {
		err = a.store(ctx, cache, row, time.Now().Add(a.ttl))
	}

	return time.Time{}, err
}

func (a *plainApp) query(ctx context.Context, row int, cost time.Duration) (found bool, err error) {
	wait, cancel := context.WithTimeout(ctx, a.poolWait)
	defer cancel()

	conn, err := a.pool.Conn(wait)
	if err != nil {
		return false, err
	}
	defer conn.Close()

	err = conn.QueryRowContext(ctx, "SELECT EXISTS (SELECT FROM users WHERE id = $1) FROM pg_sleep($2)", row, cost.Seconds()).Scan(&found)
	return found, err
}

func plainKey(row int) string { return "product:" + strconv.Itoa(row) }

func (a *plainApp) read(ctx context.Context, cache redis.Cmdable, row int) (deadline time.Time, err error) {
	var value string
	if a.nodes > 1 {
		var values []any
		if values, err = cache.MGet(ctx, plainKey(row), "settings").Result(); err == nil {
			value, _ = values[0].(string)
		}
	} else if value, err = cache.Get(ctx, plainKey(row)).Result(); errors.Is(err, redis.Nil) {
		err = nil
	}

	if value == "" {
		return deadline, err
	}

	text, _, _ := strings.Cut(value, " ")
	return time.Parse(time.RFC3339Nano, text)
}

// store writes a value that begins with its own deadline.
func (a *plainApp) store(ctx context.Context, cache redis.Cmdable, row int, deadline time.Time) error {
	value := deadline.Format(time.RFC3339Nano) + strings.Repeat(" ", a.valueBytes())
	pipe := cache.Pipeline()
	pipe.Do(ctx, "SET", plainKey(row), value, "PXAT", deadline.UnixMilli())

	_, err := pipe.Exec(ctx)
	return err
}

// figures gives the run's event a column in the tables of plainTables.
func (r *plainRun) figures(tables []*report.Table) {
	for _, a := range r.apps {
		share := func(part, all int) string { return fmt.Sprintf("%.1f", 100*float64(part)/float64(max(all, 1))) }
		lasted := max(a.lastExpired.Sub(r.to), 0).Seconds()

		for i, figure := range []any{share(a.timely, a.reads), share(a.directGood, a.direct), math.Round(lasted), share(a.hits, a.reads), a.late.Load(), a.expired} {
			tables[i].Set(a.name, r.event, "%v", figure)
		}
	}
}

func plainTables(o options) (tables []*report.Table) {
	for _, title := range []string{"Reads answered in time, %", "Uncached requests answered in time, %",
		"Seconds from the end of the event to the last expired value", "Live hits, %", "Late loads", "Expired values"} {
		tables = append(tables, &report.Table{Title: title, Head: []string{"cache"}})
	}

	if o.full {
		tables[0].Name = "full"
	} else {
		tables[0].Name = "room"
		tables[2].Name = "expired"
	}

	return tables
}
