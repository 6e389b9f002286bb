package inventory

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/changes"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// written returns inventories by their names. The encoder that wrote them is gone, so they must never change.
//
// Each of format1 to format10 has one slot, and the appendix that it is named for; all has every one but the retired format 5.
// leftover and taker are the files at the two ends of a handover.
func written(tb testing.TB) map[string][]byte {
	tb.Helper()

	text, err := os.ReadFile("testdata/inventories.txt")
	if err != nil {
		tb.Fatal(err)
	}

	all := map[string][]byte{}
	for line := range strings.Lines(string(text)) {
		name, digits, _ := strings.Cut(strings.TrimSpace(line), " ")
		if all[name], err = hex.DecodeString(digits); err != nil {
			tb.Fatal(err)
		}
	}

	return all
}

func read(t *testing.T, name string, lateBy int64) *reconcile.Report {
	t.Helper()

	r, err := Read(written(t)[name], lateBy)
	if err != nil {
		t.Fatalf("reading %s: %v", name, err)
	}
	if _, err := reconcile.Decode(r.Encode()); err != nil {
		t.Fatalf("%s cannot be sent on: %v", name, err)
	}

	return r
}

func TestEachFormatYieldsItsSlotAndRoster(t *testing.T) {
	for format := 1; format <= 10; format++ {
		r := read(t, fmt.Sprint("format", format), 0)

		absent := []reconcile.Absence{{ID: topology.NodeID{1}, Until: 2000}}
		if (r.Now != 1000) || (r.Stamp != stampOf(1000)) || (r.Started != 10) || !slices.Equal(r.Absent, absent) {
			t.Errorf("format %d is read as %+v", format, r)
		}

		marks := reconcile.Served | (reconcile.Passed | reconcile.Lent).If(format >= 2)
		if c := r.Copies[0]; (len(r.Copies) != 1) || (c.Slot != 16383) || (c.Entries != 2) || (c.Marks != marks) || (c.History.Writer.Process != 9) {
			t.Errorf("format %d has the copies %+v", format, r.Copies)
		}
		if want := rosterOf(format); !reflect.DeepEqual(r.Roster, want) {
			t.Errorf("format %d has the roster %+v, want %+v", format, r.Roster, want)
		}
	}
}

func rosterOf(format int) *reconcile.Roster {
	if format == 1 {
		return nil
	}

	stop := reconcile.Stop{Process: 1, Members: []uint64{2}, SeenEnded: []uint64{3}, Together: true, Back: 900}
	r := &reconcile.Roster{Ended: []uint64{4}, Open: []reconcile.Stop{stop}, ClusterNodes: []uint64{5}, Last: stop}
	if format >= 5 {
		r.Open[0].Carrier = 4
	}
	if format >= 7 {
		r.Cluster = reconcile.Cluster{ID: 1, Founded: 990, Dated: 2, Members: 3, Newcomers: []reconcile.Newcomer{{ID: 4, Met: 995}},
			Private: true, Proven: true, Ageless: format >= 8}
	}

	return r
}

// later is a wall clock of our days, in ms.
const later = 1_700_000_000_000

// readLater moves a sample from 1970, when stamps were below the names of terms. All its times count from its first number.
func readLater(t *testing.T, name string) *reconcile.Report {
	t.Helper()

	encoded := written(t)[name]
	now, size := binary.Uvarint(encoded)
	r, err := Read(append(binary.AppendUvarint(nil, now+later), encoded[size:]...), 0)
	if err != nil {
		t.Fatalf("reading %s: %v", name, err)
	}

	return r
}

func TestFlushesPurgesAndRenewalsKeepTheirMeaning(t *testing.T) {
	flushed := engine.Prefix{DB: 2}.Scope()
	purged := engine.Prefix{DB: 1, Text: "p:"}.Scope()

	for name, want := range map[string]struct {
		flushed, purged int64
		renewals        int
	}{"format2": {}, "format3": {400, 0, 0}, "format4": {0, 500, 0}, "format9": {0, 0, 2}, "format10": {0, 0, 2}, "all": {400, 500, 2}} {
		h := readLater(t, name).Copies[0].History
		for scope, at := range map[changes.Scope]int64{flushed: want.flushed, purged: want.purged, changes.Everything: 0} {
			if got := h.LastRemoval(scope); ((got == 0) != (at == 0)) || ((at != 0) && (got != stampOf(later+at))) {
				t.Errorf("%s: the scope %q was removed at %d, want that at %d ms", name, scope, got, at)
			}
		}

		kinds := map[changes.Kind]int{}
		for r := range h.Records(0) {
			kinds[r.Kind]++
		}
		if (kinds[changes.Renewed] != want.renewals) || (kinds[changes.Changed] != 1) {
			t.Errorf("%s: the records by kind are %v, want one change and %d renewals", name, kinds, want.renewals)
		}
	}
}

func TestWhatWasInDoubtIsWithheld(t *testing.T) {
	h := read(t, "format2", 0).Copies[0].History

	var causes []changes.Cause
	for _, d := range h.Doubts() {
		causes = append(causes, d.Cause)
	}
	if !slices.Equal(causes, []changes.Cause{changes.Stop, changes.Vanished}) || (reconcile.FadeOf(h, stampOf(1000)).Withheld == 0) {
		t.Errorf("the doubts are %+v, want an unverified stop that withholds, and a vanished holder", h.Doubts())
	}
}

// One node has set key 0 in five slots, lent them to another, and stopped. The other has stopped 40 seconds later.
func TestALeftoverAndItsTakerJudgeEachOtherRightly(t *testing.T) {
	for _, lateBy := range []int64{0, 1000} {
		leftover := read(t, "leftover", lateBy)
		taker := read(t, "taker", lateBy)

		for slot, tc := range []struct {
			name                  string
			leftStays, takenStays bool // the latter says that the taker loses nothing
		}{
			{"the taker has changed nothing", true, true},
			{"it has set the key 10 ms after the handover", false, true},
			{"it has deleted the key then", false, true},
			{"the giver's write was not listed", true, true},
			{"the taker has set the key after the giver's stop", false, true},
		} {
			copies := []reconcile.Copy{leftover.Copies[slot], taker.Copies[slot]}
			for i := range copies {
				copies[i].Marks |= reconcile.Stored
			}

			got := reconcile.Merge(&reconcile.Meeting{Writer: changes.Writer{Process: 1, Since: stampOf(taker.Now + 2*slack)}, Copies: copies})
			if (spares(got.Judges[0]) != tc.leftStays) || (spares(got.Judges[1]) != tc.takenStays) || (len(got.History.Doubts()) > 0) {
				t.Errorf("%s, late by %d: the leftover stays: %v, the taker's entry: %v, with the doubts %+v",
					tc.name, lateBy, spares(got.Judges[0]), spares(got.Judges[1]), got.History.Doubts())
			}
		}
	}
}

func spares(judge *changes.Judge) bool {
	return (judge != nil) && !judge.Verdict(0, func(changes.Scope) bool { return true }).Outdated
}

func TestAFileWithoutAnInventoryOutdatesOnlyOlderCopies(t *testing.T) {
	const stopped = later
	file := Unknown(1, stopped)

	for born, want := range map[int64]bool{stopped - 1: false, stopped + 1: true} {
		other := &changes.History{Origin: changes.Origin{Born: stampOf(born)}}
		if got := spares(other.JudgedBy(file)); got != want {
			t.Errorf("a copy from %d ms after the stop stays: %v", born-stopped, got)
		}
	}
}

func TestAnInventoryThatIsCutOffIsRefused(t *testing.T) {
	encoded := written(t)["format1"]

	for size := range encoded {
		if _, err := Read(encoded[:size], 0); !errors.Is(err, errs.ErrProtocol) {
			t.Fatalf("the first %d of %d bytes give the error %v", size, len(encoded), err)
		}
	}
}

// Whatever can be read names slots that exist, and can be judged.
func FuzzRead(f *testing.F) {
	for _, encoded := range written(f) {
		f.Add(encoded)
	}

	f.Fuzz(func(t *testing.T, encoded []byte) {
		r, err := Read(encoded, 0)
		if err != nil {
			return
		}

		for _, c := range r.Copies {
			if c.Slot >= ring.Slots {
				t.Fatalf("there is a copy of slot %d", c.Slot)
			}
			spares(c.History.JudgedBy(r.Copies[0].History))
		}
		r.Encode()
	})
}

// settledAt is when the holder of a settled gap has vanished, in ms.
const settledAt = later + 1000_000

// withSettledGap returns the copy of a file that was written a minute after that, with no entry in doubt.
func withSettledGap(born int64) reconcile.Copy {
	p := part{born: born, terms: []term{{9, 1}}, gaps: []gap{{holder: term{7, 1}, at: settledAt}}}

	return fileOf(&p, settledAt+60_000)
}

func fileOf(p *part, now int64) reconcile.Copy {
	return reconcile.Copy{History: p.history(now, 0), Entries: 2, Marks: reconcile.Served | reconcile.Stored}
}

// mergeFiles also returns what the doubts do to the entries.
func mergeFiles(copies ...reconcile.Copy) (reconcile.Outcome, reconcile.Fade) {
	now := stampOf(settledAt + 10*slack)
	got := reconcile.Merge(&reconcile.Meeting{
		Writer:  changes.Writer{Process: 2, Since: now},
		Copies:  copies,
		Runs:    func(uint64) bool { return false },
		Cleared: func(changes.Doubt) bool { return false },
	})

	return got, reconcile.FadeOf(got.History, now)
}

func TestAPartWithASettledGapServesAllItsEntries(t *testing.T) {
	for name, born := range map[string]int64{"born before the gap": 1, "born with the gap": settledAt} {
		got, fade := mergeFiles(withSettledGap(born))

		if !spares(got.Judges[0]) {
			t.Errorf("%s: the entries go", name)
		}
		if fade != (reconcile.Fade{}) {
			t.Errorf("%s: the entries are in doubt: %+v", name, fade)
		}
	}
}

func TestASettledGapKeepsAnOlderFileInDoubt(t *testing.T) {
	older := fileOf(&part{born: later, terms: []term{{1, 1}}}, settledAt-2*slack)

	got, fade := mergeFiles(withSettledGap(settledAt), older)

	if !spares(got.Judges[0]) || !spares(got.Judges[1]) {
		t.Errorf("the newer entries stay: %v, and the older: %v; want both", spares(got.Judges[0]), spares(got.Judges[1]))
	}
	if want := stampOf(settledAt); fade.Withheld != want {
		t.Errorf("the entries from before %d are withheld, want those from before the gap at %d", fade.Withheld, want)
	}
}
