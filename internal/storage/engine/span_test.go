package engine

import (
	"encoding/binary"
	"errors"
	"reflect"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/changes"
	"github.com/ringcache/ringcache/internal/storage/keylog"
)

// firstByte is the slot of a key in these tests.
func firstByte(key []byte) uint16 { return uint16(key[0]) }

func always() bool { return true }

func lockAll(p *Span) *Txn {
	p.AddAll()
	tx, _, _ := p.Lock(always)
	return tx
}

// Writers count all keys up together, so a reader must never see a count fall from key to key.
func TestSpanIsOneStepForOptimisticReaders(t *testing.T) {
	e, _ := newTest(t, Options{MaxBytes: 8 << 20, Shards: 8})
	const rounds = 500
	var wg sync.WaitGroup
	var ended atomic.Int32
	for _, order := range []string{"aceg", "geca"} {
		wg.Go(func() {
			defer ended.Add(1)
			p, keys := e.NewSpan(firstByte), []byte(order)
			for range rounds {
				for i := range keys {
					p.Add(keys[i:])
				}
				tx, _, _ := p.Lock(always)
				for i := range keys {
					it, _ := tx.Get(keys[i : i+1])
					n, _ := binary.Uvarint(it.Value)
					_ = tx.Set(keys[i:i+1], binary.AppendUvarint(nil, n+1), 0)
					runtime.Gosched()
				}
				tx.Unlock()
			}
		})
	}
	var last uint64
	for i, more := 0, true; more && !t.Failed(); i++ {
		more = ended.Load() < 2
		key := []byte{"acegec"[i%6]}
		value, _, _ := e.Get(firstByte(key), key, nil)
		n, _ := binary.Uvarint(value)
		if n < last || !more && n != 2*rounds {
			t.Errorf("%s is %d after another key was %d", key, n, last)
		}
		last = n
	}
	wg.Wait()
	verifyAll(t, e)
}

// fullInShardZero returns an engine whose memory is all in one shard.
func fullInShardZero(t *testing.T, policy string) *Engine {
	e, c := newTest(t, Options{MaxBytes: 512 << 10, Shards: 2, Policy: policy})
	for i := range 600 {
		mustSet(t, e, 0, keyFor(i), make([]byte, 1000), c.in(1000))
	}
	return e
}

func TestSpanEvictsFromItsOtherShards(t *testing.T) {
	slowUnderRace(t)
	for _, policy := range Policies() {
		if p := policyNamed(policy); p.evicts || p.volatile {
			e := fullInShardZero(t, policy)
			tx := lockAll(e.NewSpan(firstByte))
			if err := tx.Set([]byte{1}, make([]byte, 100<<10), 0); err != nil {
				t.Errorf("%s: %v", policy, err)
			}
			tx.Unlock()
			verifyAll(t, e)
		}
	}
}

func TestWriterGetsMemoryFromASpanThatWaitsForIt(t *testing.T) {
	e := fullInShardZero(t, DefaultPolicy)
	writer, waits := e.LockAny(1), make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		p := e.NewSpan(firstByte)
		p.AddAll()
		tx, _, _ := p.Lock(func() bool {
			close(waits)
			return true
		})
		tx.Unlock()
	})
	<-waits
	if err := writer.Set([]byte{1}, make([]byte, 100<<10), 0); err != nil {
		t.Error(err)
	}
	writer.Unlock()
	wg.Wait()
	verifyAll(t, e)
}

func TestClaimCoversAllShardsOfASpan(t *testing.T) {
	slowUnderRace(t)
	for _, size := range []int{1, 300, 5000} {
		e, _ := newTest(t, Options{MaxBytes: 2 << 20, Shards: 16, Policy: "noeviction"})
		p, value := e.NewSpan(firstByte), make([]byte, size)
		for n, full := 0, false; !full; {
			tx, need := lockAll(p), Need{}
			for range 20 {
				tx.Plan(&need, 40+size)
			}
			full = tx.Claim(&need) != nil
			rest := e.ceiling.Load() - e.used.Load()
			e.used.Add(rest) // as if others took it
			for i := 0; i < 20 && !full; i++ {
				n++
				if err := tx.Set(append([]byte{byte(n), 19: 0}, keyFor(n)...), value, 0); err != nil {
					t.Errorf("write %d of %d bytes: %v", n, size, err)
				}
			}
			e.used.Add(-rest)
			tx.Unlock()
		}
		verifyAll(t, e)
		if e.used.Load() < 3<<19 {
			t.Errorf("values of %d bytes were refused with %d bytes used", size, e.used.Load())
		}
	}
}

func TestSpanThatFailsHoldsNothing(t *testing.T) {
	e, _ := newTest(t, Options{Shards: 4})
	p, other := e.NewSpan(firstByte), e.LockAny(2)
	p.AddAll()
	if _, busy, _ := p.Lock(func() bool { return false }); !busy {
		t.Error("a held shard was not busy")
	}
	other.Unlock()
	e.SetServing(7, false)
	p.AddAll()
	if _, _, err := p.Lock(always); !errors.Is(err, errs.ErrNotServing) {
		t.Errorf("with a slot that is not served: %v", err)
	}
	e.SetServing(7, true)
	if n := testing.AllocsPerRun(10, func() {
		tx := lockAll(p)
		tx.Has([]byte{3})
		tx.Unlock()
	}); n > 0 && optimisticReads {
		t.Errorf("a span allocates %v times", n)
	}
}

func TestEveryKeyTurnsASpan(t *testing.T) {
	e, _ := newTest(t, Options{Shards: 2})
	p := e.NewSpan(firstByte)
	for m := range reflect.TypeFor[*Txn]().Methods() {
		tx, keyed := lockAll(p), false
		args := []reflect.Value{reflect.ValueOf(tx)}
		for _, in := range slices.Collect(m.Type.Ins())[1:] {
			arg := reflect.Zero(in)
			if in == reflect.TypeFor[[]byte]() {
				arg, keyed = reflect.ValueOf([]byte{5}), true
			} else if in.Kind() == reflect.Pointer {
				arg = reflect.New(in.Elem())
			}
			args = append(args, arg)
		}
		// These take no key of a command, or are for copies: all slots of a span are served.
		if keyed && !slices.Contains([]string{"Announce", "SelectName", "SetReplica", "Repeat", "WaitsFor"}, m.Name) {
			m.Func.Call(args)
			if tx.Slot() != 5 {
				t.Errorf("Txn.%s must begin with turn", m.Name)
			}
		}
		tx.Unlock()
	}
}

func TestKnownKeysKeepTheirSlotsInAnyOrder(t *testing.T) {
	e, _ := newTest(t, Options{MaxBytes: 8 << 20, Shards: 8})
	p := e.NewSpan(firstByte)
	for _, order := range []string{"abc", "cba", "aabbcc", "b"} {
		for _, name := range []byte("abc") {
			p.AddKnown([]byte{name}, uint16(name))
		}

		tx, _, _ := p.Lock(always)
		for _, name := range []byte(order) {
			_ = tx.Set([]byte{name}, []byte(order), 0)
		}
		tx.Unlock()

		for _, name := range []byte(order) {
			if value, _, err := e.Get(uint16(name), []byte{name}, nil); string(value) != order {
				t.Errorf("%c is %q after the writes %s: %v", name, value, order, err)
			}
		}
	}
}

func TestWriteAfterAReadInASpanIsNotBlind(t *testing.T) {
	key := []byte("\x01key")
	e, _ := logged(t)
	mustSet(t, e, 1, key, []byte("old"), 0)
	e.Changes(1, true)

	tx := lockAll(e.NewSpan(firstByte))
	tx.Peek(key)
	_ = tx.Set(key, []byte("new"), 0)
	tx.Unlock()

	if got, want := kindsIn(e, 1), []changes.Kind{changes.Created}; !slices.Equal(got, want) {
		t.Errorf("the log has the kinds %v, want %v", got, want)
	}
}

func TestEditInASpanStaysInDoubt(t *testing.T) {
	key := []byte("\x01key")
	e, c := logged(t)
	mustSet(t, e, 1, key, []byte("old"), 0)
	e.Changes(1, true)

	c.add(10)
	e.Doubt(1, e.stamp())
	f := followAll(e)

	c.add(10)
	tx := lockAll(e.NewSpan(firstByte))
	editKey(tx, key)
	tx.Unlock()

	want := []changes.Record{recordOf(key, 1, changes.Created), recordOf(key, e.stamp(), changes.Changed)}
	if log := e.Changes(1, false).Records; !slices.Equal(log, want) {
		t.Errorf("the log has %+v, want a value that is older than any doubt, and its change: %+v", log, want)
	}

	var heard []keylog.Flags
	drain(e, f, func(r keylog.Record) { heard = append(heard, r.Flags) })
	if (len(heard) != 1) || (heard[0]&(keylog.Anew|keylog.Blind) != 0) {
		t.Errorf("the follower has records with the flags %b, want one that is neither anew nor blind", heard)
	}
}
