package changes

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
)

// drawnSlots returns the histories that a random walk of the model leaves.
func drawnSlots(seed uint64) (list []Slot) {
	const nodes = 4

	random := rand.New(rand.NewPCG(seed, 0))
	acts := actsOf(nodes, sets, edits, renews, setsClass, purges, learns, opensLarger, trims, trimsUnclassed, reaches, forgets, awaits)

	w := newWorld(nodes, unbroken)
	for range 60 {
		acts[random.IntN(len(acts))].do(w)
	}

	for i, n := range w.nodes {
		list = append(list, Slot{uint16(i * (slots - 1) / (nodes - 1)), n.history})
	}

	return list
}

// isSame compares histories, for which an empty list is the same as none.
func isSame(a, b *History) bool {
	normal := func(h *History) []any {
		parts := []any{append([]Dot{}, h.position.last...), h.position.horizon, append([]Doubt{}, h.doubts...), len(h.logs)}
		for _, last := range h.position.last {
			parts = append(parts, append([]Record{}, h.logs[last.Writer].records...), append([]sweep{}, h.logs[last.Writer].sweeps...))
		}

		return parts
	}

	return reflect.DeepEqual(normal(a), normal(b))
}

func TestHistoriesArriveAsTheyWereSent(t *testing.T) {
	for seed := range uint64(300) {
		sent := drawnSlots(seed)

		got, err := Parse(Append(nil, sent))
		if (err != nil) || (len(got) != len(sent)) {
			t.Fatalf("seed %d: %d of %d slots arrive: %v", seed, len(got), len(sent), err)
		}

		for i := range sent {
			if (got[i].Number != sent[i].Number) || !isSame(got[i].History, sent[i].History) {
				t.Fatalf("seed %d: slot %d arrives as %+v, want %+v", seed, sent[i].Number, got[i].History, sent[i].History)
			}
		}
	}
}

func TestSlotsWithTheSameOwnersShareTheirPosition(t *testing.T) {
	h := &History{}
	for i := range Stamp(KeptWriters) {
		_, h = takenOver(h, uint64(i), (1_800_000_000+i)*second)
	}

	var list []Slot
	for number := range uint16(slots) {
		list = append(list, Slot{number, h})
	}

	if size := len(Append(nil, list)); size > 4*slots+20*KeptWriters {
		t.Errorf("all slots take %d bytes, want four each and one position", size)
	}
}

func TestAMessageThatIsCutOffOrGoesOnIsRefused(t *testing.T) {
	message := Append(nil, drawnSlots(1))

	for size := range message {
		if _, err := Parse(message[:size]); !errors.Is(err, ErrMalformed) {
			t.Fatalf("the first %d of %d bytes give the error %v", size, len(message), err)
		}
	}
	if _, err := Parse(append(message, 0)); !errors.Is(err, ErrMalformed) {
		t.Errorf("a further byte gives the error %v", err)
	}
}

func TestAnErrorSaysWhatIsWrongAndWhere(t *testing.T) {
	const want = "at byte 0 of 1, the version is 2, and must be from 1 to 1"

	if _, err := Parse([]byte{2}); (err == nil) || !strings.Contains(err.Error(), want) {
		t.Errorf("the error is %v, want %q", err, want)
	}
}

// Whatever parses can be used, and gives a History that can be sent on.
func FuzzParse(f *testing.F) {
	for seed := range uint64(8) {
		f.Add(Append(nil, drawnSlots(seed)))
	}

	f.Fuzz(func(t *testing.T, message []byte) {
		list, err := Parse(message)
		if err != nil {
			return
		}

		again := Append(nil, list)
		if parsed, err := Parse(again); (err != nil) || !bytes.Equal(Append(nil, parsed), again) {
			t.Fatalf("a message does not survive a second trip: %v", err)
		}

		holder := &History{}
		for _, slot := range list[:min(len(list), 4)] {
			holder.JudgedBy(slot.History).Verdict(0, func(Scope) bool { return true })
			holder.Learn(slot.History.Since(holder.Position()))
		}
		if _, err := Parse(Append(nil, []Slot{{History: holder}})); err != nil {
			t.Fatalf("what a holder has learned cannot be sent on: %v", err)
		}
	})
}

func BenchmarkJudge(b *testing.B) {
	const records = 100_000

	owner, h := served()
	behind := h.Clone()

	batch := make([]Record, records)
	for i := range batch {
		batch[i] = Record{Key: rand.Uint64(), Kind: Set}
	}
	h.Note(owner, 10*second, batch...)

	for b.Loop() {
		judge := behind.JudgedBy(h)
		for key := range judge.Keys() {
			judge.Verdict(key, nil)
		}
	}

	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*records), "ns/record")
}
