package dictcodec

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
)

func token(i int) []byte { return fmt.Appendf(nil, "%x", noise(uint8(i), 12+i/256*12)[i/256*12:]) }

func row(i int) []byte {
	return fmt.Appendf(nil, `{"id":%d,"customer_name":"customer %d","session_token":"%s","shipping_address":{"country":"NZ",`+
		`"postal_code":%d},"newsletter":false,"preferred_currency":"NZD"}`, i, i%97, token(i), i*31%9000)
}

func noise(seed uint8, size int) []byte {
	b := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(b)
	return b
}

func trainOn(t testing.TB, count int, value func(int) []byte) *Dictionary {
	t.Helper()
	var samples [][]byte
	for i := range count {
		samples = append(samples, value(i))
	}

	d, err := Train(samples)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// roundTrip returns the compressed size.
func roundTrip(t testing.TB, encoding, decoding *Dictionary, value []byte) int {
	t.Helper()
	packed := encoding.Encode([]byte("p"), value)[1:]
	got, err := decoding.Decode([]byte("v"), packed, len(value))
	if err != nil || string(got) != "v"+string(value) {
		t.Errorf("a value of %d bytes came back with %d: %v", len(value), len(got)-1, err)
	}
	return len(packed)
}

func TestValuesOfEverySizeAndKindComeBack(t *testing.T) {
	d := trainOn(t, 300, row)
	loaded, err := Load(d.Bytes())
	if err != nil {
		t.Fatal(err)
	}

	var rows []byte
	for i := 0; len(rows) < 3*pieceSize; i++ {
		rows = append(rows, row(i)...)
	}
	random := noise(1, len(rows))
	zeros := make([]byte, len(rows))

	var wg sync.WaitGroup
	for seed, text := range [][]byte{rows, random, zeros, slices.Concat(zeros[:pieceSize], random[:pieceSize], rows)} {
		wg.Go(func() {
			sizes := []int{0, 1, 2, 3, 255, 256, 1024, pieceSize - 1, pieceSize, pieceSize + 1, 2 * pieceSize, len(text)}
			r := rand.New(rand.NewPCG(1, uint64(seed)))
			for range 100 {
				sizes = append(sizes, r.IntN(1<<r.IntN(17)))
			}

			for _, size := range sizes {
				if n := roundTrip(t, d, loaded, text[:size]); n > size+3*(size/pieceSize) {
					t.Errorf("%d bytes have grown to %d", size, n)
				}
			}
			d.ReleaseEncoder()
		})
	}
	wg.Wait()
}

func TestTrainingCopesWithAnySamples(t *testing.T) {
	for name, c := range map[string]struct {
		value func(int) []byte
		gain  int
	}{
		"rows":      {row, 3},
		"identical": {func(int) []byte { return row(1) }, 10},
		"one byte":  {func(int) []byte { return make([]byte, 500) }, 10},
		"random":    {func(i int) []byte { return noise(uint8(i), 500) }, 1},
		"empty":     {func(int) []byte { return nil }, 1},
		"large":     {func(i int) []byte { return noise(uint8(i%4), 20000) }, 1},
	} {
		d := trainOn(t, 200, c.value)
		unseen := c.value(201)
		if n := roundTrip(t, d, d, unseen); n*c.gain > len(unseen) {
			t.Errorf("%s: %d bytes of %d are left, want a gain of %d", name, n, len(unseen), c.gain)
		}
	}

	if _, err := Train(nil); err == nil {
		t.Error("a dictionary was trained on nothing")
	}
}

func TestADictionaryKeepsNoTokenOfFewerThanEightValues(t *testing.T) {
	d := trainOn(t, 100*(minSharing-1), func(i int) []byte { return bytes.Repeat(row(i%100), 2) })
	if !bytes.Contains(d.Bytes(), []byte("session_token")) {
		t.Error("the field's name is missing")
	}

	for i := range 100 {
		for part := range slices.Chunk(token(i), gramSize) {
			if bytes.Contains(d.Bytes(), part) {
				t.Fatalf("the dictionary has %s of a token", part)
			}
		}
	}
}

func TestADamagedDictionaryIsRefused(t *testing.T) {
	stored := trainOn(t, 50, row).Bytes()
	for i := range stored {
		flipped := bytes.Clone(stored)
		flipped[i] ^= 1 << (i % 8)

		for _, damaged := range [][]byte{flipped, stored[:i]} {
			if _, err := Load(damaged); !errors.Is(err, ErrDamaged) {
				t.Fatalf("damage at byte %d: %v", i, err)
			}
		}
	}
}

func TestEncodeAndDecodeAllocateNothing(t *testing.T) {
	d := trainOn(t, 50, row)
	value := row(51)
	packed := d.Encode(nil, value)

	for _, slack := range []int{0, Slack} {
		out := make([]byte, 0, len(value)+slack)

		// Under the race detector a sync.Pool drops items at random, so the best run counts.
		least := 1.0
		for range 30 {
			least = min(least, testing.AllocsPerRun(1, func() {
				_, _ = d.Decode(out, d.Encode(packed[:0], value), len(value))
			}))
		}
		if least > 0 {
			t.Errorf("with %d spare bytes, every run allocates", slack)
		}
	}
}

func FuzzDecode(f *testing.F) {
	d := trainOn(f, 50, row)
	for _, value := range [][]byte{row(51), bytes.Repeat(row(52), 400)} {
		packed := d.Encode(nil, value)
		f.Add(packed, len(value))
		f.Add(packed, len(value)-1)
		f.Add(packed[:len(packed)/2], len(value))
	}

	f.Fuzz(func(t *testing.T, data []byte, size int) {
		size %= 4 * pieceSize
		if out, err := d.Decode(nil, data, size); (err == nil && len(out) != size) || (err != nil && len(out) > 0) {
			t.Errorf("%d bytes for a size of %d: %v", len(out), size, err)
		}
		roundTrip(t, d, d, data)
	})
}
