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
	acts := actsOf(nodes, sets, edits, renews, setsClass, purges, learns, opensLarger, trims, trimsUnclassed, reaches, forgets, awaits, shows, enforces)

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
		parts := []any{append([]Dot{}, h.position.last...), h.position.horizon, append([]Doubt{}, h.doubts...), len(h.logs), h.Origin}
		for _, last := range h.position.last {
			l := h.logs.of(last.Writer)
			parts = append(parts, append([]Record{}, l.records...), append([]sweep{}, l.sweeps...), l.end)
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

// savedSlots has the fields that the model never sets. Two of the slots share an origin.
func savedSlots() []Slot {
	owner, h := served()
	h.Origin = Origin{Born: 3, Writer: owner, Private: 4, Loss: Loss{Process: 1<<64 - 1, At: 5, Copied: true}}

	for cause := range Stop + 1 {
		d := Doubt{Cause: cause, Scope: "p:", Hides: cause == Stop, Of: 1<<63 + uint64(cause), Since: 6, Due: 600 * second}
		h.Suspect(Writer{Process: 9 + uint64(cause), Since: 3 * second}, 3*second, d)
	}
	h.Enforce(owner, 4*second, h.Doubts()[Standstill].At)
	h.Suspect(Writer{Process: 20, Since: 5 * second}, 5*second, Doubt{Cause: Standstill, Since: 4 * second})
	h.End(6 * second)

	different := h.Clone()
	different.Loss.Copied = false

	return []Slot{{1, h}, {2, different}, {3, h}}
}

func TestOriginsEndsAndTheCausesOfDoubtsArrive(t *testing.T) {
	sent := savedSlots()

	got, err := Parse(Append(nil, sent))
	if (err != nil) || (len(got) != len(sent)) {
		t.Fatalf("%d of %d slots arrive: %v", len(got), len(sent), err)
	}

	for i := range sent {
		if !isSame(got[i].History, sent[i].History) || !got[i].History.Equal(sent[i].History) {
			t.Errorf("slot %d arrives as %+v, want %+v", sent[i].Number, got[i].History, sent[i].History)
		}
	}
}

// A member without a copy awaits each new owner, and forgets none.
func TestAPositionOfAnyLengthArrives(t *testing.T) {
	h := &History{}
	for i := range 5000 {
		w := Writer{Process: 1, Since: Stamp(1 + i)}
		h.position.last = append(h.position.last, w.first())
	}

	if _, err := Parse(Append(nil, []Slot{{History: h}})); err != nil {
		t.Error(err)
	}
}

func TestAMessageThatIsCutOffOrGoesOnIsRefused(t *testing.T) {
	message := Append(nil, append(savedSlots(), drawnSlots(1)[1:]...))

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
	f.Add(Append(nil, savedSlots()))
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
		var copies []*History
		for _, slot := range list[:min(len(list), 4)] {
			copies = append(copies, slot.History)
			holder.JudgedBy(slot.History).Verdict(0, func(Scope) bool { return true })
			holder.Learn(slot.History.Since(holder.Position()))
		}
		if _, err := Parse(Append(nil, []Slot{{History: holder}})); err != nil {
			t.Fatalf("what a holder has learned cannot be sent on: %v", err)
		}

		// No format has room above its highest stamp.
		if holder.position.Newest() > maxStamp/2 {
			return
		}
		if _, err := Parse(Append(nil, []Slot{{History: servedFrom(copies)}})); err != nil {
			t.Fatalf("what an owner has made of it cannot be sent on: %v", err)
		}
	})
}

// servedFrom returns the History of an owner that has done a little of everything.
func servedFrom(copies []*History) *History {
	owner := Writer{Process: 1, Since: 1}
	h := Unite(owner, 1, copies...)
	opened := h.Position()

	h.Note(owner, 1, Record{Kind: Set})
	for _, d := range h.Doubts() {
		h.Enforce(owner, 1, d.At)
	}

	h.TrimUnclassed(opened, unclassed)
	h.Forget(owner, opened, 2)
	h.Trim(opened)

	return h
}
