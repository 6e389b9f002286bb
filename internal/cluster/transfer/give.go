package transfer

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// looksPerKey is how many entries can be passed over in the time that it takes to move one.
const looksPerKey = 16

// outgoing is how far RC.BATCH has come with an exported slot. One call at a time uses it.
type outgoing struct {
	lent   bool   // see export
	window uint64 // of the taker, for which the passes are
	passes engine.Passes
	passed int64 // entries

	selected atomic.Pointer[selection] // by RC.OVERLAP, which may come at any time
}

// packer makes the answers to one importer's RC.BATCH.
type packer struct {
	t       *Transfer
	visitor engine.Visitor
	entries []byte // of the present slot
	reply   []byte

	keys, bytes int // that the batch still has room for
	leastWorth  int // of a lent entry that the taker would store
	looks       int
	looked      int

	// Of the present slot:
	tx    *engine.Txn
	out   *outgoing
	begun bool // the batch has only the first part of a collection

	leftOut bool // some entries were beneath leastWorth
}

// servePacked answers RC.BATCH.
func (t *Transfer) servePacked(by handoff.Peer, args [][]byte, w *resp.Writer) error {
	n, err := numbersOf(args[1:])
	if err != nil {
		return err
	}
	slots := n[4:]
	if n[1] == 0 {
		return errors.New("RC.BATCH needs a number above 0")
	}

	var leastWorth uint64
	if last := len(slots) - 1; last%slotWords == 0 {
		leastWorth = min(slots[last], math.MaxUint8)
		slots = slots[:last]
	}
	if err := checkSlots(slots); err != nil {
		return err
	}

	by.Boot = n[0]
	t.meet(by, slots)

	t.once(by, n[1], w, func(g *importer) []byte {
		p := &g.packer
		p.t = t
		p.leastWorth = int(leastWorth)
		p.keys = int(min(n[2], maxBatchKeys))
		p.bytes = int(min(n[3], uint64(t.mostBytes())))
		return p.answer(by, slots)
	})

	return nil
}

func numbersOf(args [][]byte) ([]uint64, error) {
	n := make([]uint64, len(args))
	for i := range n {
		if err := handoff.ParseNumbers(args[i:], &n[i]); err != nil {
			return nil, err
		}
	}

	return n, nil
}

// slotWords is how many numbers RC.BATCH has for each slot: itself, its Ask and the taker's window.
const slotWords = 3

func checkSlots(slots []uint64) error {
	for words := range slices.Chunk(slots, slotWords) {
		if (len(words) < slotWords) || (words[0] >= handoff.MaxSlots) {
			return fmt.Errorf("slot %d is out of range, or lacks its Ask or window", words[0])
		}
	}
	return nil
}

// meet begins the record of a taker whose exports have all stood by, so that its batches are remembered.
func (t *Transfer) meet(by handoff.Peer, slots []uint64) {
	for words := range slices.Chunk(slots, slotWords) {
		if t.outgoingOf(uint16(words[0]), handoff.Export{Peer: by, Ask: words[1]}) != nil {
			return
		}
	}
}

// batchShare is the part of the memory, as a divisor, that a batch may take. Several buffers of its size stay
// on both sides, also when the node has become full.
const batchShare = 512

// mostBytes bounds a batch to or from this node.
func (t *Transfer) mostBytes() int {
	if t.eng.Full() {
		return fullBatchBytes
	}

	return int(min(max(t.eng.Ceiling()/batchShare, fullBatchBytes), batchBytes))
}

// answer makes a batch, which is valid until the next.
func (p *packer) answer(by handoff.Peer, asked []uint64) []byte {
	r := report{allowance: p.t.allowance(), made: p.t.eng.Now(), boot: p.t.o.Boot}
	began := time.Now()
	p.looks = max(p.keys, busyKeys) * looksPerKey
	p.looked = 0
	p.visitor.Visit = p.visit
	p.visitor.Full = p.full

	body := resp.Writer{Proto: 2, Buf: p.reply[:0]}
	slots := 0
	for ; slotWords*slots < len(asked) && !p.full(); slots++ {
		words := asked[slotWords*slots:]
		slot := uint16(words[0])
		left, tier := p.packSlot(slot, handoff.Export{Peer: by, Ask: words[1]}, words[2])
		p.writeSlot(&body, slot, left, tier)
	}

	r.looked = p.looked
	r.work = time.Since(began)
	head := resp.Writer{Proto: 2}
	head.Array(1 + slots)
	r.write(&head)
	body.Insert(0, head.Buf)

	p.reply = body.Buf
	if len(p.reply) > 2*batchBytes { // the room for one huge value is not kept
		p.reply = nil
		p.entries = nil
	}

	return body.Buf
}

func (p *packer) writeSlot(w *resp.Writer, slot uint16, left int64, tier engine.Tier) {
	if len(p.entries) > cap(w.Buf)-len(w.Buf) { // append's small steps would leave much garbage
		w.Buf = slices.Grow(w.Buf, max(len(p.entries), len(w.Buf)))
	}

	fields := slotFields
	if p.leftOut {
		fields++
	}

	w.Array(fields)
	w.Int(int64(slot))
	w.Int(left)
	w.Int(int64(tier))
	w.Bulk(p.entries)
	if p.leftOut {
		w.Int(1)
	}
}

func (p *packer) full() bool { return p.keys <= 0 || p.bytes <= 0 || p.looks <= 0 }

// packSlot fills p.entries from the present tier of a slot. It returns the keys that are left and their tier.
func (p *packer) packSlot(slot uint16, to handoff.Export, window uint64) (left int64, tier engine.Tier) {
	t := p.t
	p.entries = p.entries[:0]
	p.begun = false
	p.leftOut = false
	p.out = t.outgoingOf(slot, to)
	if p.out == nil {
		return -1, engine.TierCold
	}

	if p.out.selected.Load().isEmpty() {
		t.hotGiven(to.Peer, slot)
		return 0, engine.TierCold
	}

	// A taker that has merged the slot again has refused the batch that was under way.
	if p.out.window != window {
		p.out.window = window
		p.out.passes = engine.Passes{}
		p.out.passed = 0
	}

	keys := p.keys
	bytes := p.bytes
	exported := p.finishPass(slot, to)
	t.given(to.Peer, keys-p.keys, bytes-p.bytes)
	if !exported {
		return -1, engine.TierCold
	}

	passes := &p.out.passes
	if passes.Tier() > engine.TierHot {
		t.hotGiven(to.Peer, slot)
	}
	if passes.Tier() == engine.Tiers && !p.begun {
		return 0, engine.TierCold
	}

	return max(1, t.Keys(slot)-p.out.passed), min(passes.Tier(), engine.TierCold)
}

// finishPass goes on until the tier ends or the batch is full. It returns false if the export has ended.
func (p *packer) finishPass(slot uint16, to handoff.Export) bool {
	passes := &p.out.passes
	if (p.out.lent && p.leastWorth > engine.WorthOfOneRead) || p.out.selected.Load().isSparse() {
		passes.Merge()
	}

	for tier := passes.Tier(); tier < engine.Tiers && tier == passes.Tier() && !p.full(); {
		p.tx = p.t.eng.LockAny(slot)
		if !p.t.exported(slot, to) || p.tx.Serving() {
			p.tx.Unlock()
			return false
		}
		looked := p.tx.Advance(passes, &p.visitor)
		p.tx.Unlock()

		p.looks -= looked
		p.looked += looked
	}

	return true
}

// visit implements engine.Visitor.
func (p *packer) visit(name []byte, it engine.Item, heat engine.Heat) (remove bool) {
	p.out.passed++
	if !p.out.selected.Load().has(name) {
		return false
	}
	if p.out.lent && p.t.eng.Beneath(p.leastWorth, name, it, heat) {
		p.leftOut = true
		return false
	}

	e, alive := describe(p.tx, name, it, heat)
	if !alive {
		return false
	}

	p.entries = e.pack(p.entries)
	p.keys--
	p.bytes -= len(name) + len(e.value)
	p.begun = p.begun || e.more
	return false
}

// hotGiven notes that the hot keys of a slot have been sent.
func (t *Transfer) hotGiven(to handoff.Peer, slot uint16) {
	t.mu.Lock()
	defer t.mu.Unlock()

	if g := t.importers[to]; g != nil {
		g.hot.Remove(slot)
	}
}
