package reconcile

import (
	"slices"
	"testing"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

func setAt(fingerprint uint32, at int64) []engine.Change {
	return []engine.Change{{Fingerprint: fingerprint, At: at, Written: at, Blind: true}}
}

// meeting returns the rosters of a newcomer with so many nodes, and of its host, which has met it at 100.
func meeting(nodes uint64) (newcomer, host *Roster) {
	newcomer = founded(2, 20)
	newcomer.Cluster.Members = nodes
	host, _ = founded(1, 10).Meeting(newcomer, 100)
	return newcomer, host
}

// TestMergeWithANewcomer: each side has the keys 7 and 8.
func TestMergeWithANewcomer(t *testing.T) {
	withheld := func(b *Branch) { b.History = b.Resumed(9, 70, 90) }
	for _, tc := range []struct {
		name  string
		nodes uint64
		edit  func(ours, theirs *Branch)
		want  string // which keys stay, of ours and of theirs
	}{
		{"its flush", 1, func(_, o *Branch) { o.Changes.Flushed = 60 }, "78 78"},
		{"ours before the meeting", 1, func(b, _ *Branch) { b.Changes.Flushed = 60 }, "78 78"},
		{"ours after it", 1, func(b, _ *Branch) { b.Changes.Flushed = 110 }, "78 "},
		{"it sought the cluster", 1, func(_, o *Branch) { o.Changes.Keys = setAt(7, 60) }, "8 78"},
		{"it did not", 1, func(_, o *Branch) { o.Private, o.Changes = 70, engine.Changes{Keys: setAt(7, 60), Unlisted: 65} }, "78 78"},
		{"it did from a time on", 1, func(_, o *Branch) { o.Private, o.Changes.Keys = 70, append(setAt(7, 60), setAt(8, 80)...) }, "7 78"},
		{"one of its nodes vanished in the trial", 2, func(_, o *Branch) { o.Private, o.Gaps = 70, []Gap{{Holder: Term{5, 1}, At: 60}} }, "78 78"},
		{"our changes count, though we have restarted since", 5, func(b, _ *Branch) { b.Private, b.Changes.Keys = 70, setAt(7, 60) }, "78 8"},
		{"it holds more of a slot whose changes we have not listed", 1, func(b, o *Branch) { b.Changes.Unlisted, o.Entries = 60, 9 }, "78 "},
		{"and seems older, as our clock was set back", 1, func(b, o *Branch) { b.Changes.Unlisted, o.Born = 60, 5 }, "78 "},
		{"its file is not verified yet", 1, func(_, o *Branch) { withheld(o) }, "78 78"},
		{"and would wait for its other nodes", 2, func(_, o *Branch) { withheld(o) }, "78 "},
		{"or for a holder that we have lost", 1, func(b, o *Branch) {
			withheld(o)
			b.Gaps = []Gap{{Holder: Term{5, 1}, At: 30}}
		}, "78 "},
		{"its entries fade", 1, func(_, o *Branch) { o.Gaps = []Gap{{At: 100, Due: 90_000}} }, "78 "},
		{"it has served beside that file", 2, func(_, o *Branch) {
			withheld(o)
			o.Changes.Keys = setAt(8, 95)
		}, "7 8"},
	} {
		newcomer, host := meeting(tc.nodes)
		both := []Branch{{History: History{Born: 10}, Entries: 2}, {History: History{Born: 20}, Entries: 2}}
		tc.edit(&both[0], &both[1])
		ourGaps := both[0].Gaps
		both[0].Admit(host, host)
		both[1].Admit(newcomer, host)
		h, results := Merge(10000, both, nil)
		if got := kept(results[0]) + " " + kept(results[1]); got != tc.want || !slices.Equal(h.Gaps, ourGaps) || tc.nodes > 1 && h.Withheld(0) != 0 {
			t.Errorf("%s: %q stay, want %q; %+v", tc.name, got, tc.want, h)
		}
	}
}

// TestVoidedChangesStillReachTheNewcomersOwnFile: they spare a file of the host that comes as late.
func TestVoidedChangesStillReachTheNewcomersOwnFile(t *testing.T) {
	newcomer, host := meeting(2)
	for _, changes := range []engine.Changes{{Flushed: 60}, {Keys: setAt(7, 60)}} {
		first := []Branch{{History: History{Born: 50, Private: 70}, Changes: changes}}
		first[0].Admit(newcomer, host)
		h, _ := Merge(100, first, nil)
		for from, want := range map[*Roster]string{newcomer: "", host: "78"} {
			both := []Branch{{History: History{Born: 20, Restored: 200}, Entries: 2, Stored: true}, {History: h, Changes: first[0].Changes}}
			both[0].Admit(from, host)
			if _, results := Merge(200, both, nil); kept(results[0]) != want {
				t.Errorf("%+v: of a file of cluster %d, %q stay", changes, from.Cluster.ID, kept(results[0]))
			}
		}
	}
}
