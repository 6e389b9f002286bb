package engine

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/storage/keylog"
)

// follow gives the chosen slots a follower, in the place of any other.
func follow(e *Engine, chosen func(slot uint16) bool, wake func()) *keylog.Follower {
	f := keylog.NewFollower(e.Stamps(), e.Shards())
	f.OnLeftOut = func(keylog.LeftOut) {}

	routes := &keylog.Routes{Slots: new([Slots][keylog.Places]uint16), Some: new(ring.SlotSet), Followers: []*keylog.Follower{nil, f}, Wake: wake}
	for slot := range uint16(Slots) {
		if chosen(slot) {
			routes.Slots[slot] = [keylog.Places]uint16{1, 0, 1}
			routes.Some.Add(slot)
		}
	}
	e.Route(routes)

	return f
}

func followAll(e *Engine) *keylog.Follower {
	return follow(e, func(uint16) bool { return true }, func() {})
}

// takeRecords calls fn for what waits in a shard that is held, and confirms that.
func takeRecords(f *keylog.Follower, shard int, fn func(keylog.Record)) {
	for log := f.Open(shard); log.Waiting() > 0; {
		fn(log.Take())
	}

	f.Cut(shard)
	f.Confirm()
}

// drain is takeRecords for all shards. It needs none held.
func drain(e *Engine, f *keylog.Follower, fn func(keylog.Record)) {
	for shard := range f.Behind(0) {
		tx := e.LockAny(uint16(shard))
		takeRecords(f, shard, fn)
		tx.Unlock()
	}
}

// Event is a change for which a follower has got a record.
type Event struct {
	Kind     EventKind
	Outdates bool
	Slot     uint16
	Key      []byte // its name
}

// recording follows an engine. As its Observer, it takes each record as soon as it is made, and learns what has caused it.
type recording struct {
	e        *Engine
	follower *keylog.Follower
	kept     [][]Event // by shard, and guarded by its lock
}

func (r *recording) Settled(int)      {}
func (r *recording) Lost(int, uint16) {}
func (r *recording) Flushed()         {}

func (r *recording) Changed(shard int, kind EventKind, slot uint16, db DB, key []byte, _ uint64) {
	event := Event{Kind: kind, Slot: slot, Key: dbkey.Append(nil, db, key)}
	if kind == EventFlushDB {
		event.Key = dbkey.Whole(db)
	}

	logged := false
	takeRecords(r.follower, shard, func(record keylog.Record) {
		logged = ((record.Slot == slot) || (slot == AllSlots)) && slices.Equal(record.Name, event.Key)
		event.Outdates = record.Flags&keylog.Outdates != 0
	})
	if logged {
		r.kept[shard] = append(r.kept[shard], event)
	}
}

// recorder reads one shard of a recording.
type recorder struct {
	*recording
	shard int
}

// recordEvents takes the place of the engine's followers and of its Observer.
func (s *shard) recordEvents() *recorder {
	var all *recording
	if o := s.e.observer.Load(); o != nil {
		all, _ = (*o).(*recording)
	}
	if all == nil {
		all = &recording{s.e, followAll(s.e), make([][]Event, s.e.Shards())}
		s.e.Observe(all)
	}

	r := &recorder{all, s.id}
	r.Read()

	return r
}

// Read returns the events since the last call.
func (r *recorder) Read() []Event {
	s := &r.e.shards[r.shard]
	s.mu.Lock()
	defer s.unlock()

	events := r.kept[r.shard]
	r.kept[r.shard] = nil

	return events
}

func subscribe(_ *testing.T, e *Engine, slot uint16) *recorder {
	return e.shards[e.ShardOf(slot)].recordEvents()
}

func TestFollowerHearsOfEveryKindInOrder(t *testing.T) {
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
		got = append(got, fmt.Sprintf("%v %d %s", ev.Kind, ev.Slot, ev.Key))
	}
	want := []string{
		"write 1 a", "ttl 1 a", "delete 1 before", "write 1 b", "invalidate 1 b", "expire 1 a",
		"write 2 c", "evict 2 c", "write 1 d", "invalidate 1 d", "flush 65535 ",
	}
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Fatalf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestFollowerHearsOfTheEvictionsForALowerLimit(t *testing.T) {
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

func TestOnlyTheFirstRecordOfAShardWakes(t *testing.T) {
	e, _ := newTest(t, Options{})
	wakes := 0
	f := follow(e, func(slot uint16) bool { return slot == 1 }, func() { wakes++ })

	mustSet(t, e, uint16(1+e.Shards()), []byte("k"), nil, 0)
	if wakes != 0 {
		t.Fatal("woken for a slot without a follower")
	}

	mustSet(t, e, 1, []byte("k"), nil, 0)
	mustSet(t, e, 1, []byte("l"), nil, 0)
	if waiting, _ := f.Backlog(); (wakes != 1) || (waiting != 2) {
		t.Fatalf("woken %d times for %d records, want once for two", wakes, waiting)
	}

	drain(e, f, func(keylog.Record) {})
	mustSet(t, e, 1, []byte("k"), nil, 0)
	e.Route(nil)
	mustSet(t, e, 1, []byte("m"), nil, 0)
	if waiting, _ := f.Backlog(); (wakes != 2) || (waiting != 1) {
		t.Fatalf("woken %d times in all, and %d records wait; want twice, and none from after the routes have ended", wakes, waiting)
	}
}

// A follower that reads while writers run ends with what the engine holds.
func TestFollowerEqualsStateUnderParallelWriters(t *testing.T) {
	e, _ := newTest(t, Options{Shards: 2, MaxBytes: 20_000})
	wake := await.NewSignal()
	f := follow(e, func(slot uint16) bool { return slot == 1 }, wake.Notify)
	var writers, reader sync.WaitGroup
	stop := make(chan struct{})
	state := map[string]bool{}
	apply := func() {
		tx := e.LockAny(1)
		defer tx.Unlock()

		takeRecords(f, e.ShardOf(1), func(r keylog.Record) {
			switch {
			case r.Flags&keylog.Flush != 0:
				clear(state)
			case tx.Has(r.Name):
				state[string(r.Name)] = true
			default:
				delete(state, string(r.Name))
			}
		})
	}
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
