package reconcile

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

// At time 9000, the owner of a slot, process 1, meets its copies, which process 2 has served since 5000.
func TestMergeOfRenewals(t *testing.T) {
	renewed := func(at, deadline int64) []engine.Renewal {
		return []engine.Renewal{{Fingerprint: 7, At: at, Deadline: deadline}}
	}
	deleted := func(at int64) []engine.Change { return []engine.Change{{Fingerprint: 7, At: at}} }
	missed := func(keys ...uint32) *Missed { return &Missed{Since: 8000, Keys: KeySet{Words: keys}} }
	filed := func(c *Branch) {
		c.Restored = 7000
		c.Saved = 6500
	}

	for _, tc := range []struct {
		name string
		edit func(owner, copies *Branch)
		want string // who keeps the keys 7 and 8: the owner, and then the copies
	}{
		{"a renewed copy replaces its original", func(_, _ *Branch) {}, "-8 7-"},
		{"both were renewed, the copy for longer", func(o, _ *Branch) { o.Changes.Renewals = renewed(8000, 19_000) }, "-8 7-"},
		{"both were renewed, the original for longer", func(o, _ *Branch) { o.Changes.Renewals = renewed(4000, 21_000) }, "78 --"},
		{"the original was renewed, and has expired", func(o, _ *Branch) { o.Changes.Renewals = renewed(8000, 0) }, "-8 7-"},
		{"the renewed copy has faded", func(_, c *Branch) { c.Changes.Renewals = renewed(6000, 0) }, "78 7-"},
		{"an earlier write outranks the renewal", func(o, _ *Branch) { o.Changes.Keys = setAt(7, 5500) }, "78 --"},
		{"a delete does, on the side of the copies", func(o, c *Branch) {
			o.Changes.Renewals = renewed(8500, 30_000)
			c.Changes = engine.Changes{Keys: deleted(6000)}
		}, "-8 7-"},
		{"a renewal beside a delete, with one fingerprint, spares nothing", func(_, c *Branch) {
			c.Changes = engine.Changes{Keys: deleted(5500), Renewals: renewed(6000, 0)}
		}, "-8 7-"},
		{"a write that the copy has got is no conflict", func(o, _ *Branch) { o.Changes.Keys = setAt(7, 4000) }, "-8 7-"},
		{"a change that it has missed is", func(_, c *Branch) { c.Missed = missed(7) }, "78 --"},
		{"but not one of another key", func(_, c *Branch) { c.Missed = missed(8) }, "-8 7-"},
		{"a missed flush is one of all", func(_, c *Branch) { c.Missed.Keys = AllKeys() }, "78 --"},
		{"so is one of its database", func(_, c *Branch) { c.Missed.Flushed = []engine.DB{0} }, "-8 --"},
		{"but not one of another", func(_, c *Branch) { c.Missed.Flushed = []engine.DB{1} }, "-8 7-"},
		{"a copy that may lack changes gives way, and costs no key", func(_, c *Branch) { c.Missed = nil }, "78 --"},
		{"unless it is kept", func(_, c *Branch) {
			c.Missed = nil
			c.History = *c.KeepingCopies()
		}, "-8 7-"},
		{"the copies were in a file, and have got all that their owner ever wrote", func(o, c *Branch) {
			filed(c)
			o.Changes = engine.Changes{Keys: setAt(7, 4000), Unlisted: 4900}
		}, "-8 7-"},
		{"they were in a file, and have missed an unlisted change", func(o, c *Branch) {
			filed(c)
			c.Missed = missed(7)
			o.Changes.Unlisted = 4900
		}, "78 --"},
	} {
		both := []Branch{
			{History: History{Born: 1, Terms: []Term{{1, 5}}}, Entries: 9},
			{History: Copies(Term{1, 4}, 5000).HeldBy(Term{2, 5}), Entries: 9, Missed: missed()},
		}
		both[1].Changes.Renewals = renewed(6000, 20_000)
		tc.edit(&both[0], &both[1])

		for turn := range 2 { // the order does not matter
			_, results := Merge(9000, both, nil)
			if got := keysLeft(results[turn]) + " " + keysLeft(results[1-turn]); got != tc.want {
				t.Errorf("%s: %q, want %q", tc.name, got, tc.want)
			}
			slices.Reverse(both)
		}
	}
}

func keysLeft(f Result) string {
	return strings.Map(func(key rune) rune {
		if f.Drop || f.Unsure || f.Rejects(0, uint32(key-'0')) {
			return '-'
		}
		return key
	}, "78")
}

func TestRenewalFromBeforeAHandoverFetchedItsKeyAgain(t *testing.T) {
	file := Branch{History: History{Born: 1, Terms: []Term{{1, 5}}}.LeftOver(5000), Entries: 9}
	standIn := Branch{History: History{Born: 1, Terms: []Term{{1, 5}, {2, 3}}}, Entries: 9, Live: true}
	standIn.History = standIn.HandedOver(Handover{Term: Term{1, 5}, At: 5000})
	standIn.Changes.Renewals = []engine.Renewal{{Fingerprint: 7, At: 4000, Deadline: 20_000}, {Fingerprint: 8, At: 6000, Deadline: 20_000}}

	_, results := Merge(9000, []Branch{file, standIn}, nil)
	if got := keysLeft(results[0]) + " " + keysLeft(results[1]); got != "7- 78" {
		t.Error(got)
	}
}

// Process 1 was replaced in its drain. It lends the slot to its stand-in at 7000, and then returns with its file.
func TestRenewalAtAStandInOutlivesTheLoanThatFollowsIt(t *testing.T) {
	handedOver := History{Born: 1, Terms: []Term{{1, 5}}}.HandedOver(Handover{Term: Term{1, 5}, At: 7000})
	standIn := Branch{History: Copies(Term{1, 4}, 5000).HeldBy(Term{2, 5}), Entries: 9, Missed: new(Missed), Live: true}
	standIn.Changes.Renewals = []engine.Renewal{{Fingerprint: 7, At: 6000, Deadline: 20_000}}

	merged, _ := Merge(7000, []Branch{{History: handedOver, Entries: 9}, standIn}, nil)
	standIn.History = merged.HeldBy(Term{2, 6})
	standIn.Missed = nil

	_, results := Merge(9000, []Branch{{History: handedOver.LeftOver(7000), Entries: 9}, standIn}, nil)
	if got := keysLeft(results[0]) + " " + keysLeft(results[1]); got != "-8 78" {
		t.Errorf("got %q, want that the file loses key 7, which has its old deadline there", got)
	}
}

func sample9() *Inventory {
	r := sample8()
	p := &r.Parts[0]
	p.Changes.Renewals = []engine.Renewal{{Fingerprint: 1, At: 990, Deadline: 5000}, {Fingerprint: 2, At: 991, Deadline: engine.NoDeadline}}
	p.Lags = []Lag{{Owner: 9, Holder: 6, Missed: Missed{Since: 980, Keys: KeySet{Words: []uint32{3, 4}}, Flushed: []engine.DB{2}}}}
	p.Lags[0].Posted = []Posted{{Fingerprint: 5, Stamp: 7}}
	p.Gaps[0].Heard = 6
	p.Remainders = append(p.Remainders,
		Remainder{Holder: Term{7, 1}, Changed: []uint32{5}, Flushed: []engine.DB{1}, Only: []uint32{6}},
		Remainder{Holder: Term{8, 1}, Purged: []engine.Prefix{{DB: 1, Text: "p:"}}})

	return r
}

// format9 is what sample9 appends.
const format9 = "09010002c03eb0f0ffffffffffff1f0109062901020002030000000400000001050000000706020701010500000001010001010600000008010000010102703a00"

func TestFormat9(t *testing.T) {
	encoded := sample9().Encode()
	text := fmt.Sprintf("%x", encoded)
	if !strings.HasSuffix(text, "08010103040507"+format9) {
		t.Fatalf("written as %s", text)
	}
	if r, err := Decode(append(encoded, "later"...)); err != nil || !reflect.DeepEqual(r, sample9()) {
		t.Errorf("read as %+v, %v", r, err)
	}

	// An earlier release stops before it. To that one renewals are changes, and it keeps no remainder that it would misread.
	want := sample8()
	log := &want.Parts[0].Changes
	log.Keys = append(log.Keys, engine.Change{Fingerprint: 1, At: 990}, engine.Change{Fingerprint: 2, At: 991})
	if r, err := Decode(encoded[:len(encoded)-len(format9)/2]); err != nil || !reflect.DeepEqual(r, want) {
		t.Errorf("without it, read as %+v, %v", r, err)
	}
}

func TestRemainderRejectsWhatItsImportWould(t *testing.T) {
	purged := Filter{}.PurgedSince(0, engine.Changes{Purges: []engine.Purge{{Prefix: engine.Prefix{Text: "p:"}, At: 5}}})
	r := Remainder{Changed: []uint32{1}}.
		Without(Filter{Only: setOf([]uint32{1, 2, 3, 4}), Changed: setOf([]uint32{2})}).
		Without(Filter{Only: setOf([]uint32{1, 2, 4, 5})}).
		Without(Filter{OnlyIn: map[engine.DB]map[uint32]bool{1: nil}}).
		Without(purged)

	f := r.Filter()
	for fingerprint := range uint32(7) {
		if rejected := f.RejectsKey(0, []byte("key"), fingerprint); rejected != (fingerprint != 4) {
			t.Errorf("key %d is rejected: %v", fingerprint, rejected)
		}
	}
	if !f.RejectsKey(1, []byte("key"), 4) || !f.RejectsKey(0, []byte("p:1"), 4) {
		t.Error("a flush or a purge is forgotten")
	}

	nothing := Remainder{}.Without(Filter{Only: map[uint32]bool{}})
	if !nothing.Filter().Rejects(0, 1) {
		t.Error("an empty list lets everything pass")
	}
}

func TestJoinedKeySetsNeverNameTooFew(t *testing.T) {
	fill := func(from uint32, mayGrow bool) (s KeySet) {
		for i := range uint32(100) {
			s.Add((from+i)*2654435761, mayGrow)
		}
		return s
	}

	for _, lists := range [][2]bool{{true, true}, {true, false}, {false, true}, {false, false}} {
		s := fill(0, lists[0])
		s.AddAll(fill(100, lists[1]), true)
		s.Sort()

		for i := range uint32(200) {
			if !s.Has(i * 2654435761) {
				t.Fatalf("lists %v: key %d is missing", lists, i)
			}
		}
		if s.Coarse == (lists[0] && lists[1]) {
			t.Errorf("lists %v: coarse is %v", lists, s.Coarse)
		}
	}
}
