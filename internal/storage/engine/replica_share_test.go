package engine

import (
	"bytes"
	"errors"
	"math"
	"math/rand/v2"
	"sync"
	"testing"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/storage/engine/internal/rank"
)

const (
	readOnce   = Heat(rank.Read) << timeBits
	shareLimit = 4 << 20
	shareValue = 500
	shareKeys  = shareLimit / 4 / (shareValue + 32) // copies that fit the share
)

// holder is an engine that serves the lower slots, and gives copies a quarter of its memory.
type holder struct {
	*Engine
	t     *testing.T
	clock *clock
	next  int // the key that flood writes next
}

func newHolder(t *testing.T, policy string) *holder {
	o := Options{MaxBytes: shareLimit, Shards: 4, Policy: policy, ReplicaShare: 0.25, Seed: 1}
	if policy == PolicyCustom {
		o.Custom = new(loggedIn)
	}

	e, c := newHalves(t, o)
	return &holder{Engine: e, t: t, clock: c, next: 1_000_000}
}

func eachHolder(t *testing.T, test func(t *testing.T, h *holder)) {
	slowUnderRace(t)
	for _, policy := range append(Policies(), PolicyCustom) {
		t.Run(policy, func(t *testing.T) {
			h := newHolder(t, policy)
			test(t, h)
			verifyAll(t, h.Engine)
		})
	}
}

func storeReplica(e *Engine, slot uint16, c Replica) error {
	tx := e.LockAny(slot)
	defer tx.Unlock()
	return tx.StoreReplica(&c)
}

// copy stores the copies of n keys. Every third is a hash.
func (h *holder) copy(from, n int, heat Heat, refill bool) {
	for i := from; i < from+n; i++ {
		c := Replica{Key: keyFor(i), Value: make([]byte, shareValue), Deadline: h.clock.in(1e7), Heat: heat, Refill: refill}
		if i%3 == 0 {
			c.Type = TypeHash
		}
		if err := storeReplica(h.Engine, upper(i), c); err != nil && !errors.Is(err, ErrColdReplica) {
			h.t.Fatal(err)
		}
	}
}

// flood writes n entries and n copies that nobody reads.
func (h *holder) flood(n int) {
	for range n {
		h.next++
		h.clock.add(1)
		h.copy(h.next, 1, 0, false)
		err := h.Set(lower(h.next), keyFor(h.next), make([]byte, shareValue), h.clock.in(1e7))
		if err != nil && h.Policy() != "noeviction" {
			h.t.Fatal(err)
		}
	}
}

func (h *holder) held(from, n int) (held int) {
	for i := from; i < from+n; i++ {
		if has(h.Engine, upper(i), keyFor(i)) {
			held++
		}
	}
	return held
}

func (h *holder) checkShare() {
	h.t.Helper()
	if share := float64(h.Stats().ReplicaBytes) / shareLimit; share < 0.21 || share > 0.27 {
		h.t.Errorf("copies take %.3f of the memory", share)
	}
}

func TestFullEngineLostTheCopiesOfHotKeys(t *testing.T) {
	eachHolder(t, func(t *testing.T, h *holder) {
		const hot = shareKeys / 2
		h.copy(0, hot, hottest, false)
		h.flood(10 * shareKeys)
		h.copy(hot, 3*shareKeys, readOnce+100, false)

		if held := h.held(0, hot); held != hot {
			t.Errorf("%d of %d hot copies are left", held, hot)
		}
		h.checkShare()
	})
}

func TestNewCopyWentBeforeAnybodyCouldReadIt(t *testing.T) {
	eachHolder(t, func(t *testing.T, h *holder) {
		h.flood(4 * shareKeys)
		h.copy(0, 2*shareKeys, hottest, false)
		h.flood(shareKeys)

		// New copies have 30 % of the share, of which the open segments of so small an engine take a third.
		checkLatest := func(n int) {
			t.Helper()
			if held := h.held(h.next-n+1, n); held != n {
				t.Errorf("%d of the latest %d copies are left", held, n)
			}
		}
		checkLatest(shareKeys / 5)

		// A refill only tops up the hot part, however many keys it brings.
		h.copy(5*shareKeys, 3*shareKeys, readOnce+100, true)
		checkLatest(shareKeys / 8)
	})
}

func TestTakeoverOfSomeSlotsCostTheHotCopiesOfOthers(t *testing.T) {
	eachHolder(t, func(t *testing.T, h *holder) {
		const hot = shareKeys / 2
		h.copy(0, hot, hottest, false)
		h.flood(4 * shareKeys)

		for slot := uint16(half); slot < half+half/16; slot++ {
			h.SetServing(slot, true)
			h.SetServing(slot, false)
			h.SetReplica(slot, true)
		}
		h.flood(10 * shareKeys)

		if held := h.held(0, hot); held != hot {
			t.Errorf("%d of %d hot copies are left", held, hot)
		}
		h.checkShare()
	})
}

func TestLocksAmongLargeValuesLostTheirCopies(t *testing.T) {
	slowUnderRace(t)
	h := newHolder(t, DefaultPolicy)
	storeLocks := func(from, n int) {
		for i := from; i < from+n; i++ {
			if err := storeReplica(h.Engine, upper(i), Replica{Key: keyFor(i), Value: []byte("token")}); err != nil {
				t.Fatal(err)
			}
		}
	}

	storeLocks(0, 200)
	h.flood(4 * shareKeys)
	h.copy(200, shareKeys/2, hottest, false)
	h.copy(shareKeys, 3*shareKeys, readOnce, false)
	if held := h.held(0, 200); held != 200 {
		t.Errorf("%d of 200 locks are left", held)
	}

	storeLocks(10_000, 50_000)
	if held := h.held(200, shareKeys/2); held != shareKeys/2 {
		t.Errorf("a flood of small keys has left %d of %d hot copies", held, shareKeys/2)
	}
}

func TestIdleLoginsLostTheirCopiesInABusyCache(t *testing.T) {
	h := newHolder(t, DefaultPolicy)
	h.flood(8 * shareKeys)
	login := []byte("session:4711")
	if err := h.Set(lower(h.next), login, make([]byte, shareValue), h.clock.in(1e7)); err != nil {
		t.Fatal(err)
	}
	h.clock.add(100_000)

	tx := h.LockAny(lower(h.next))
	defer tx.Unlock()
	_, ofLogin, _ := tx.Describe(login)
	_, ofRow, _ := tx.Describe(keyFor(h.next))

	if ofLogin.Grade() != hottest.Grade() || ofRow.Idle() < 99 {
		t.Errorf("the login's copy has grade %d, and the row's has idled for %d s", ofLogin.Grade(), ofRow.Idle())
	}
}

func TestCopiesShrinkWithTheLimit(t *testing.T) {
	h := newHolder(t, DefaultPolicy)
	h.copy(0, 100, hottest, false)
	h.flood(4 * shareKeys)
	if err := h.SetMaxBytes(shareLimit / 2); err != nil {
		t.Fatal(err)
	}

	if bytes := h.Stats().ReplicaBytes; bytes > shareLimit/8 || h.held(0, 100) != 100 {
		t.Errorf("%d bytes of copies, with %d of 100 hot ones", bytes, h.held(0, 100))
	}
}

func TestWriteThatNeedsTheShareOfCopiesGetsIt(t *testing.T) {
	h := newHolder(t, DefaultPolicy)
	h.SetMaxValue(shareLimit)
	h.copy(0, shareKeys, hottest, false)

	mustSet(t, h.Engine, 0, keyFor(0), make([]byte, shareLimit*9/10), 0)
	verifyAll(t, h.Engine)
}

func TestEntriesThatMoveInWereRefusedForCopies(t *testing.T) {
	h := newHolder(t, "noeviction")
	h.flood(4 * shareKeys)
	h.OpenWindow(0, shareKeys)

	for i := range shareKeys / 2 {
		if result, err := h.AddToWindow(0, 0, Arrival{Key: keyFor(i), Value: make([]byte, shareValue)}); err != nil || result != Added {
			t.Fatalf("entry %d: %v, %v", i, result, err)
		}
	}
}

func TestWarmFileHasNoQueueOfCopies(t *testing.T) {
	path := t.TempDir() + "/warm"
	c := newClock()
	e := reopen(t, path, Options{MaxBytes: shareLimit, Now: c.now, ReplicaShare: 0.25})
	for slot := uint16(half); slot < Slots; slot++ {
		e.SetServing(slot, false)
		e.SetReplica(slot, true)
	}
	(&holder{Engine: e, t: t, clock: c}).flood(4 * shareKeys)
	keys := e.Stats().ServedKeys
	mustClose(t, e)

	e = reopen(t, path, Options{MaxBytes: shareLimit, Now: c.now})
	if e.Stats().Keys != keys {
		t.Errorf("%d of %d entries are back", e.Stats().Keys, keys)
	}
	verifyAll(t, e)
}

func TestKeyThatIsRenewedIsInUse(t *testing.T) {
	for share, want := range map[float64]int{0: 2, 0.25: 2} {
		e, c := newTest(t, Options{ReplicaShare: share})
		mustSet(t, e, 0, keyFor(0), nil, 0)

		tx := e.LockAny(0)
		tx.BeginUse()
		for range 3 {
			tx.SetDeadline(keyFor(0), c.in(1000))
		}
		reads, _ := tx.Usage(keyFor(0))
		tx.Unlock()

		if reads != want {
			t.Errorf("share %v: a deadline and two renewals count as %d reads, want %d", share, reads, want)
		}
	}
}

func TestForgottenKeySeemedHotEvery17Minutes(t *testing.T) {
	e, c := newTest(t, Options{ReplicaShare: 0.25})
	mustSet(t, e, 0, keyFor(0), nil, 0)

	for minute := uint32(1); minute < 40; minute++ {
		c.add(60_000)
		var idle uint32
		e.SomeHeat(0, 0, func(k KeyHeat) { idle = k.Heat.Idle() })
		if idle != min(60*minute, rank.MaxIdle) {
			t.Fatalf("idle for %d s after %d minutes", idle, minute)
		}
	}
}

func TestSampleOfHitsWeighsKeysByTheirReads(t *testing.T) {
	e, c := newTest(t, Options{})
	mustSet(t, e, 0, keyFor(0), nil, 0)
	mustSet(t, e, 1, keyFor(0), nil, 0)
	e.SampleHits(true)

	var reads [2]float64
	for i := 1; i <= 100_000; i++ {
		if _, _, err := e.Get(uint16(min(i%4, 1)), keyFor(0), nil); err != nil {
			t.Fatal(err)
		}
		if i%2000 == 0 {
			c.add(1000)
			e.TakeSampledHits(func(hit SampledHit) { reads[hit.Slot] += float64(hit.Weight) })
		}
	}

	if math.Abs(reads[0]-25_000) > 3000 || math.Abs(reads[1]-75_000) > 3000 {
		t.Errorf("%v reads, want 25000 and 75000", reads)
	}
}

// Whatever happens to slots, policy and limit, a key has its last value or none, and all counts agree.
// Each goroutine has slots of its own.
func TestModelOfCopiesWithAShare(t *testing.T) {
	for seed := range uint64(sized(3, 60)) {
		share := []float64{0.25, 0.02, 0.75}[seed%3]
		e, c := newTest(t, Options{MaxBytes: 1 << 20, Shards: 4, ReplicaShare: share, Seed: seed + 1})

		var writers sync.WaitGroup
		for writer := range 1 + seed%2*2 {
			writers.Go(func() { churnCopies(t, e, c, rand.New(rand.NewPCG(seed, writer)), uint16(writer*100)) })
		}
		writers.Wait()

		if err := e.SetMaxBytes(2 << 20); err != nil {
			t.Fatal(err)
		}
		verifyAll(t, e)
		if counted := e.replicas.bytes.Load(); counted != e.Stats().ReplicaBytes {
			t.Fatalf("seed %d: %d bytes of copies are counted as %d", seed, e.Stats().ReplicaBytes, counted)
		}
	}
}

func churnCopies(t *testing.T, e *Engine, c *clock, r *rand.Rand, firstSlot uint16) {
	last := map[int][]byte{}
	for step := range scale(30_000) {
		i := r.IntN(1 + r.IntN(4000))
		slot := firstSlot + uint16(i%13)

		var err error
		switch n := r.IntN(1000); {
		case n < 10:
			e.SetServing(slot, n < 5)
			e.SetReplica(slot, true)
		case n < 11:
			e.DropSlot(slot)
		case n < 13:
			err = e.SetPolicy(Policies()[r.IntN(len(Policies()))])
		case n < 14:
			err = e.SetMaxBytes(1<<19 + r.Int64N(1<<19))
		case n < 30:
			c.add(r.Int64N(500))
			e.Sweep()
		case n < 200:
			e.CheckReplica(KeyHeat{Slot: slot, Name: keyFor(i), Heat: Heat(r.Uint32())}, true, 0, c.now())
		default:
			value := bytes.Repeat([]byte{byte(step)}, r.IntN(1000)+n/998*70_000)
			write := Replica{Key: keyFor(i), Value: value, Deadline: r.Int64N(2) * c.in(r.Int64N(60_000)), Heat: Heat(r.IntN(int(hottest) + 9))}
			write.Type = []Type{TypeString, TypeString, TypeHash}[r.IntN(3)]

			tx := e.LockAny(slot)
			if it, found := tx.Peek(write.Key); found && !bytes.Equal(it.Value, last[i]) {
				t.Errorf("step %d: key %d has another value than its last", step, i)
			}
			if tx.IsReplica() {
				err = tx.StoreReplica(&write)
			} else {
				err = tx.Put(write.Key, write.Type, value, write.Deadline)
			}
			tx.Unlock()

			if err == nil {
				last[i] = value
			}
		}

		if err != nil && !errors.Is(err, errs.ErrNoMemory) {
			t.Errorf("step %d: %v", step, err)
		}
	}
}
