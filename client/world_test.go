package client_test

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/client/clienttest"
)

type (
	cache   = client.Cache[string, string]
	options = client.CacheOptions[string, string]
)

const ms = time.Millisecond

var errOrigin = errors.New("the database is down")

// world is a cluster in virtual time with a database behind it.
type world struct {
	*testing.T
	cluster
	database
	log logBuffer
}

// cluster is a clienttest.Cluster, or foreign servers in its place.
type cluster interface {
	Client(client.Options) *client.Client
	Nodes() []string
	Owner(key string) string
	Add() string
	Delay(d time.Duration, nodes ...string)
	Kill(nodes ...string)
	Freeze(nodes ...string)
	Drop(nodes ...string)
	Reset(nodes ...string)
	Refuse(nodes ...string)
	Heal(nodes ...string)
}

func inWorld(t *testing.T, nodes int, test func(*world)) {
	inWorldOf(t, clienttest.Options{Nodes: nodes}, test)
}

func inWorldOf(t *testing.T, o clienttest.Options, test func(*world)) {
	if os.Getenv(foreignEnv) != "" {
		inForeignWorld(t, o, test)
		return
	}
	synctest.Test(t, func(t *testing.T) { test(&world{T: t, cluster: clienttest.New(t, o)}) })
}

func (w *world) connect(o client.Options) *client.Client {
	o.Logger = slog.New(slog.NewTextHandler(&w.log, nil))
	return w.Client(o)
}

// process returns the cache "c" on a new client.
func (w *world) process(o options) *cache { return w.cacheOn(w.connect(client.Options{}), o) }

func (w *world) cacheOn(c *client.Client, o options) *cache {
	w.Helper()
	o.Name = cmp.Or(o.Name, "c")
	if o.Loader == nil {
		o.Loader = &w.database
	}
	cache, err := client.NewCache(c, o)
	w.ok(err)
	return cache
}

func (w *world) ok(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func (w *world) equal(what string, got, want any) {
	w.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		w.Errorf("%s: %.200v, want %.200v", what, fmt.Sprint(got), fmt.Sprint(want))
	}
}

// gets checks a key's value and, if given, its source.
func (w *world) gets(c *cache, key, want string, from ...client.Source) {
	w.Helper()
	item, err := c.Fetch(w.Context(), key)
	if err != nil || item.Value != want || from != nil && item.Source != from[0] {
		w.Errorf("Fetch(%s) = %.40q from %s, %v; want %.40q %v", key, item.Value, item.Source, err, want, from)
	}
}

func (w *world) fails(c *cache, key string, want error) {
	w.Helper()
	if v, err := c.Get(w.Context(), key); !errors.Is(err, want) {
		w.Errorf("Get(%.40s) = %.40q, %v; want %v", key, v, err, want)
	}
}

func (w *world) loaded(want int) {
	w.Helper()
	w.equal("loads", w.loads.Load(), want)
}

func (w *world) within(d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(w.Context(), d)
	w.Cleanup(cancel)
	return ctx
}

// database has the row "v" for every key, unless rows has another string or an error. It
// reads first and answers after its latency.
type database struct {
	rows           sync.Map
	latency, loads atomic.Int64

	mu            sync.Mutex
	running, peak int
	starts        []time.Time
}

func (d *database) takes(latency time.Duration) { d.latency.Store(int64(latency)) }

func (d *database) Load(ctx context.Context, key string) (string, error) {
	row, _ := d.rows.LoadOrStore(key, "v")
	d.loads.Add(1)
	d.mu.Lock()
	d.running++
	d.peak, d.starts = max(d.peak, d.running), append(d.starts, time.Now())
	d.mu.Unlock()
	// No timer without a latency: timers that are due at once can crash the race detector.
	if latency := time.Duration(d.latency.Load()); latency > 0 {
		select {
		case <-time.After(latency):
		case <-ctx.Done():
		}
	}
	if err := ctx.Err(); err != nil {
		row = err
	}
	d.mu.Lock()
	d.running--
	d.mu.Unlock()
	value, _ := row.(string)
	err, _ := row.(error)
	return value, err
}

// busiestSecond returns the most loads that began within any one second.
func (d *database) busiestSecond() (most int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	first := 0
	for last, at := range d.starts {
		for at.Sub(d.starts[first]) >= time.Second {
			first++
		}
		most = max(most, last-first+1)
	}
	return most
}

type logBuffer struct {
	mu sync.Mutex
	b  strings.Builder
}

func (l *logBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *logBuffer) count(text string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Count(l.b.String(), text)
}

// pass lets virtual time pass.
func pass(d time.Duration) { <-time.After(d) }

// together runs f n times at once; start does so without waiting.
func together(n int, f func(i int)) { start(n, f)() }

func start(n int, f func(i int)) (wait func()) {
	var wg sync.WaitGroup
	for i := range n {
		wg.Go(func() { f(i) })
	}
	return wg.Wait
}

func size(usual, long int) int {
	if os.Getenv("RINGCACHE_LONG") != "" {
		return long
	}
	return usual
}

// underLoad is inWorld for tests with thousands of calls, which -short leaves out.
func underLoad(t *testing.T, nodes int, test func(*world)) {
	if testing.Short() {
		t.Skip("a load test")
	}
	inWorld(t, nodes, test)
}

func numbered(n int) (keys []string) {
	for i := range n {
		keys = append(keys, strconv.Itoa(i))
	}
	return keys
}

// noise returns n bytes that do not compress.
func noise(seed int64, n int) string {
	var key [32]byte
	binary.PutVarint(key[:], seed)
	b := make([]byte, n)
	rand.NewChaCha8(key).Read(b)
	return string(b)
}
