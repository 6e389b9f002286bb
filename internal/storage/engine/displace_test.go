package engine

import (
	"errors"
	"fmt"
	"path/filepath"
	"testing"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/storage/engine/internal/rank"
)

const hottest = Heat(rank.Levels-1) << timeBits

// crowd is an engine of 1 MiB with windows in all slots, whose keys are numbers.
type crowd struct {
	*testing.T
	e        *Engine
	value    []byte
	deadline int64
}

// crowdSlots is how many slots a crowd uses.
const crowdSlots = 64

func newCrowd(t *testing.T, o Options, size int) *crowd {
	o.MaxBytes, o.Shards, o.Seed = 1<<20, 4, 1
	e, clock := newTest(t, o)
	c := &crowd{T: t, e: e, value: make([]byte, size)}
	if o.Policy != "" && policyNamed(o.Policy).volatile {
		c.deadline = clock.in(3_600_000)
	}
	return c
}

// fits is a little more than how many keys the engine holds.
func (c *crowd) fits() int { return 1 << 20 / (len(c.value) + 28) }

func (c *crowd) write(from, n int) {
	for i := from; i < from+n; i++ {
		mustSet(c, c.e, uint16(i%crowdSlots), keyFor(i), c.value, c.deadline)
	}
}

// read reads every step-th of n keys three times, and returns how many it found.
func (c *crowd) read(from, n, step int) (found int) {
	for i := from; i < from+n; i += step {
		for round := range 3 {
			_, _, err := c.e.Get(uint16(i%crowdSlots), keyFor(i), nil)
			if round == 0 && err == nil {
				found++
			}
		}
	}
	return found
}

func (c *crowd) count(from, n, step int) (found int) {
	for i := from; i < from+n; i += step {
		if has(c.e, uint16(i%crowdSlots), keyFor(i)) {
			found++
		}
	}
	return found
}

func (c *crowd) open() {
	for slot := range uint16(crowdSlots) {
		c.e.OpenWindow(slot, MaxWindowKeys)
	}
}

func (c *crowd) arrive(i int, a Arrival) (AddResult, error) {
	a.Key, a.Value, a.Deadline = keyFor(i), c.value, c.deadline
	return c.e.AddToWindow(uint16(i%crowdSlots), 0, a)
}

// flood lets n keys arrive, with one heat.
func (c *crowd) flood(from, n int, h Heat) {
	for i := from; i < from+n; i++ {
		_, err := c.arrive(i, Arrival{Heat: h})
		if err != nil {
			c.Fatal(err)
		}
	}
}

// The hot keys arrive first, as in a drain, and five times the engine's memory follows.
func TestColdArrivalsPushedHotKeysOut(t *testing.T) {
	slowUnderRace(t)
	for _, policy := range Policies() {
		for _, size := range []int{200, 20_000} { // in segments and in chains
			if policy == "noeviction" {
				continue
			}
			t.Run(fmt.Sprint(policy, "/", size), func(t *testing.T) {
				c := newCrowd(t, Options{Policy: policy}, size)
				n := c.fits()
				c.write(0, 2*n)
				own := c.read(0, 2*n, 5)
				c.open()
				c.flood(1e6, n/4, hottest)
				c.flood(2e6, 5*n, 0)
				if kept, came := c.count(0, 2*n, 5), c.count(1e6, n/4, 1); kept != own || came != n/4 || own < n/10 {
					t.Errorf("%d of %d own hot keys are left, and %d of %d that came", kept, own, came, n/4)
				}
				if keys := c.e.Stats().Keys; keys < int64(n)*7/10 {
					t.Errorf("%d keys are left of about %d that fit", keys, n)
				}
				verifyAll(t, c.e)
			})
		}
	}
}

// S3-FIFO takes all reads from a key that it promotes.
func TestPromotedKeysWereTakenForUnread(t *testing.T) {
	c := newCrowd(t, Options{}, 200)
	n := c.fits()
	c.write(0, n+n/4)
	c.write(1e6, n/50)
	c.read(1e6, n/50, 1)
	c.write(2e6, n+n/4) // all older keys go first
	tx := c.e.LockAny(1_000_000 % crowdSlots)
	level := tx.Heat(keyFor(1e6)).Level()
	tx.Unlock()
	c.open()
	c.flood(3e6, 2*n, 0)
	if left := c.count(1e6, n/50, 1); left != n/50 || level != rank.Proven {
		t.Errorf("%d of %d are left, from level %d", left, n/50, level)
	}
}

func TestEquallyColdKeysLeaveOldestFirst(t *testing.T) {
	c := newCrowd(t, Options{}, 200)
	n := c.fits() * 8 / 10
	c.write(0, n)
	c.open()
	c.flood(1e6, n/2, 0)
	if oldest, newest, came := c.count(0, n/10, 1), c.count(n/2, n/2, 1), c.count(1e6, n/2, 1); oldest > n/50 || newest != n/2 || came != n/2 {
		t.Errorf("left are %d of the oldest %d, %d of the newest %d, and %d of as many that came", oldest, n/10, newest, n/2, came)
	}
}

func TestArrivalAmongHotterKeys(t *testing.T) {
	c := newCrowd(t, Options{Departures: true}, 200)
	c.open()
	c.flood(0, 2*c.fits(), hottest)
	before := c.e.Stats()
	c.flood(1e6, 1000, rank.Read<<timeBits)
	after := c.e.Stats()
	if stored := c.count(1e6, 1000, 1); after.Keys != before.Keys+int64(stored) || after.Evicted != before.Evicted+int64(1000-stored) || stored > 200 {
		t.Errorf("%d were stored; %d keys and %d evictions before, %d and %d after", stored, before.Keys, before.Evicted, after.Keys, after.Evicted)
	}
	for i := 2_000_000; i < 2_000_200; i++ {
		result, err := c.arrive(i, Arrival{})
		trace := c.e.Trace(uint16(i%crowdSlots), keyFor(i))
		if err != nil || (result == Outranked) != (trace.Cause == CauseEvicted) || trace.Awaited {
			t.Fatalf("%v, %v, %+v", result, err, trace)
		}
	}
	for i := 3_000_000; i < 3_000_200; i++ {
		result, err := c.arrive(i, Arrival{Urgent: true})
		if result != Added || err != nil {
			t.Fatalf("a key that a request waits for: %v, %v", result, err)
		}
	}
	verifyAll(t, c.e)
}

func TestArrivalsKeepThePromisesOfPolicies(t *testing.T) {
	for _, policy := range []string{"noeviction", "volatile-ttl"} {
		t.Run(policy+" never evicts a key without a deadline", func(t *testing.T) {
			c := newCrowd(t, Options{Policy: policy}, 200)
			n := c.fits() / 2
			deadline := c.deadline
			c.deadline = 0
			c.write(0, n)
			c.deadline = deadline
			c.write(1e6, n/2)
			c.read(1e6, n/2, 1)
			c.open()
			c.deadline = 0
			var err error
			for i := 0; err == nil; i++ {
				_, err = c.arrive(2e6+i, Arrival{Heat: hottest, Urgent: i%2 == 0})
			}
			if !errors.Is(err, errs.ErrNoMemory) || c.count(0, n, 1) != n || (c.count(1e6, n/2, 1) == 0) != (policy == "volatile-ttl") {
				t.Errorf("%v; left are %d of %d, and %d of the others", err, c.count(0, n, 1), n, c.count(1e6, n/2, 1))
			}
		})
	}
}

// Heat is sent between nodes: these numbers are a format.
func TestHeatArrivesAsItLeft(t *testing.T) {
	c := newCrowd(t, Options{}, 10)
	c.open()
	for i, h := range []Heat{0, 7, 1<<10 | 1023, 2<<10 | 5, 3 << 10, 4<<10 | 600, 7 << 10, 1<<13 | 2<<10} {
		c.flood(i, 1, h)
		tx := c.e.LockAny(uint16(i))
		got := tx.Heat(keyFor(i))
		tx.Unlock()
		if want := min(h, 4<<10|h&(1<<13|1023)); got != want {
			t.Errorf("%#x became %#x, want %#x", h, got, want)
		}
	}
}

func TestHeatMapWarmsAndCoolsCopies(t *testing.T) {
	owner, successor := newCrowd(t, Options{}, 10), newCrowd(t, Options{}, 10)
	owner.write(0, 3*crowdSlots)
	successor.write(0, 3*crowdSlots)
	owner.read(0, 1, 1)
	successor.read(crowdSlots, 1, 1)
	successor.e.SetServing(0, false)
	successor.e.SetReplica(0, true)
	maps := []HeatMap{{Slot: 0}}
	owner.e.FillHeatMaps(maps)
	maps[0].Entries = append(maps[0].Entries, 1, 2, 3)
	successor.e.ApplyHeatMaps(maps)
	tx := successor.e.LockAny(0)
	defer tx.Unlock()
	for i, want := range []Heat{hottest, 0, 0} {
		if got := tx.Heat(keyFor(i * crowdSlots)); got != want {
			t.Errorf("key %d has %#x, want %#x", i, got, want)
		}
	}
}

// The first keys fill the main queue unread. After a restart they displaced those of other nodes.
func TestAWarmFileMadeUnreadKeysProven(t *testing.T) {
	path, o := filepath.Join(t.TempDir(), "arena"), Options{Now: newClock().now, MaxBytes: 1 << 20, Shards: 4, Seed: 1}
	c := &crowd{T: t, e: reopen(t, path, o), value: make([]byte, 200)}
	n := c.fits()
	c.read(0, n, 1) // they are loaded on demand
	c.write(0, n)
	c.read(n*9/10, n/10, 2)
	c.write(n, n/2)
	count := func() (keys [rank.Levels]int) {
		for i := range n + n/2 {
			if slot := uint16(i % crowdSlots); has(c.e, slot, keyFor(i)) {
				tx := c.e.LockAny(slot)
				keys[tx.Heat(keyFor(i)).Level()]++
				tx.Unlock()
			}
		}
		return keys
	}
	before := count()
	mustClose(t, c.e)
	c.e = reopen(t, path, o)
	if after := count(); after != before || before[rank.Proven] == 0 || before[rank.Unread] < n/2 {
		t.Errorf("keys by level: %v, and %v before the restart", after, before)
	}
}

// Cold loans took the last free bytes, and then each hot one displaced a segment.
func TestAFewHotLoansDisplacedManyKeys(t *testing.T) {
	c := newCrowd(t, Options{}, 200)
	n := c.fits()
	c.write(0, 2*n)
	before := c.count(0, 2*n, 1)
	c.open()
	for i := range n {
		a := Arrival{Lent: true}
		if i%100 == 99 {
			a.Heat = hottest
		}
		if _, err := c.arrive(1e6+i, a); err != nil {
			t.Fatal(err)
		}
	}
	hot, lost := c.count(1e6+99, n-99, 100), before-c.count(0, 2*n, 1)
	if all := c.count(1e6, n, 1); hot != n/100 || all != hot || lost > hot {
		t.Errorf("%d of %d hot loans and %d cold ones have displaced %d keys", hot, n/100, all-hot, lost)
	}
}

func TestKeysWithOneReadDisplacedOthersInARestart(t *testing.T) {
	for reads, want := range map[int]AddResult{1: Outranked, 2: Added} {
		c := newCrowd(t, Options{ReplicaShare: 0.25}, 200)
		c.write(0, 2*c.fits())
		c.open()

		got, err := c.arrive(1e6, Arrival{Lent: true, Saved: true, Heat: rank.Of(reads, false, 0)})
		if got != want || err != nil {
			t.Errorf("with %d reads: %v, %v; want %v", reads, got, err, want)
		}
	}
}

// Cold loans had taken a large hole, and the hot ones that followed displaced the engine's own keys beside them.
func TestLoansDisplacedOwnKeys(t *testing.T) {
	c := newCrowd(t, Options{}, 200)
	n := c.fits()
	c.write(0, n/2)
	c.open()
	for i := range n + n/4 {
		a := Arrival{Lent: true}
		if i >= n {
			a.Heat = hottest
		}
		if _, err := c.arrive(1e6+i, a); err != nil {
			t.Fatal(err)
		}
	}
	if own, hot := c.count(0, n/2, 1), c.count(1e6+n, n/4, 1); own != n/2 || hot != n/4 {
		t.Errorf("%d of %d own keys are left, and %d of %d hot loans", own, n/2, hot, n/4)
	}
}
