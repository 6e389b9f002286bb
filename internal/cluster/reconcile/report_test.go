package reconcile

import (
	"bytes"
	"errors"
	"reflect"
	"slices"
	"testing"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/changes"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

func sampleReport() *Report {
	stop := Stop{Process: 1<<64 - 1, Members: []uint64{2}, SeenEnded: []uint64{3}, Together: true, Back: 900, Carrier: 4}
	cluster := Cluster{ID: 1, Founded: 990, Dated: 2, Members: 3, Newcomers: []Newcomer{{4, 995}}, Private: true}

	return &Report{
		Now: 1000, Stamp: merged, Started: 10, Partial: true,
		Roster: &Roster{Ended: []uint64{4}, Open: []Stop{stop}, ClusterNodes: []uint64{5}, Cluster: cluster},
		Absent: []Absence{{topology.NodeID{1}, 2000}},
		Lost:   []Loss{{changes.Writer{Process: 4, Since: 5}, []ring.Range{{First: 3, Last: 9}}}},
		Purges: []Purge{{[]byte("\x00\xff no text"), 7}},
		Copies: []Copy{
			{History: first(), Slot: 0, Marks: Informed},
			{History: first(), Slot: 1, Entries: 1 << 40, Marks: Served | Lent},
			{History: noting(after(2), 20*second, 'a', changes.Set), Slot: 2, Entries: 1},
			{History: doubting(changes.Doubt{Cause: changes.Stop, Hides: true, Of: 1, Due: merged}), Slot: ring.Slots - 1},
		},
	}
}

func TestAReportArrivesAsItWasSent(t *testing.T) {
	sent := sampleReport()
	got, err := Decode(sent.Encode())
	if err != nil {
		t.Fatal(err)
	}

	isSame := func(a, b Copy) bool {
		return (a.Slot == b.Slot) && (a.Entries == b.Entries) && (a.Marks == b.Marks) && a.History.Equal(b.History)
	}
	if !slices.EqualFunc(got.Copies, sent.Copies, isSame) {
		t.Fatalf("the copies arrive as %+v, want %+v", got.Copies, sent.Copies)
	}
	if got.Copies[0].History != got.Copies[1].History {
		t.Error("equal histories are not shared")
	}

	got.Copies = sent.Copies
	if !reflect.DeepEqual(got, sent) {
		t.Errorf("it arrives as %+v, want %+v", got, sent)
	}
}

func TestAReportThatIsCutOffIsRefused(t *testing.T) {
	encoded := sampleReport().Encode()

	for size := range encoded {
		if _, err := Decode(encoded[:size]); !errors.Is(err, errs.ErrProtocol) {
			t.Fatalf("the first %d of %d bytes give the error %v", size, len(encoded), err)
		}
	}
}

func TestLocalizeMovesTimesButNoStamps(t *testing.T) {
	r := sampleReport()
	shared := r.Roster
	r.Localize(5000, 5100)

	cluster := r.Roster.Cluster
	got := []int64{r.Now, r.Started, r.Absent[0].Until, r.Roster.Open[0].Back, r.Roster.Last.Back, cluster.Founded, cluster.Dated, cluster.Newcomers[0].Met}
	if want := []int64{5100, 4110, 6000, 5000, 0, 5090, 2, 5095}; !slices.Equal(got, want) || (r.Stamp != merged) {
		t.Errorf("the times are %v, want %v; the stamp is %d", got, want, r.Stamp)
	}
	if !reflect.DeepEqual(shared, sampleReport().Roster) {
		t.Errorf("the sender's roster has become %+v", shared)
	}
}

// Whatever can be read can be written again, and merged.
func FuzzDecode(f *testing.F) {
	f.Add(sampleReport().Encode())
	f.Add(new(Report).Encode())

	f.Fuzz(func(t *testing.T, encoded []byte) {
		r, err := Decode(encoded)
		if err != nil {
			return
		}

		again := r.Encode()
		if decoded, err := Decode(again); (err != nil) || !bytes.Equal(decoded.Encode(), again) {
			t.Fatalf("a report does not survive a second trip: %v", err)
		}

		r.Localize(1, 2)
		copies := r.Copies[:min(len(r.Copies), 4)]
		var newest Stamp
		for _, c := range copies {
			newest = max(newest, c.History.Position().Newest())
		}
		FadeOf(opened(9, newest+1, copies...), newest)
	})
}
