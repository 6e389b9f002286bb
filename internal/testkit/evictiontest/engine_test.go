package evictiontest

import (
	"flag"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/exec"
)

var policy = flag.String("policy", engine.DefaultPolicy, "ring-cache's policy of eviction")

func TestEvictionKeepsUpWithExactLRUAndLFU(t *testing.T) {
	loads := 8
	if os.Getenv("RINGCACHE_LONG") == "1" {
		loads = 120
	} else if testing.Short() {
		loads = 1
	}

	var all []outcome
	for _, seed := range seeds(t, loads) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			l := draw(seed, 1, siteOf(seed))
			t.Logf("%v\n%d requests in %v, %d shards", l, len(l.requests), l.length, l.shards)

			n := newNode(t, l, seed)
			lost, capacity := n.play(l)
			t.Logf("entries take %d%% of the full memory", 100*capacity/l.memory)

			// The others get only what the engine holds, which would excuse one that evicts too much.
			if capacity < l.memory*3/4 {
				t.Error("the entries take less than three quarters of the memory")
			}

			o := outcome{seed: seed, ours: lost}
			o.lru = exactLRU.play(l, capacity, n.charges)
			o.lfu = exactLFU.play(l, capacity, n.charges)
			all = append(all, o)

			if faults := o.faults(); faults != nil {
				t.Errorf("too many lost: %v; repeat it with -seeds %d", faults, seed)
			}
		})
	}
	t.Logf("\n%s", table(all))
}

// node is the storage of a node, without goroutines and on an injected clock.
type node struct {
	t       *testing.T
	eng     *engine.Engine
	now     int64
	charges []int64 // by the ID of a key

	words []string
	args  [16][]byte
	value [maxValue]byte
	call  exec.Call
	reply resp.Writer
}

func newNode(t *testing.T, l *load, seed int) *node {
	n := &node{t: t, now: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli(), charges: make([]int64, l.keys)}
	n.reply.Proto = 2

	eng, err := engine.New(engine.Options{
		MaxBytes: l.memory, Shards: l.shards, Policy: *policy, Seed: uint64(seed) + 1,
		NoBackground: true, Now: func() int64 { return n.now },
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = eng.Close() })

	for slot := range uint16(engine.Slots) {
		eng.SetServing(slot, true)
	}
	n.eng = eng
	return n
}

// play returns the losses, and the mean bytes of the entries while the engine was full.
func (n *node) play(l *load) (lost tally, capacity int64) {
	const sweepEvery = 2000 // requests
	var held, samples int64
	start := n.now

	for i, r := range l.requests {
		n.now = start + l.length.Milliseconds()*int64(i)/int64(len(l.requests))
		found := r.ask != nil && n.do(r, r.ask[0])
		for _, words := range l.answered(i, found, &lost) {
			n.do(r, words)
		}

		if !found && r.ifMissing != nil && n.charges[r.id] == 0 {
			n.charges[r.id] = n.lastCharge()
		}

		if i%sweepEvery == 0 {
			n.eng.Sweep()
			if stats := n.eng.Stats(); i >= l.warmUp && stats.Evicted > 0 {
				held += stats.Bytes
				samples++
			}
		}
	}

	if expired := n.eng.Stats().Expired; expired > 0 || samples == 0 {
		n.t.Fatalf("a load must fill the memory and let no key expire: full in %d samples, %d expired", samples, expired)
	}
	return lost, held / samples
}

// lastCharge returns the bytes of the key that the last command has stored.
func (n *node) lastCharge() int64 {
	tx := n.eng.LockAny(n.call.Slot)
	defer tx.Unlock()

	it, _, found := tx.OpenToWrite(n.args[1])
	if !found {
		n.t.Fatalf("%s is gone as soon as it was stored", n.args[1])
	}
	return it.Bytes
}

// do runs one command, and reports whether it found the key.
func (n *node) do(r request, words []string) bool {
	n.words = r.spell(n.words[:0], words, n.now)
	args := n.args[:len(words)]
	for i, word := range n.words {
		args[i] = append(args[i][:0], word...)
	}

	cmd := command.Lookup(args[0])
	slot, _ := exec.SlotOf(cmd, args)
	n.reply.Buf = n.reply.Buf[:0]
	if cmd.ID == command.Get { // a node reads without a Txn
		_, _, err := n.eng.Get(slot, args[1], n.value[:0])
		return err == nil
	}

	tx, err := n.eng.Lock(slot)
	if err != nil {
		n.t.Fatal(err)
	}
	n.call = exec.Call{Cmd: cmd, Args: args, Slot: slot, Tx: tx, W: &n.reply, Eng: n.eng}
	exec.Run(&n.call)
	tx.Unlock()

	if n.reply.Buf[0] == '-' {
		n.t.Fatalf("%v of %s: %s", words, r.key, n.reply.Buf)
	}
	return saysFound(n.reply.Buf)
}
