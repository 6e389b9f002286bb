package harm

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/client/clienttest"
)

const (
	sdkRequests = 1000
	// Rows below sdkHotRows are read often and updated. Each request also has a cold row of its own.
	sdkHotRows = 40
	sdkTeams   = 8
	// sdkReport is a hot row whose query may take sdkReportTime.
	sdkReport     = 0
	sdkReportTime = 1500 * time.Millisecond
)

// A row's value is the number of its updates.
type (
	sdkOptions = client.CacheOptions[int, int64]
	sdkCache   = client.Cache[int, int64]
)

var errSDKQuery = errors.New("the query has failed")

// sdkHabits describe an application. Its cache is always up, and its database is never crowded.
type sdkHabits struct {
	Seed      uint64
	PerSecond int
	Query     time.Duration // the mean
	TTL       time.Duration
	BadRows   int           // percent
	DeadShard bool          // half of the cold rows fail at once, after a third of the run
	Slowdown  bool          // queries are twenty times faster in the first quarter
	Report    bool          // see sdkReport
	Retries   bool          // some rows fail three times, and their readers try again
	Late      time.Duration // by how much a few replies of the cache are
	Nested    bool
	Batches   bool
	Tags      bool
}

func sdkPick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func sdkDraw(seed uint64) sdkHabits {
	r := rand.New(rand.NewPCG(seed, 0))
	h := sdkHabits{
		Seed:      seed,
		PerSecond: sdkPick(r, 50, 150, 300, 400),
		Query:     sdkPick[time.Duration](r, 3, 20, 100) * time.Millisecond,
		TTL:       sdkPick(r, 3*time.Second, time.Hour),
		BadRows:   sdkPick(r, 0, 0, 2, 20),
		Late:      sdkPick[time.Duration](r, 0, 60, 80, 120) * time.Millisecond,
	}
	for _, habit := range []*bool{&h.DeadShard, &h.Slowdown, &h.Report, &h.Retries, &h.Nested, &h.Batches, &h.Tags} {
		*habit = r.IntN(5) < 2
	}
	return h
}

// sdkApp is one run. Every request and row has random numbers of its own, so that all runs do the same.
type sdkApp struct {
	sdkHabits
	tally
	began time.Time

	writers     [sdkHotRows]atomic.Bool  // an update is under way
	committed   [sdkHotRows]atomic.Int64 // in the database
	invalidated [sdkHotRows]atomic.Int64 // the latest whose invalidation has returned nil
	queries     [sdkHotRows + sdkRequests]atomic.Int64
}

// sdkProcess is one instance of the application. Without caches it asks the database.
type sdkProcess struct {
	*sdkApp
	rows, pages *sdkCache
}

// sdkRun plays an application with the options that configure sets, or with nil without a cache.
func sdkRun(t *testing.T, h sdkHabits, configure func(*sdkOptions)) *tally {
	app := &sdkApp{sdkHabits: h}
	synctest.Test(t, func(t *testing.T) {
		cluster := clienttest.New(t, clienttest.Options{Nodes: 2})
		processes := []*sdkProcess{app.start(t, cluster, configure), app.start(t, cluster, configure)}
		app.began = time.Now()

		var wg sync.WaitGroup
		for i := range sdkRequests {
			if i%400 == 20 {
				cluster.Delay(h.Late)
			}
			wg.Go(func() { processes[i%3/2].request(t.Context(), i) })
			<-time.After(app.interval())
			cluster.Delay(0)
		}
		wg.Wait()
	})
	return &app.tally
}

func (a *sdkApp) interval() time.Duration { return time.Second / time.Duration(a.PerSecond) }

func sdkTeam(row int) string { return fmt.Sprint("team:", row%sdkTeams) }

func (a *sdkApp) start(t *testing.T, cluster *clienttest.Cluster, configure func(*sdkOptions)) *sdkProcess {
	p := &sdkProcess{sdkApp: a}
	if configure == nil {
		return p
	}

	// The near cache may lag by design, which would blur the count of old values.
	c := cluster.Client(client.Options{Near: client.NearOff, Logger: slog.New(slog.DiscardHandler)})
	open := func(name string, load client.LoaderFunc[int, int64]) *sdkCache {
		o := sdkOptions{Name: name, Loader: load, TTL: a.TTL, Jitter: -1}
		if a.Tags {
			o.Tags = func(row int) []string { return []string{sdkTeam(row)} }
		}
		configure(&o)
		cache, err := client.NewCache(c, o)
		if err != nil {
			t.Fatal(err)
		}
		return cache
	}
	p.rows = open("row", a.query)
	p.pages = open("page", p.render)
	return p
}

func (a *sdkApp) flaky(row int) bool { return a.Retries && row >= sdkHotRows && row%50 == 0 }

// query is the database.
func (a *sdkApp) query(_ context.Context, row int) (version int64, err error) {
	a.loads.Add(1)
	if row < sdkHotRows {
		version = a.committed[row].Load()
	}

	r := rand.New(rand.NewPCG(a.Seed, uint64(1+sdkRequests+row)))
	takes := a.Query/2 + time.Duration(r.Int64N(int64(a.Query)))
	if a.Slowdown && time.Since(a.began) < a.interval()*sdkRequests/4 {
		takes /= 20
	}
	switch {
	case a.Report && row == sdkReport:
		takes = sdkReportTime
	case r.IntN(100) < a.BadRows:
		err = errSDKQuery
	case a.DeadShard && row > sdkRequests/3 && r.IntN(2) == 0, a.flaky(row) && a.queries[row].Add(1) <= 3:
		takes = time.Millisecond
		err = errSDKQuery
	}

	<-time.After(takes)
	return version, err
}

func (p *sdkProcess) request(ctx context.Context, i int) {
	r := rand.New(rand.NewPCG(p.Seed, uint64(1+i)))
	kind := r.IntN(100)
	cold := sdkHotRows + i
	hot := 1 + r.IntN(sdkHotRows-1)
	limit := time.Second
	if kind < 35 && r.IntN(10) == 0 {
		hot = sdkReport
		limit = 6 * sdkReportTime
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	var err error
	switch {
	case kind < 4:
		p.update(ctx, hot, p.Tags && kind == 0)
	case kind < 35:
		err = p.read(ctx, hot)
	case p.flaky(cold):
		for range 4 {
			err = p.read(ctx, cold)
		}
	case kind < 50 && p.Nested && p.pages == nil:
		_, err = p.render(ctx, cold)
	case kind < 50 && p.Nested:
		_, err = p.pages.Get(ctx, cold)
	case kind < 60 && p.Batches:
		err = p.read(ctx, hot, cold)
	default:
		err = p.read(ctx, cold)
	}

	p.requests.Add(1)
	if err != nil {
		p.failed.Add(1)
	}
}

// render loads a page, which consists of a hot row and a cold one.
func (p *sdkProcess) render(ctx context.Context, cold int) (int64, error) {
	return 0, errors.Join(p.read(ctx, 1+cold%(sdkHotRows-1)), p.read(ctx, cold))
}

// read reads rows, and checks the age of the first.
func (p *sdkProcess) read(ctx context.Context, rows ...int) (err error) {
	var least, got int64
	if rows[0] < sdkHotRows {
		least = p.invalidated[rows[0]].Load()
	}

	switch {
	case p.rows == nil:
		for _, row := range rows {
			_, failure := p.query(ctx, row)
			err = errors.Join(err, failure, ctx.Err())
		}
		return err
	case len(rows) == 1:
		got, err = p.rows.Get(ctx, rows[0])
	default:
		var found map[int]int64
		found, err = p.rows.GetMany(ctx, rows...)
		got = found[rows[0]]
	}

	if err == nil && got < least {
		p.oldValues.Add(1)
	}
	return err
}

// update changes a row. An invalidation whose reply is late is repeated, and promises nothing until then.
func (p *sdkProcess) update(ctx context.Context, row int, byTag bool) {
	if p.rows == nil || p.writers[row].Swap(true) {
		return
	}
	defer p.writers[row].Store(false)
	version := p.committed[row].Add(1)

	var err error
	if byTag {
		err = p.rows.InvalidateTags(ctx, sdkTeam(row))
	} else {
		err = p.rows.Invalidate(ctx, row)
	}
	if err == nil {
		p.invalidated[row].Store(version)
	}
}
