package reconcile

import (
	"bytes"
	"reflect"
	"slices"
	"testing"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

// unpacked returns the plain form of an inventory.
func unpacked(r *Inventory) *Inventory {
	plain := *r
	plain.packed = nil
	for _, p := range r.All() {
		plain.Parts = append(plain.Parts, *p)
	}

	return &plain
}

// packedAlike checks that both decoders make the same of any bytes.
func packedAlike(t *testing.T, b []byte) {
	want, wantErr := Decode(b)
	got, err := DecodePacked(b)
	if (err == nil) != (wantErr == nil) {
		t.Fatalf("packed: %v; plain: %v", err, wantErr)
	}

	if err == nil && !reflect.DeepEqual(unpacked(got), want) {
		t.Fatalf("packed: %+v\nplain:  %+v", unpacked(got), want)
	}
}

func TestPackedInventoryIsWrittenAndReadLikeAPlainOne(t *testing.T) {
	for _, plain := range []*Inventory{sample(), sample2(), inventoryWithFlushes(), inventoryWithPurges(), sample6(), sample7(), sample8(), sample9()} {
		// Parts that are alike in format 1 must part ways when a later format tells them apart.
		for _, p := range slices.Clone(plain.Parts) {
			twin := p
			twin.Gaps = slices.Clone(p.Gaps)
			for i := range twin.Gaps {
				twin.Gaps[i].Withheld = !twin.Gaps[i].Withheld
				twin.Gaps[i].Successor++
			}
			twin.Handovers = slices.Clone(p.Handovers)
			for i := range twin.Handovers {
				twin.Handovers[i].Ask++
			}

			plain.Parts = append(plain.Parts, p, twin, p)
		}

		packed := *plain
		packed.Parts = nil
		for _, p := range plain.Parts {
			packed.Add(p)
		}

		if !bytes.Equal(packed.Encode(), plain.Encode()) {
			t.Errorf("the encodings of %+v differ", plain)
		}
		packedAlike(t, plain.Encode())
	}
}

func TestInventoryOfAllSlotsTookMegabytes(t *testing.T) {
	written := sample8()
	like := written.Parts[0]
	like.Changes = engine.Changes{Flushed: 5}
	like.Remainders = nil
	written.Parts = nil

	for slot := range uint16(engine.Slots) {
		p := like
		p.Slot = slot
		p.Entries = int64(slot % 7)
		p.Changes.Unlisted = int64(slot)
		p.Live = slot%3 == 0
		written.Add(p)
	}

	read, err := DecodePacked(written.Encode())
	if err != nil {
		t.Fatal(err)
	}

	for _, r := range []*Inventory{written, read} {
		shapes := map[*Part]bool{}
		for _, p := range r.packed.parts {
			shapes[p.shape] = true
		}

		if len(shapes) != 2 || r.Len() != engine.Slots {
			t.Errorf("%d parts have %d shapes, want 2", r.Len(), len(shapes))
		}
	}
}

// A field that packing forgets would give one slot the value of another.
func TestPackingKeepsEveryFieldOfAPart(t *testing.T) {
	var visit func(path string, field reflect.Value, p *Part)
	visit = func(path string, field reflect.Value, p *Part) {
		switch {
		case field.Type() == reflect.TypeFor[History](): // Equal has its own test
			p.Born = 1
		case field.Kind() == reflect.Struct:
			for i := range field.NumField() {
				visit(path+"."+field.Type().Field(i).Name, field.Field(i), p)
			}
			return
		case field.Kind() == reflect.Pointer:
			field.Set(reflect.New(field.Type().Elem()))
		case field.Kind() == reflect.Slice:
			field.Set(reflect.MakeSlice(field.Type(), 1, 1))
		case field.Kind() == reflect.Bool:
			field.SetBool(true)
		default:
			field.Set(reflect.ValueOf(1).Convert(field.Type()))
		}

		var r Inventory
		want := []Part{{}, *p, {}}
		for _, part := range want {
			r.Add(part)
		}
		if !reflect.DeepEqual(unpacked(&r).Parts, want) {
			t.Errorf("a difference in %s is lost", path)
		}

		*p = Part{}
	}

	p := new(Part)
	visit("Part", reflect.ValueOf(p).Elem(), p)
}
