package replica

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/keylog"
)

func randomBatch(r *rand.Rand) *Batch {
	b := new(Batch).reset(r.Int64())
	b.Stream = r.Uint64()
	b.Number = r.Uint64()
	b.Sum = r.Uint64()
	b.Position = keylog.Stamp(r.Int64())
	b.ShardMask = 1<<r.IntN(9) - 1

	const kinds = "RECDHPGBYQFJXA"
	for range r.IntN(20) {
		next := record{kind: kinds[r.IntN(len(kinds))], slot: uint16(r.IntN(handoff.MaxSlots)), ttl: r.Int64() >> r.IntN(64)}
		next.key = bytes.Repeat([]byte{byte(r.Int())}, r.IntN(200))
		next.value = bytes.Repeat([]byte("\r\n"), r.IntN(200))
		next.heat = engine.Heat(r.Int())
		next.why = why(r.IntN(3))
		next.typ = engine.Type(r.IntN(engine.MaxTypes))
		b.append(&next)
	}

	return b
}

func describe(b *Batch) string {
	text := fmt.Sprintln(b.Stream, b.Number, b.Sent, b.Sum, b.Position, b.ShardMask, b.Len())
	b.each(func(r record) { text += fmt.Sprintln(r) })

	return text
}

// arrives tells whether a receiver would carry a command out.
func arrives(b *Batch, args [][]byte) bool {
	_, err := b.parseCommand(nodeID(0), args)
	_, wellFormed := b.check()

	return err == nil && wellFormed
}

func TestBatchesSurviveTheWire(t *testing.T) {
	s := &streamTest{tb: t}
	r := rand.New(rand.NewPCG(1, 1))
	for range 300 {
		sent := randomBatch(r)
		args := s.args(sent)
		var got Batch
		if !arrives(&got, args) || describe(&got) != describe(sent) {
			t.Fatalf("%s became %s", describe(sent), describe(&got))
		}

		if _, err := new(Batch).parseCommand(nodeID(1), args); err == nil {
			t.Fatal("another node takes it")
		}
		args[1] = args[1][:len(args[1])-1]
		if arrives(new(Batch), args) {
			t.Fatal("it is taken although it was cut short")
		}
	}
}

func TestHugeValueIsDividedAmongArguments(t *testing.T) {
	sent := new(Batch).reset(1)
	value := bytes.Repeat([]byte("0123456"), maxPart/5)
	sent.add(recordPut, 5, 0, []byte("k"), value)

	var got Batch
	args := (&streamTest{tb: t}).args(sent)
	if !arrives(&got, args) || (len(args) != 3) || (len(args[1]) > maxPart) || !bytes.HasSuffix(got.buffer, value) {
		t.Errorf("it takes %d arguments, and %d records arrive; want 3, and the value", len(args), got.Len())
	}
}

// TestCopyBatch: a batch that makes no sense changes nothing.
func TestCopyBatch(t *testing.T) {
	for name, change := range map[string]func(b *Batch){
		"half a record":       func(b *Batch) { b.buffer = b.buffer[:b.start+2] },
		"unknown kind":        func(b *Batch) { b.buffer[b.start] = '?' },
		"too high a slot":     func(b *Batch) { b.add(recordEnd, handoff.MaxSlots, 0) },
		"negative TTL":        func(b *Batch) { b.add(recordPut, 5, -1, []byte("k"), []byte("v")) },
		"no value":            func(b *Batch) { b.buffer = b.buffer[:len(b.buffer)-1] },
		"one byte too many":   func(b *Batch) { b.buffer = append(b.buffer, 'x') },
		"a negative position": func(b *Batch) { b.Position = -1 },
		"no mask of shards":   func(b *Batch) { b.ShardMask = 5 },
		"too many shards":     func(b *Batch) { b.ShardMask = 2*handoff.MaxSlots - 1 },
	} {
		b := new(Batch).reset(1)
		b.add(recordBegin, 5, 0)
		b.add(recordPut, 5, 0, []byte("k"), []byte("v"))
		change(b)

		if arrives(new(Batch), (&streamTest{tb: t}).args(b)) {
			t.Errorf("a Batch with %s is taken", name)
		}
	}
}

func FuzzPackedBatch(f *testing.F) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 4 {
		f.Add((&streamTest{tb: f}).args(randomBatch(r))[1])
	}

	f.Fuzz(func(t *testing.T, data []byte) {
		var b Batch
		if !arrives(&b, [][]byte{nil, data}) {
			return
		}

		again := Batch{Stream: b.Stream, Number: b.Number, Sent: b.Sent, Sum: b.Sum, Position: b.Position, ShardMask: b.ShardMask}
		b.each(func(r record) {
			again.append(&r)
			parseProof(r.value)
			if r.kind == recordOutdated {
				keys := parseOutdated(&r)
				keys.Has(1)
			}
		})
		if describe(&again) != describe(&b) {
			t.Errorf("%s was written as %s", describe(&b), describe(&again))
		}
	})
}
