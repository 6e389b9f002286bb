package replica

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

func randomBatch(r *rand.Rand, steady bool) *Batch {
	b := new(Batch).reset(r.Int64())
	b.Stream = r.Uint64()
	b.Number = r.Uint64()
	b.Sum = r.Uint64()
	b.steady = steady
	b.usage = true

	const kinds = "RECSDHPGXFJMA"
	for range r.IntN(20) {
		next := record{kind: kinds[r.IntN(len(kinds))], slot: uint16(r.IntN(handoff.MaxSlots)), ttl: r.Int64() >> r.IntN(64)}
		next.key = bytes.Repeat([]byte{byte(r.Int())}, r.IntN(200))
		next.value = bytes.Repeat([]byte("\r\n"), r.IntN(200))
		next.heat = engine.Heat(r.Int())
		next.why = why(r.IntN(3))
		if next.kind != recordSet {
			next.typ = engine.Type(r.IntN(engine.MaxTypes))
		}
		b.append(&next)
	}

	return b
}

func describe(b *Batch) string {
	text := fmt.Sprintln(b.Stream, b.Number, b.Sent, b.Sum, b.Len())
	b.each(func(r record) { text += fmt.Sprintln(r) })

	return text
}

// arrives tells whether a receiver would carry a command out.
func arrives(b *Batch, args [][]byte) bool {
	_, err := b.parseCommand(nodeID(0), args)
	_, wellFormed := b.check()

	return err == nil && wellFormed
}

func TestBatchesSurviveBothCommands(t *testing.T) {
	s := &streamTest{tb: t}
	r := rand.New(rand.NewPCG(1, 1))
	for i := range 300 {
		sent := randomBatch(r, i%2 == 0)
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

// TestCopyBatch: a batch that makes no sense changes nothing.
func TestCopyBatch(t *testing.T) {
	const heads = commandFields - 1
	for name, change := range map[string]func(args *[][]byte){
		"half a record":   func(a *[][]byte) { (*a)[heads] = (*a)[heads][1:] },
		"unknown kind":    func(a *[][]byte) { (*a)[heads][headBytes] = '?' },
		"too high a slot": func(a *[][]byte) { (*a)[heads][headBytes+1] = 0xff },
		"negative TTL":    func(a *[][]byte) { (*a)[heads][headBytes+3] = 0xff },
		"no value":        func(a *[][]byte) { *a = (*a)[:len(*a)-1] },
		"one too many":    func(a *[][]byte) { *a = append(*a, []byte("x")) },
	} {
		b := &Batch{}
		b.add(recordReset, 5, 0)
		b.add(recordSet, 5, 0, []byte("k"), []byte("v"))

		args := (&streamTest{tb: t}).args(b)
		change(&args)
		if arrives(new(Batch), args) {
			t.Errorf("a Batch with %s is taken", name)
		}
	}
}

func FuzzPackedBatch(f *testing.F) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 4 {
		f.Add((&streamTest{tb: f}).args(randomBatch(r, true))[1])
	}

	f.Fuzz(func(t *testing.T, data []byte) {
		var b Batch
		if !arrives(&b, [][]byte{nil, data}) {
			return
		}

		again := Batch{Stream: b.Stream, Number: b.Number, Sent: b.Sent, Sum: b.Sum}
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
