package handoff

import (
	"testing"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/protocol/changes"
)

const servedWhole = reconcile.Served | reconcile.Live | reconcile.Whole

// fetching returns what a new owner makes of copies at one position. They are at node 1, node 2 and so on.
func fetching(marks ...reconcile.Marks) []Import {
	_, b, _ := giver()

	h := historyOf(peerOf(1), b.tick())
	meeting := b.meeting(changes.Writer{Process: b.self.Process(), Since: b.tick() + 10})
	var copies []reported
	for i, m := range marks {
		c := reconcile.Copy{History: h, Entries: 1, Marks: m}
		meeting.Copies = append(meeting.Copies, c)
		copies = append(copies, reported{Copy: c, from: Export{peerOf(i + 1), 1}})
	}

	return b.importsOf(copies, reconcile.Merge(&meeting).Judges)
}

func TestOnlyAMereFollowerOfAWholeCopyStandsBy(t *testing.T) {
	for _, tc := range []struct {
		name          string
		first, second reconcile.Marks
		standsBy      bool
	}{
		{"a follower, and its owner", reconcile.Informed, servedWhole, true},
		{"the owner was still importing", reconcile.Informed, servedWhole &^ reconcile.Whole, false},
		{"the follower has a loan", reconcile.Informed | reconcile.Lent, servedWhole, false},
	} {
		imports := fetching(tc.first, tc.second)
		if (len(imports) != 2-b2i(tc.standsBy)) || (len(imports[0].Backups) != b2i(tc.standsBy)) {
			t.Errorf("%s: the imports are %+v", tc.name, imports)
		}
		if imports[0].From.Peer != peerOf(2) {
			t.Errorf("%s: the first source is %v, want the owner", tc.name, imports[0].From.Peer)
		}
	}
}

// The position of such an owner has renewals that its entries lack.
func TestDeadlinesAreComparedAfterAnImportWasBrokenOff(t *testing.T) {
	for _, whole := range []bool{false, true} {
		imports := fetching(reconcile.Served|reconcile.Live|reconcile.Whole.If(whole), reconcile.Informed|reconcile.Lent)
		if imports[1].Renews == whole {
			t.Errorf("the owner had all entries: %v, and deadlines are compared: %v", whole, imports[1].Renews)
		}
	}
}
