package client_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/client/clienttest"
)

// sale is a row that one process changes 100 times a second, while another reads it 2,000 times.
// Its value is the time of the query, which takes 15 ms.
type sale struct {
	t              *testing.T
	client         *client.Client // of reader
	reader, writer *client.Cache[string, time.Time]
	queries        atomic.Int64
}

func newSale(t *testing.T, rule string, near client.Near, age time.Duration) *sale {
	cluster := clienttest.New(t, clienttest.Options{Nodes: 1})
	s := &sale{t: t, client: cluster.Client(client.Options{Near: near})}
	_, err := s.client.Do(t.Context(), "RING", "HOT", "RULE", "SET", "sku:* "+rule)
	s.must(err)

	o := client.CacheOptions[string, time.Time]{
		Name: "sku", HotAge: age, Loader: client.LoaderFunc[string, time.Time](s.query),
	}
	s.reader, err = client.NewCache(s.client, o)
	s.must(err)
	s.writer, err = client.NewCache(cluster.Client(client.Options{}), o)
	s.must(err)

	s.run(t.Context())
	s.run(t.Context())

	return s
}

func (s *sale) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Error(err)
	}
}

func (s *sale) query(context.Context, string) (time.Time, error) {
	s.queries.Add(1)
	began := time.Now()
	<-time.After(15 * time.Millisecond)

	return began, nil
}

// run sells for a second. It returns the reader's commands and queries, and the age of the oldest
// answer that had been invalidated before its read began.
func (s *sale) run(ctx context.Context) (commands, queries int, oldest time.Duration) {
	before := s.client.Stats().Calls
	s.queries.Store(0)

	var mu sync.Mutex
	var wg sync.WaitGroup
	for range 100 {
		invalidated := time.Now()
		s.must(s.writer.Invalidate(ctx, "1"))

		for range 20 {
			<-time.After(500 * time.Microsecond)
			wg.Go(func() {
				began := time.Now()
				loaded, err := s.reader.Get(ctx, "1")
				s.must(err)

				mu.Lock()
				defer mu.Unlock()
				if loaded.Before(invalidated) {
					oldest = max(oldest, began.Sub(loaded))
				}
			})
		}
	}
	wg.Wait()

	return int(s.client.Stats().Calls - before), int(s.queries.Load()), oldest
}

func TestInvalidatedHotKeyReachedTheNodeWithEveryRead(t *testing.T) {
	const hot, unbounded = "auto reads=500", 5000

	for name, c := range map[string]struct {
		rule              string
		near              client.Near
		age               time.Duration
		fresh             bool
		commands, queries int
		oldest            time.Duration
	}{
		"default": {rule: hot, commands: 700, queries: 101},
		"option":  {rule: hot, age: time.Second, commands: 15, queries: 2, oldest: time.Second},
		"rule":    {rule: hot + " age=200ms", commands: 50, queries: 8, oldest: 200 * time.Millisecond},
		"Fresh":   {rule: hot, age: time.Second, fresh: true, commands: unbounded, queries: 101},
		"NearOff": {rule: hot, age: time.Second, near: client.NearOff, commands: unbounded, queries: 101},
		"never":   {rule: "never reads=500", age: time.Second, commands: unbounded, queries: 101},
		"level 0": {rule: hot + " level=0", age: time.Second, commands: 700, queries: 101},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx := t.Context()
				if c.fresh {
					ctx = client.Fresh(ctx)
				}

				commands, queries, oldest := newSale(t, c.rule, c.near, c.age).run(ctx)
				t.Logf("%d commands, %d queries, answers up to %v old", commands, queries, oldest)
				if commands > c.commands || queries > c.queries || oldest > c.oldest {
					t.Errorf("the limits are %+v", c)
				}
			})
		})
	}
}

func TestHotAgeHidesNoWriteOfItsOwnClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		s := newSale(t, "pin", client.NearHot, 5*time.Second)
		second := func(_ any, err error) error { return err }

		for name, write := range map[string]func() error{
			"Invalidate": func() error { return s.reader.Invalidate(ctx, "1") },
			"Set":        func() error { return s.reader.Set(ctx, "1", time.Now()) },
			"Refresh":    func() error { return second(s.reader.Refresh(ctx, "1")) },
			"Clear":      func() error { return s.reader.Clear(ctx) },
			"Do":         func() error { return second(s.client.Do(ctx, "DEL", "sku:1")) },
		} {
			<-time.After(time.Millisecond)
			s.must(second(s.reader.GetMany(ctx, "1")))
			<-time.After(time.Millisecond)
			s.must(s.writer.Invalidate(ctx, "1"))
			if item, err := s.reader.Fetch(ctx, "1"); item.Source != client.SourceNear {
				t.Fatalf("before %s, nothing is kept: %v, %v", name, item, err)
			}

			began := time.Now()
			s.must(write())
			if loaded, err := s.reader.Get(ctx, "1"); loaded.Before(began) {
				t.Errorf("%s is not seen: %v", name, err)
			}
		}
	})
}

func TestPlainReadsFollowTheAgeOfARule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		s := newSale(t, "pin age=2s", client.NearHot, 0)
		read := func() string {
			s.must(s.writer.Set(ctx, "1", time.Now()))
			<-time.After(1200 * time.Millisecond)
			value, err := s.client.Get(ctx, "sku:1")
			s.must(err)

			return string(value)
		}

		if first := read(); read() != first || read() == first {
			t.Error("a value must be kept for 1.2 s, and not for 2.4 s")
		}
		for _, rule := range []string{"a auto age=6s", "a auto age=1", "a never age=1s", "a pin level=0 age=1s"} {
			if _, err := s.client.Do(ctx, "RING", "HOT", "RULE", "SET", rule); err == nil {
				t.Errorf("%s is accepted", rule)
			}
		}
	})
}
