package reconcile

import (
	"encoding/hex"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

func sample() *Inventory {
	return &Inventory{Now: 1000, Started: 10, Lost: []Loss{{3, Term{4, 5}}}, Absent: map[topology.NodeID]int64{{1}: 2000},
		Parts: []Part{{Slot: 16383, Giving: true, Remainders: []Remainder{{Holder: Term{6, 7}, Changed: []uint32{8}}}, Branch: Branch{Entries: 2, Live: true,
			History: History{Born: 20, Terms: []Term{Final(9)}, Gaps: []Gap{{Holder: Term{1, 2}, At: 30, Due: 3000, Copied: true, Since: 25, Node: 11}}},
			Changes: engine.Changes{Unlisted: 40, Keys: []engine.Change{{Fingerprint: engine.Fingerprint([]byte("key")), At: 1000, Written: 50}}}}}}}
}

// format1 is sample as it stands in warm files, and as other releases send it.
const format1 = "e807bd0f01ff7f02010001a90f0109ffffffffffffffffff01010102950fa01f9f0f0b01810f0001e9c21bce0001ed0e010607010800000001030405010100000000000000000000000000000000000000d00f"

func TestFormat1(t *testing.T) {
	if got := hex.EncodeToString(sample().Encode()); got != format1 {
		t.Errorf("written as %s", got)
	}
	b, _ := hex.DecodeString(format1)
	if r, err := Decode(append(b, "later"...)); err != nil || !reflect.DeepEqual(r, sample()) {
		t.Errorf("read as %+v, %v", r, err)
	}
	for n := range b {
		if _, err := Decode(b[:n]); err == nil {
			t.Errorf("the first %d bytes are accepted", n)
		}
	}
}

// TestLocalize: the time that an answer took counts against the entries.
func TestLocalize(t *testing.T) {
	r := sample()
	r.Localize(5000, 5100)
	p := r.Parts[0]
	got := []int64{p.Born, p.Changes.Keys[0].Written, p.Gaps[0].Due, p.Gaps[0].At, p.Changes.Unlisted, p.Changes.Keys[0].At, p.Changes.Flushed}
	if !slices.Equal(got, []int64{4020, 4050, 7000, 4130, 4140, 5100, 0}) {
		t.Error(got)
	}
}

// stable checks that whatever can be read can be merged, written and read again.
func stable(t *testing.T, b []byte) {
	packedAlike(t, b)
	r, err := Decode(b)
	if err != nil {
		return
	}
	if again, err := Decode(r.Encode()); err != nil || !reflect.DeepEqual(r, again) {
		t.Fatalf("%+v became %+v, %v", r, again, err)
	}
	for _, p := range r.Parts {
		if h, _ := Merge(r.Now, []Branch{p.Branch, sample().Parts[0].Branch}, nil); len(h.Gaps) > maxGaps || len(h.Terms) > MaxTerms {
			t.Fatalf("%+v", h)
		}
	}
}

func TestDamagedInventories(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 20_000 {
		b := []*Inventory{sample(), sample8(), sample9(), sample10()}[r.IntN(4)].Encode()
		for range 1 + r.IntN(3) {
			b[r.IntN(len(b))] = byte(r.Uint32())
		}
		stable(t, b)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(sample().Encode())
	f.Add(sample2().Encode())
	f.Add(sample8().Encode())
	f.Add(sample9().Encode())
	f.Add(sample10().Encode())
	f.Fuzz(stable)
}
