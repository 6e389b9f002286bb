package engine

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"

	"github.com/ringcache/ringcache/internal/lib/await"
)

// recorder is a Feed whose events are kept until a test reads them.
type recorder struct {
	*Feed
	kept []Event // guarded by the shard lock
}

// unheard is a Subscriber that does nothing with its events.
var unheard = Subscriber{Wants: func(uint16) bool { return true }, Wake: func(int) {}, Take: func(int, []Event) {}}

func (s *shard) recordEvents() *recorder {
	r := new(recorder)
	to := unheard
	to.Take = func(_ int, events []Event) {
		for _, ev := range events {
			ev.Key = append([]byte(nil), ev.Key...)
			r.kept = append(r.kept, ev)
		}
	}
	r.Feed = s.subscribe(&to)

	return r
}

// Read returns the events since the last call.
func (r *recorder) Read() []Event {
	r.Drain()

	r.s.mu.Lock()
	defer r.s.unlock()

	events := r.kept
	r.kept = nil

	return events
}

func subscribe(t *testing.T, e *Engine, slot uint16) *recorder {
	f := e.shards[e.ShardOf(slot)].recordEvents()
	t.Cleanup(f.Close)
	return f
}

func TestFeedReportsEveryKindInOrder(t *testing.T) {
	e, c := newTest(t, Options{Shards: 1, MaxBytes: 1536})
	mustSet(t, e, 1, []byte("before"), nil, 0)
	f := subscribe(t, e, 1)
	mustSet(t, e, 1, []byte("a"), []byte("1"), c.in(5))
	tx := e.LockAny(1)
	tx.SetDeadline([]byte("a"), c.in(7))
	tx.Touch([]byte("a"))
	tx.SetDeadline([]byte("absent"), c.in(7))
	tx.Delete([]byte("absent"))
	tx.Delete([]byte("before"))
	tx.Set([]byte("b"), nil, 0)
	tx.Invalidate([]byte("b"))
	tx.Unlock()
	c.add(8)
	e.Get(1, []byte("a"), nil)
	mustSet(t, e, 2, []byte("c"), nil, 0)
	mustSet(t, e, 1, []byte("d"), make([]byte, 1000), 0)
	e.DropSlot(1)
	e.Flush()
	var got []string
	for _, ev := range f.Read() {
		got = append(got, fmt.Sprintf("%v %d %s %d", ev.Kind, ev.Slot, ev.Key, max(0, ev.Deadline-1_000_000)))
	}
	want := []string{
		"write 1 a 5", "ttl 1 a 7", "delete 1 before 0", "write 1 b 0", "invalidate 1 b 0", "expire 1 a 7",
		"write 2 c 0", "evict 2 c 0", "write 1 d 0", "invalidate 1 d 0", "flush 65535  0",
	}
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Fatalf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestBurstInOneShardOverflowedItsFeed(t *testing.T) {
	for _, padding := range []int{0, feedKeyBytes / 3, 5 * feedKeyBytes} {
		e, _ := newTest(t, Options{})
		f := subscribe(t, e, 1)
		key := func(i int) string { return fmt.Sprint(strings.Repeat("k", padding), i/2) }

		const writes = 20 * feedEvents
		for i := range writes {
			mustSet(t, e, 1, []byte(key(i)), nil, 0)
		}

		events := f.Read()
		if held := e.Stats().FeedBytes; len(events) != writes || held > 4*feedKeyBytes {
			t.Fatalf("%d of %d events have come, and the feed holds %d bytes", len(events), writes, held)
		}
		for i, ev := range events {
			if string(ev.Key) != key(i) || ev.Created != (i%2 == 0) {
				t.Fatalf("event %d is %+v", i, ev)
			}
		}
	}
}

func TestLowerLimitOverflowedTheFeeds(t *testing.T) {
	e, _ := newTest(t, Options{MaxBytes: 8 << 20, Shards: 1})
	for i := range 15_000 {
		mustSet(t, e, 1, keyFor(i), make([]byte, 500), 0)
	}

	f := subscribe(t, e, 1)
	before := e.Stats().Keys
	e.BookOutside(4 << 20)
	e.FitOutside()

	evicted := int(before - e.Stats().Keys)
	if read := len(f.Read()); read != evicted || evicted < 2000 {
		t.Errorf("%d of %d evictions were read", read, evicted)
	}
}

func TestFeedWakesAndCloses(t *testing.T) {
	e, _ := newTest(t, Options{})
	f := subscribe(t, e, 1)
	wakes := 0
	f.to.Wake = func(int) { wakes++ }
	f.to.Wants = func(slot uint16) bool { return slot == 1 }
	mustSet(t, e, uint16(1+e.Shards()), []byte("k"), nil, 0)
	if wakes != 0 {
		t.Fatal("woken without an event")
	}
	mustSet(t, e, 1, []byte("k"), nil, 0)
	if wakes != 1 {
		t.Fatalf("woken %d times by one event", wakes)
	}
	f.Close()
	f.Close()
	mustSet(t, e, 1, []byte("k"), nil, 0)
	if events := f.Read(); len(events) != 0 {
		t.Fatalf("%d events after Close", len(events))
	}
	if n := len(e.shards[e.ShardOf(1)].feeds); n != 0 {
		t.Fatalf("%d feeds are left", n)
	}
}

// A follower that reads while writers run ends with what the engine holds.
func TestFeedReplayEqualsStateUnderParallelWriters(t *testing.T) {
	e, _ := newTest(t, Options{Shards: 2, MaxBytes: 20_000})
	f := subscribe(t, e, 1)
	var writers, reader sync.WaitGroup
	stop := make(chan struct{})
	state := map[string]bool{}
	apply := func() {
		for _, ev := range f.Read() {
			switch ev.Kind {
			case EventWrite:
				state[string(ev.Key)] = true
			case EventFlush:
				clear(state)
			case EventTTL:
			default:
				delete(state, string(ev.Key))
			}
		}
	}
	wake := await.NewSignal()
	f.to.Wake = func(int) { wake.Notify() }
	reader.Go(func() {
		for {
			select {
			case <-wake:
				apply()
			case <-stop:
				return
			}
		}
	})
	for w := range 3 {
		writers.Go(func() {
			r := rand.New(rand.NewPCG(uint64(w), 1))
			for i := range 4000 {
				k := keyFor(r.IntN(300))
				switch {
				case i%1000 == 999:
					e.Flush()
				case r.IntN(3) == 0:
					_, _ = e.Delete(1, k)
				default:
					_ = e.Set(1, k, nil, 0)
				}
			}
		})
	}
	writers.Wait()
	close(stop)
	reader.Wait()
	apply()
	n := 0
	e.KeysInSlot(1, 1<<30, func(key []byte) {
		n++
		if !state[string(key)] {
			t.Errorf("the follower lacks %q", key)
		}
	})
	if n != len(state) {
		t.Errorf("the follower has %d keys, the engine %d", len(state), n)
	}
}
