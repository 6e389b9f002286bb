package main

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/ringcache/ringcache/bench/internal/loadconn"
	"github.com/ringcache/ringcache/internal/lab/fleet"
	"github.com/ringcache/ringcache/internal/ops/latency"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

const (
	sessions = 2000
	locks    = 200
	counters = 1000
	// zipf is the exponent of the rows' popularity.
	zipf = 0.9
	// workers is how many requests may be under way.
	workers = 32
	// batchRows go into one pipeline.
	batchRows = 500

	countScript = "local n = redis.call('INCR', KEYS[1]) if n == 1 then redis.call('EXPIRE', KEYS[1], 86400) end return n"
)

// application reads rows and stores them after a miss, and has sessions, locks and counters.
type application struct {
	owners  fleet.SlotTable
	rows    int
	rowSize int // bytes on average
	shift   int // the number of the most popular row
	filler  string
	request func(*worker, *rand.Rand) (read, missed bool)
}

func newApplication(owners fleet.SlotTable, rows, rowSize int) *application {
	return &application{owners: owners, rows: rows, rowSize: rowSize, filler: strings.Repeat("v", max(2*rowSize, 400)), request: (*worker).browse}
}

// pick draws a row by the inverse of the continuous form of Zipf's law.
func (a *application) pick(r *rand.Rand) int {
	low := math.Pow(0.5, 1-zipf)
	high := math.Pow(float64(a.rows), 1-zipf)

	return (a.shift + int(math.Pow(low+r.Float64()*(high-low), 1/(1-zipf)))) % a.rows
}

func rowKey(row int) string { return "row:" + strconv.Itoa(row) }

func (a *application) rowValue(row int) string { return a.filler[:a.rowSize/2+row*7919%a.rowSize] }

// worker has one connection to each server.
type worker struct {
	*application
	conns map[string]*loadconn.Conn
}

func (a *application) worker() *worker { return &worker{a, map[string]*loadconn.Conn{}} }

func (w *worker) to(key string) *loadconn.Conn {
	addr := w.owners[ring.SlotString(key)]
	if w.conns[addr] == nil {
		w.conns[addr] = loadconn.Dial(addr)
	}

	return w.conns[addr]
}

// close returns what has failed.
func (w *worker) close() (err error) {
	for _, c := range w.conns {
		err = errors.Join(err, c.Err)
		c.Close()
	}

	return err
}

// store writes rows in pipelines.
func (w *worker) store(rows []int) {
	for _, row := range rows {
		w.to(rowKey(row)).Queue("SET", rowKey(row), w.rowValue(row))
	}
	for _, row := range rows {
		w.to(rowKey(row)).Skip(1)
	}
}

// preload stores the most popular rows, the hottest last.
func (a *application) preload(count int) error {
	w := a.worker()

	var rows []int
	for row := count - 1; row >= 0; row-- {
		rows = append(rows, row)
		if len(rows) == batchRows || row == 0 {
			w.store(rows)
			rows = rows[:0]
		}
	}

	return w.close()
}

// readRows reads in pipelines, and returns how many rows it had to load.
func (a *application) readRows(reads int, r *rand.Rand) (loads int, err error) {
	w := a.worker()

	rows := make([]int, batchRows)
	for range reads / batchRows {
		for i := range rows {
			rows[i] = a.pick(r)
			w.to(rowKey(rows[i])).Queue("GET", rowKey(rows[i]))
		}

		var missed []int
		seen := map[int]bool{}
		for _, row := range rows {
			if w.to(rowKey(row)).Skip(1).Last < 0 && !seen[row] {
				seen[row] = true
				missed = append(missed, row)
			}
		}

		w.store(missed)
		loads += len(missed)
	}

	return loads, w.close()
}

// getOrSet only reads or overwrites a row.
func (w *worker) getOrSet(r *rand.Rand, writes float64) (read, missed bool) {
	row := w.pick(r)
	key := rowKey(row)
	if r.Float64() < writes {
		w.to(key).Do("SET", key, w.rowValue(row))
		return false, false
	}

	return true, w.to(key).Do("GET", key) < 0
}

// browse does what one request of a user would, without pipelines.
func (w *worker) browse(r *rand.Rand) (read, missed bool) {
	switch kind := r.Float64(); {
	case kind < 0.06:
		key := "sess:" + strconv.Itoa(r.IntN(sessions))
		w.to(key).Do("GET", key)
		w.to(key).Do("SETEX", key, "86400", w.filler[:400])
		return false, false
	case kind < 0.07:
		key := "lock:" + strconv.Itoa(r.IntN(locks))
		w.to(key).Do("DEL", key)
		w.to(key).Queue("SET", key, "me", "NX", "EX", "86400")
		w.to(key).Queue("WAIT", "1", "250")
		w.to(key).Skip(2)
		return false, false
	case kind < 0.10:
		key := "counter:" + strconv.Itoa(r.IntN(counters))
		w.to(key).Do("EVAL", countScript, "1", key)
		return false, false
	}

	row := w.pick(r)
	key := rowKey(row)
	action := r.Float64()
	if action < 0.01 {
		w.to(key).Do("DEL", key)
		return false, false
	}

	read = action >= 0.10
	missed = read && w.to(key).Do("GET", key) < 0
	if missed || !read {
		w.to(key).Do("SET", key, w.rowValue(row))
	}

	return read, missed
}

// tally is what the workers have done.
type tally struct {
	mu                      sync.Mutex
	requests, reads, misses int
	latencies               latency.Histogram
}

func (t *tally) add(took time.Duration, read, missed bool) {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.requests++
	t.latencies.Add(took, 1)
	if read {
		t.reads++
	}
	if missed {
		t.misses++
	}
}

// take returns the figures since the last call. The servers' part of the cost is left open.
func (t *tally) take() (requests int, c cost) {
	t.mu.Lock()
	defer t.mu.Unlock()

	var all latency.Summary
	all.Add(&t.latencies)
	requests = t.requests
	c.P50 = float64(all.Percentile(50).Microseconds())
	c.P99 = float64(all.Percentile(99).Microseconds())
	c.HitRatio = 1 - float64(t.misses)/float64(max(t.reads, 1))

	t.requests = 0
	t.reads = 0
	t.misses = 0
	t.latencies.Reset()

	return requests, c
}

// run begins so many requests a second, at each full millisecond, until ctx ends.
func (a *application) run(ctx context.Context, rate int, seed uint64, done *tally) error {
	due := make(chan time.Time, rate)
	failures := make([]error, workers)

	var running sync.WaitGroup
	for i := range workers {
		running.Go(func() { // ends when due is closed
			w := a.worker()
			r := rand.New(rand.NewPCG(seed, uint64(i)))
			for began := range due {
				read, missed := a.request(w, r)
				done.add(time.Since(began), read, missed)
			}
			failures[i] = w.close()
		})
	}

	ticks := time.NewTicker(time.Millisecond)
	defer ticks.Stop()

	first := time.Now()
	for sent := 0; ctx.Err() == nil; {
		<-ticks.C
		for ; sent < int(time.Since(first).Seconds()*float64(rate)); sent++ {
			due <- time.Now()
		}
	}
	close(due)
	running.Wait()

	return errors.Join(failures...)
}
