package engine

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/ringcache/ringcache/eviction"
)

// keeper protects the keys that begin with "kept", in one of the ways that a policy has for that.
type keeper struct {
	class int   // of those keys, or -1 if Judge alone keeps them; all others have class 1
	quota int64 // per cent
	seen  *eviction.Segment
}

func (k keeper) Class(w eviction.Write) int {
	if k.class >= 0 && bytes.HasPrefix(w.Key, []byte("kept")) {
		return k.class
	}

	return 1
}

func (k keeper) Score(g eviction.Segment) int64 {
	if k.seen != nil {
		*k.seen = g
	}

	switch {
	case g.Class != k.class:
		return -int64(g.Age)
	case g.ClassBytes[g.Class]*100 > g.MaxBytes*k.quota:
		return -1<<48 - int64(g.Age)
	default:
		return 1<<48 - int64(g.Age)
	}
}

func (k keeper) Judge(r eviction.Record) eviction.Verdict {
	if r.Reads > 0 || (k.class < 0 && bytes.HasPrefix(r.Key, []byte("kept"))) {
		return eviction.Keep
	}

	return eviction.Drop
}

var keepers = map[string]keeper{
	"by a high class": {class: 2, quota: 100},
	"by class 0":      {class: 0, quota: 100},
	"within a quota":  {class: 2, quota: 21},
	"by Judge":        {class: -1},
}

// host is a full engine that takes the entries of another node. Its own keys are in the slots below
// hostSlots, those of the other node in as many above them.
type host struct {
	*testing.T
	e *Engine
}

const (
	hostSlots = 64
	hostBytes = 4 << 20
	// hostFits is about how many entries a host holds.
	hostFits = hostBytes / 240
)

var hostValue = make([]byte, 200)

// newHost gives a sixth of the memory to keys that begin with "kept".
func newHost(t *testing.T, o Options) host {
	o.MaxBytes = hostBytes
	o.Shards = 4
	o.Seed = 1
	e, _ := newTest(t, o)
	h := host{t, e}

	for i := range 2 * hostFits {
		h.write("page", i)
		if i%12 == 0 {
			h.write("kept", i/12)
		}
	}

	return h
}

func (h host) write(prefix string, i int) {
	mustSet(h, h.e, uint16(i%hostSlots), fmt.Append(nil, prefix, i), hostValue, 0)
}

// own counts the host's keys with a prefix.
func (h host) own(prefix string) (found int) {
	for i := range 3 * hostFits {
		if has(h.e, uint16(i%hostSlots), fmt.Append(nil, prefix, i)) {
			found++
		}
	}

	return found
}

// borrow lets n keys of the other node arrive, and returns how many are stored.
func (h host) borrow(prefix string, n int, a Arrival) (stored int) {
	if a.Saved {
		h.e.KeepPlaceOfSaved(0)
	}
	for slot := range uint16(hostSlots) {
		h.e.OpenWindow(hostSlots+slot, MaxWindowKeys)
	}

	a.Lent = true
	a.Value = hostValue
	for i := range n {
		a.Key = fmt.Append(nil, prefix, "-lent", i)
		result, err := h.e.AddToWindow(uint16(hostSlots+i%hostSlots), 0, a)
		if err != nil {
			h.Fatal(err)
		}
		if result == Added {
			stored++
		}
	}

	verifyAll(h.T, h.e)
	return stored
}

func TestColdLoansCostNoKeysUnderACustomPolicy(t *testing.T) {
	slowUnderRace(t)
	for name, policy := range keepers {
		for _, saved := range []bool{true, false} {
			h := newHost(t, Options{Custom: policy})
			before := h.own("page") + h.own("kept")

			h.borrow("page", hostFits/2, Arrival{Saved: saved})
			if after := h.own("page") + h.own("kept"); after != before {
				t.Errorf("%s, saved %t: %d of %d own keys are left, want all", name, saved, after, before)
			}
		}
	}
}

func TestHotLoansDisplaceNothingThatACustomPolicyProtects(t *testing.T) {
	slowUnderRace(t)
	for name, policy := range keepers {
		h := newHost(t, Options{Custom: policy})
		kept := h.own("kept")

		stored := h.borrow("page", hostFits, Arrival{Saved: true, Heat: hottest})
		if left := h.own("kept"); left != kept || kept < hostFits/7 || stored < hostFits/2 {
			t.Errorf("%s: %d of %d protected keys are left beside %d hot loans; want all, and loans in place of the pages", name, left, kept, stored)
		}
	}
}

func TestProtectedLoansAreStoredWithinABoundThatHoldsForAllRestarts(t *testing.T) {
	slowUnderRace(t)
	for name, policy := range keepers {
		h := newHost(t, Options{Custom: policy})
		pages := h.own("page")
		kept := h.own("kept")

		if stored := h.borrow("kept", hostFits/100, Arrival{Saved: true}); stored != hostFits/100 {
			t.Errorf("%s: %d of %d protected loans are stored, want all", name, stored, hostFits/100)
		}
		for restart := range 3 {
			h.borrow(fmt.Sprint("kept", restart), hostFits/2, Arrival{Saved: true})
		}

		if lost := pages - h.own("page"); lost > (pages+kept)/25 || h.own("kept") != kept {
			t.Errorf("%s: %d of %d pages are lost, and %d of %d protected keys left; want 4%% at most, and all", name, lost, pages, h.own("kept"), kept)
		}
	}
}

func TestProtectedLoansTakeTheMemoryOfCopiesAndStandInsFirst(t *testing.T) {
	slowUnderRace(t)
	h := newHost(t, Options{Custom: keepers["by a high class"], ReplicaShare: 0.25})

	// Half of the copies are of the node that restarts.
	for i := range hostFits {
		slot := uint16(hostSlots + i%(2*hostSlots))
		h.e.SetServing(slot, false)
		h.e.SetReplica(slot, true)
		if err := setReplica(h.e, slot, fmt.Append(nil, "copy", i), hostValue, 0); err != nil {
			t.Fatal(err)
		}
	}
	for slot := range uint16(hostSlots) {
		h.e.SetServing(hostSlots+slot, true)
	}
	before := h.own("page")

	const loans = hostFits / 8
	stored := h.borrow("kept", loans, Arrival{Saved: true})
	if after := h.own("page"); stored != loans || after != before {
		t.Errorf("%d of %d loans are stored, and %d of %d own pages left; want all of both", stored, loans, after, before)
	}
}

// The slot of such a loan may never go back, as after a pin.
func TestProtectedLoansWithoutAFileAreAllStored(t *testing.T) {
	slowUnderRace(t)
	h := newHost(t, Options{Custom: keepers["by a high class"]})

	if stored := h.borrow("kept", hostFits/4, Arrival{}); stored != hostFits/4 {
		t.Errorf("%d of %d are stored, want all", stored, hostFits/4)
	}
}

func TestAPolicySeesOnlyTheBytesOfTheNodesOwnKeys(t *testing.T) {
	slowUnderRace(t)
	var seen eviction.Segment
	h := newHost(t, Options{Custom: keeper{class: 2, quota: 100, seen: &seen}, ReplicaShare: 0.25})
	own := h.e.Stats().Classes[2].Bytes

	next := 2 * hostFits
	check := func(when string, want int64) {
		t.Helper()
		for range hostFits / 10 { // so that the policy is asked
			h.write("page", next)
			next++
		}

		verifyAll(t, h.e)
		if seen.ClassBytes[2] != want || seen.MaxBytes != hostBytes*3/4 {
			t.Errorf("%s the policy sees %d of %d bytes, want %d of %d", when, seen.ClassBytes[2], seen.MaxBytes, want, hostBytes*3/4)
		}
	}
	check("at first", own)

	h.e.SetServing(hostSlots, false)
	h.e.SetReplica(hostSlots, true)
	for i := range 100 {
		if err := setReplica(h.e, hostSlots, fmt.Append(nil, "kept-copy", i), hostValue, 0); err != nil {
			t.Fatal(err)
		}
	}
	check("beside copies", own)

	h.e.KeepPlace()
	h.e.SetServing(hostSlots, true)
	check("beside stand-ins", own)

	h.e.EndStandIns(func(uint16) bool { return true })
	all := h.e.Stats().Classes[2].Bytes
	check("after they have become its own", all)
	if all <= own {
		t.Error("the stand-ins are gone, and have shown nothing")
	}
}
