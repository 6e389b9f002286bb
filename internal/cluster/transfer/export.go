package transfer

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// The previous owner's side. <boot> is the importer's, <ask> names the export, a TTL is what
// remains in ms (0: none). Entries stay here when they are sent, so a lost reply loses nothing.
//
//	RC.TAKE <slot> <boot> <ask> <key> ...
//	    for each key: null, [value, TTL, heat, type] or LATER
//	RC.KEYS <slot> <boot> <ask>              the names of the keys; with a <position>: pages.go
//	RC.TAKEN <boot> <ranges> [<ranges> [<ask>]]   the importer is done with these slots; in the
//	    second ones it had no room for some entries that were lent. Exports to a later Ask are not meant.
//	RC.BATCH                                 the entries that nobody asks for: packed.go
//	RC.OVERLAP                               the keys of whole slots that the importer has already: overlap.go
//	RC.PART                                  more of a large collection: parts.go

const (
	// maxBatchKeys limits a reply to RC.BATCH, whatever is asked for.
	maxBatchKeys = 1 << 16
	// fullBatchBytes bounds the batches of a full node, which has to evict for every buffer.
	fullBatchBytes = 128 << 10
	// keysPerLock is up to how many keys are given under one hold of a shard.
	keysPerLock = 32
)

// entry is one key on its way to its next owner.
type entry struct {
	key, value []byte // the key is a name of package dbkey, as all keys of this package are
	typ        engine.Type
	ttl        int64
	heat       engine.Heat
	paged      bool // the value is a part
	more       bool // at the source: it is not the last
}

// entryOf reads what follows the key in a reply: value, TTL, heat and type.
func entryOf(key []byte, fields []resp.Value) entry {
	e := entry{key: key, value: fields[0].Str, ttl: fields[1].Int, heat: engine.Heat(fields[2].Int)}
	e.setTypeAndFlags(fields[3].Int)
	return e
}

// entryFields is the number of fields after the key in a reply.
const entryFields = 4

func (e entry) write(w *resp.Writer) {
	w.Array(entryFields)
	w.Bulk(e.value)
	w.Int(e.ttl)
	w.Int(int64(e.heat))
	w.Int(e.typeAndFlags())
}

// Serve executes a command of the node that imports.
func (t *Transfer) Serve(from topology.NodeID, cmd *command.Command, args [][]byte, w *resp.Writer) {
	var err error
	by := (handoff.Peer{ID: from})
	switch cmd.ID {
	case command.RCTake:
		err = t.serveKeys(by, args, w)
	case command.RCKeys:
		err = t.serveList(by, args, w)
	case command.RCBatch:
		err = t.servePacked(by, args, w)
	case command.RCOverlap:
		err = t.serveOverlap(by, args, w)
	case command.RCPart:
		err = t.servePart(by, args, w)
	case command.RCTaken:
		err = t.serveTaken(by, args, w)
	}
	if err != nil {
		w.Error("ERR " + err.Error())
	}
}

// serveTaken answers RC.TAKEN.
func (t *Transfer) serveTaken(by handoff.Peer, args [][]byte, w *resp.Writer) error {
	err := handoff.ParseNumbers(args[1:], &by.Boot)
	var ranges [2][]handoff.Range
	for i, text := range args[2:min(len(args), 4)] {
		var bad error
		ranges[i], bad = handoff.ParseRanges(string(text))
		err = cmp.Or(err, bad)
	}

	latest := uint64(math.MaxUint64)
	if len(args) > 4 {
		err = cmp.Or(err, handoff.ParseNumbers(args[4:], &latest))
	}
	if err == nil {
		t.o.OnImported(handoff.Export{Peer: by, Ask: latest}, ranges[0], ranges[1])
		w.Simple("OK")
	}
	return err
}

// serveKeys answers RC.TAKE.
func (t *Transfer) serveKeys(by handoff.Peer, args [][]byte, w *resp.Writer) error {
	var slot, ask uint64
	if err := handoff.ParseNumbers(args[1:], &slot, &by.Boot, &ask); err != nil {
		return err
	}

	keys, mark, sent := args[4:], len(w.Buf), false
	if slot >= handoff.MaxSlots || len(keys) > maxTake {
		return fmt.Errorf("slot %d or %d keys are out of range", slot, len(keys))
	}

	visit := func(tx *engine.Txn, key []byte) {
		switch e, found := peek(tx, key); {
		case !found:
			w.Null()
		case sent && len(w.Buf)-mark+len(e.value) > batchBytes:
			w.Simple("LATER")
		default:
			sent = true
			e.write(w)
		}
	}

	w.Array(len(keys))
	if !t.visit(uint16(slot), handoff.Export{Peer: by, Ask: ask}, keys, visit) {
		w.Buf = w.Buf[:mark]
		t.refuse(w, slot)
	}
	return nil
}

// visit calls fn for each key with the slot locked. It returns false if the slot is not, or no
// longer, exported like that.
func (t *Transfer) visit(slot uint16, to handoff.Export, keys [][]byte, fn func(tx *engine.Txn, key []byte)) bool {
	for part := range slices.Chunk(keys, keysPerLock) {
		tx := t.eng.LockAny(slot)
		if !t.exported(slot, to) || tx.Serving() {
			tx.Unlock()
			return false
		}
		for _, key := range part {
			fn(tx, key)
		}
		tx.Unlock()
	}
	return true
}

// peek reads an entry for a taker. It is valid until the next use of tx.
func peek(tx *engine.Txn, name []byte) (entry, bool) {
	key := tx.SelectName(name)
	heat := tx.Heat(key)
	it, _, found := tx.OpenToWrite(key)
	if !found {
		return entry{}, false
	}
	return describe(tx, name, it, heat)
}

// describe makes an entry of an item; false if it is about to expire.
func describe(tx *engine.Txn, name []byte, it engine.Item, heat engine.Heat) (entry, bool) {
	e := entry{key: name, value: it.Value, typ: it.Type, heat: heat}
	if it.Paged {
		part, _ := tx.Part(tx.SelectName(name), engine.Cursor{}, engine.PartBytes)
		e.value, e.paged, e.more = part.Bytes, true, !part.Last
	}
	if it.Deadline == 0 {
		return e, true
	}
	// Less one: both nodes round their clocks down to milliseconds, and a TTL must never grow.
	e.ttl = it.Deadline - tx.Now() - 1
	return e, e.ttl > 0
}

// exported returns whether a slot is kept for a process, by the number of its Ask.
// It is certain for whoever holds the slot: the export ends before the content
// is dropped, and that before the slot is served again.
func (t *Transfer) exported(slot uint16, c handoff.Export) bool {
	tab := t.tables.Load()
	if tab == nil || int(slot) >= handoff.MaxSlots {
		return false
	}
	now := tab.exported[slot].Load()
	return now != nil && now.Export == c
}

// importer counts what is kept for, and given to, one process.
type importer struct {
	id          uint64
	slots       int                  // ever exported to it
	outgoing    map[uint16]*outgoing // the slots that are exported
	hot         handoff.Set          // those of them whose hot keys have not been sent
	keys, bytes uint64
	had         uint64
	speed       meter
	started     time.Time
	last        int64 // ms: when an entry was given
	// The latest batch. Its entries are behind the passes, also if it was lost.
	answering sync.Mutex
	number    uint64
	answer    []byte

	// Also under answering:
	packer packer
}

// export is the right of one process to fetch from a slot.
type export struct {
	handoff.Export
	lent bool // it may leave out the entries that it has no room for
}

// Export implements Slots.
func (t *Transfer) Export(slot uint16, to handoff.Export, lent, standBy bool) {
	t.table().exported[slot].Store(&export{to, lent})
	if !standBy {
		t.outgoingOf(slot, to)
	}
}

// outgoingOf returns how far an export has come; nil unless the slot is exported like that. From the first call on,
// the export shows in the figures.
func (t *Transfer) outgoingOf(slot uint16, to handoff.Export) *outgoing {
	had := uint64(t.Keys(slot))

	t.mu.Lock()
	defer t.mu.Unlock()

	e := t.table().exported[slot].Load()
	if (e == nil) || (e.Export != to) {
		return nil
	}

	g := t.importers[to.Peer]
	if g == nil {
		t.changes++
		g = &importer{id: t.changes, started: time.Now(), outgoing: map[uint16]*outgoing{}}
		t.importers[to.Peer] = g
	}
	if g.outgoing[slot] == nil {
		g.slots++
		g.had += had
		g.outgoing[slot] = &outgoing{lent: e.lent}
		g.hot.Add(slot)
	}
	return g.outgoing[slot]
}

// EndExport implements Slots.
func (t *Transfer) EndExport(slot uint16) {
	tab := t.tables.Load()
	if (tab == nil) || (tab.exported[slot].Load() == nil) {
		return
	}

	t.mu.Lock()
	defer t.mu.Unlock()

	to := tab.exported[slot].Swap(nil).Peer
	g := t.importers[to]
	if g == nil {
		return
	}

	delete(g.outgoing, slot)
	g.hot.Remove(slot)
	if len(g.outgoing) == 0 {
		delete(t.importers, to)
	}
}

// given counts entries.
func (t *Transfer) given(to handoff.Peer, keys, bytes int) {
	if keys == 0 && bytes == 0 {
		return
	}
	t.figures.given.Add(uint64(keys))
	t.figures.givenBytes.Add(uint64(bytes))
	t.mu.Lock()
	defer t.mu.Unlock()
	if g := t.importers[to]; g != nil {
		g.last = t.eng.Now()
		g.speed.add(keys, time.Now())
		g.keys += uint64(keys)
		g.bytes += uint64(bytes)
	}
}

// LastGiven implements Slots.
func (t *Transfer) LastGiven(to handoff.Peer) (at time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if g := t.importers[to]; g != nil {
		at = time.UnixMilli(g.last)
	}
	return at
}

// once writes what answer makes, or has made for a call of that number before.
func (t *Transfer) once(to handoff.Peer, number uint64, w *resp.Writer, answer func(*importer) []byte) {
	t.mu.Lock()
	g := t.importers[to]
	t.mu.Unlock()
	if g == nil || number == 0 {
		w.Raw(answer(new(importer))) // there is nothing to remember
		return
	}
	g.answering.Lock()
	defer g.answering.Unlock()
	if number > g.number { // nobody waits for the answer to an earlier one
		g.number, g.answer = number, answer(g)
	}
	w.Raw(g.answer)
}
