package engine

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
)

// runCodec compresses runs of one byte, which is what the model's values are. Each of its dictionaries
// masks them differently, so a record that is decoded with the wrong one has a wrong value.
type runCodec struct{ trained byte }

type runDictionary byte

func (c *runCodec) Train([][]byte) (Dictionary, error) {
	c.trained++
	return runDictionary(c.trained), nil
}

func (*runCodec) Load(stored []byte) (Dictionary, error) { return runDictionary(stored[0]), nil }

func (d runDictionary) Bytes() []byte { return []byte{byte(d)} }
func (runDictionary) Memory() int     { return 0 }
func (runDictionary) ReleaseEncoder() {}

// Encode ends a run after so many bytes as depends on the byte. So some values shrink a lot, and some grow.
func (d runDictionary) Encode(dst, value []byte) []byte {
	for len(value) > 0 {
		n := 1
		for n < min(len(value), 1<<(value[0]%9)) && value[n] == value[0] {
			n++
		}
		dst = binary.AppendUvarint(append(dst, value[0]^byte(d)), uint64(n))
		value = value[n:]
	}
	return dst
}

func (d runDictionary) Decode(dst, packed []byte, size int) ([]byte, error) {
	for len(packed) > 0 {
		run, n := binary.Uvarint(packed[1:])
		if n <= 0 || run > uint64(size) {
			return nil, errors.New("a bad run")
		}
		for range run {
			dst = append(dst, packed[0]^byte(d))
		}
		packed = packed[1+n:]
	}
	return dst, nil
}

func (m *model) recordOf(slot uint16, name string) (*shard, loc, record) {
	db, key := dbkey.Split([]byte(name))
	s, _ := m.e.at(slot)
	l, r := s.find(slot, dbTag(db), m.e.hash.sum(key)^salt(db), key)
	return s, l, r
}

// followExpansions notes the far deadlines that were written anew when they had come near enough to be short.
func (m *model) followExpansions() {
	for slot, keys := range m.keys {
		for name, k := range keys {
			if k.form != formLong || m.formIn(slot, k.deadline) != formShort {
				continue
			}
			if _, l, r := m.recordOf(slot, name); l != 0 && r.form() == formShort {
				k.form = formShort
			}
		}
	}
}

// savedBy returns by how much compression has lowered the charge of a key.
func (m *model) savedBy(slot uint16, name string) int64 {
	s, l, r := m.recordOf(slot, name)
	if l == 0 {
		return 0
	}
	return s.plainChargeOf(r) - s.chargeOf(r)
}

// compressStep does one thing of which the model must notice nothing.
func (m *model) compressStep(r *rand.Rand) error {
	c := &m.e.compression.curator
	switch n := r.IntN(200); {
	case (n == 0 && r.IntN(3) == 0) || m.rules == nil:
		m.rules = &CompressRules{
			Names: []string{"a", fmt.Sprint(r.IntN(3))},
			Match: func(_ DB, key []byte) int { return min(int(key[len(key)-1]-'0'), 2) - 1 },
			Eager: m.rules == nil || r.IntN(4) > 0,
		}
		m.e.SetCompressRules(m.rules)
	case n == 1:
		m.e.emptySlot(m.slots[r.IntN(len(m.slots))], m.e.compression.dictionaries())
		m.followExpansions()
	case n < 16: // the model has too few keys for the trainer to keep up with its flushes
		of := group{m.rules.Names[r.IntN(2)], dbTag(modelDBs[r.IntN(len(modelDBs))])}
		m.e.install(&dictionary{group: of, codec: runDictionary(r.Uint32()), born: m.clock}, m.e.compression.epoch.Load())
	case n < 35:
		m.e.Compress()
		m.followExpansions()
	case c.rules != nil: // single holds, so that other operations meet segments that are half done
		s, _ := m.e.at(m.slots[r.IntN(len(m.slots))])
		c.compressors[0].step(s, m.rules, haste(n%3))
	}

	m.transient = true // what an expansion has evicted for may be compressed again
	return m.enforceLimit()
}

func opStringPart(m *model, t *tape) error {
	slot := t.slot(m)
	name := t.key(m, slot)
	k := m.live(slot, name)
	if k == nil || k.typ != TypeString || k.pages != nil {
		return nil
	}

	tx := m.e.LockAny(slot)
	defer tx.Unlock()

	var x String
	tx.FindString(&x, selected(tx, name), false)
	stat, _ := tx.Stat(selected(tx, name))
	want := k.value[:min(len(k.value), headOfValue)]
	if got := x.AppendTo(nil, 0, headOfValue); !bytes.Equal(got, want) || !bytes.Equal(stat.Head(), want) {
		return fmt.Errorf("%q begins with %q and %q, want %q", name, got, stat.Head(), want)
	}
	if x.Size != len(k.value) || stat.Size != x.Size || x.Charge() != m.chargeOf(name, k) {
		return fmt.Errorf("%q has %d and %d bytes and is charged %d, want %d bytes", name, x.Size, stat.Size, x.Charge(), len(k.value))
	}
	return nil
}

// compressedHistory is historyIn with the compressor between all operations. It returns how many
// compressed entries its comparisons have met.
func compressedHistory(file string, sh shape, r *rand.Rand, steps int) (met int64, err error) {
	m, err := newModelIn(file, sh, r.Uint64())
	if err != nil {
		return 0, err
	}
	defer func() { m.e.CloseWith(CloseOptions{Discard: true}) }()

	for i := range steps {
		tp := &tape{b: make([]byte, 40)}
		for j := range tp.b {
			tp.b[j] = byte(r.Uint32())
		}

		err = errors.Join(m.compressStep(r), m.step(tp), opStringPart(m, tp))
		if err == nil && file != "" && i%701 == 700 {
			err = m.restart(int64(r.IntN(60) - 20))
		}
		if err == nil && i%199 == 0 {
			err = m.compare()
			met += compressedEntries(m.e)
		}
		if err != nil {
			return met, fmt.Errorf("step %d: %w", i, err)
		}
	}

	return met, errors.Join(m.sweepAll(), m.compare())
}

func TestModelWithCompression(t *testing.T) {
	slowUnderRace(t)
	const each = 3500
	seed := modelSeed()

	met := int64(0)
	for i := range max(1, modelSteps(t)/each) {
		sh := shapes[i%(len(shapes)-1)] // with a shard per slot, each call of Compress would pass 16,384
		file := ""
		if i%5 == 1 {
			file = filepath.Join(t.TempDir(), "arena")
		}

		n, err := compressedHistory(file, sh, rand.New(rand.NewPCG(seed, uint64(i))), each)
		if err != nil {
			t.Fatalf("RINGCACHE_SEED=%d, history %d, %+v: %v", seed, i, sh, err)
		}
		met += n
	}

	t.Logf("the comparisons have met %d compressed entries", met)
	if met == 0 {
		t.Error("nothing was compressed")
	}
}
