package transfer

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/feature"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// The previous owner's side. <boot> is the importer's, <ask> names the export, a TTL is what
// remains in ms (0: none).
//
//	RC.TAKE <slot> <boot> <ask> <key> ...
//	    for each key: null, [value, TTL] or LATER. The keys stay, so a lost reply loses nothing.
//	RC.TAKEMANY <boot> <keys> <bytes> <keys per slot> <slot> <ask> ... [<number>]
//	    for each slot that fits: [slot, keys left or -1 if not exported, key, value, TTL ...].
//	    The keys are removed here; the same number gets the same reply again.
//	RC.HAVE <slot> <boot> <ask> <key> ...    the importer has these keys already
//	RC.KEYS <slot> <boot> <ask>              the names of the keys that are still to come; with a <position>: pages.go
//	RC.TAKEN <boot> <ranges> [<ranges> [<ask>]]   the importer is done with these slots; in the
//	    second ones it had no room for some entries that were lent (lend.go). Exports to a later Ask are not meant.
//	RC.HEAT <command> <argument> ...
//	    one of the commands above, with the engine.Heat of each entry after its TTL. RC.HAVE
//	    returns the heat of each key. Earlier releases do not know it, and get the bare command.
//	RC.TYPED <command> <argument> ...
//	    is RC.HEAT with the engine.Type after the heat, and with names (package dbkey) for keys.
//	    Whoever does not ask this way is given only strings of database 0; the rest is dropped.
//	RC.BATCH                                 takes the place of RC.TAKEMANY: packed.go
//	RC.OVERLAP                               takes the place of RC.HAVE for whole slots: overlap.go
//	RC.PART                                  more of a large collection: parts.go

const (
	// maxBatchKeys limits a reply to RC.TAKEMANY, whatever is asked for.
	maxBatchKeys = 1 << 16
	// fullBatchBytes bounds the batches of a full node, which has to evict for every buffer.
	fullBatchBytes = 128 << 10
	// keysPerLock is up to how many keys are given under one hold of a shard.
	keysPerLock = 32
	// maxSorted is up to how many keys a slot is given in the order of use by every
	// call; beyond it only what is asked for first, since each call sorts them all.
	maxSorted = 1 << 14
)

// entry is one key on its way to its next owner.
type entry struct {
	key, value []byte // the key is a name of package dbkey, as all keys of this package are
	typ        engine.Type
	ttl        int64
	heat       engine.Heat
	paged      bool // the value is a part
	more       bool // at the source: it is not the last
	kept       bool // the source names it in every batch until RC.HAVE
	unfit      bool // at the source: a bitmap that the taker's release cannot hold
}

// entryOf reads what follows the key in a reply: value, TTL, and heat and type if those were asked for.
func entryOf(key []byte, fields []resp.Value) entry {
	e := entry{key: key, value: fields[0].Str, ttl: fields[1].Int}
	if len(fields) > 2 {
		e.heat = engine.Heat(fields[2].Int)
	}
	if len(fields) > 3 {
		e.setTypeAndFlags(fields[3].Int)
	} else {
		e.key = dbkey.Name(0, key)
	}
	return e
}

// form is the form of the entries in a reply: the number of fields after the key.
type form int

const (
	bare     form = 2
	withHeat form = 3
	withType form = 4
)

// prefixes are the commands that ask for a form.
var prefixes = [...]string{withHeat: "RC.HEAT ", withType: "RC.TYPED "}

// carries reports whether whoever asks for a form can store an entry.
func (f form) carries(e entry) bool {
	return !e.unfit && (f == withType || (e.typ == engine.TypeString && !e.paged && dbkey.Plain(e.key)))
}

func (f form) write(w *resp.Writer, e entry) {
	w.Bulk(e.value)
	w.Int(e.ttl)
	if f >= withHeat {
		w.Int(int64(e.heat))
	}
	if f >= withType {
		w.Int(e.typeAndFlags())
	}
}

var errNoEntries = errors.New("RC.HEAT and RC.TYPED need a complete command that moves entries")

// Serve executes a command of the node that imports.
func (t *Transfer) Serve(from topology.NodeID, cmd *command.Command, args [][]byte, w *resp.Writer) {
	f := bare
	switch cmd.ID {
	case command.RCHeat:
		f = withHeat
	case command.RCTyped:
		f = withType
	}
	if f != bare {
		args = args[1:]
		cmd = command.Lookup(args[0])
		if cmd == nil || !cmd.ArityOK(len(args)) {
			w.Error("ERR " + errNoEntries.Error())
			return
		}
	}
	var err error
	by := (handoff.Peer{ID: from})
	switch cmd.ID {
	case command.RCTake, command.RCHave:
		err = t.serveKeys(by, cmd.ID == command.RCHave, f, args, w)
	case command.RCKeys:
		err = t.serveList(by, f, args, w)
	case command.RCTakeMany:
		err = t.serveBatch(by, f, args, w)
	case command.RCBatch:
		err = t.servePacked(by, args, w)
	case command.RCOverlap:
		err = t.serveOverlap(by, args, w)
	case command.RCPart:
		err = t.servePart(by, args, w)
	case command.RCTaken:
		err = t.serveTaken(by, args, w)
	default:
		err = errNoEntries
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

// serveKeys answers RC.TAKE, or with forget RC.HAVE.
func (t *Transfer) serveKeys(by handoff.Peer, forget bool, f form, args [][]byte, w *resp.Writer) error {
	var slot, ask uint64
	if err := handoff.ParseNumbers(args[1:], &slot, &by.Boot, &ask); err != nil {
		return err
	}
	keys, mark, sent := args[4:], len(w.Buf), false
	if slot >= handoff.MaxSlots || len(keys) > maxTake {
		return fmt.Errorf("slot %d or %d keys are out of range", slot, len(keys))
	}
	t.exportBackup(uint16(slot), handoff.Export{Peer: by, Ask: ask})
	var coming [][]byte
	visit := func(tx *engine.Txn, key []byte) {
		switch e, found := t.peek(tx, key, by); {
		case !found && tx.Untouched(tx.SelectName(key)): // the slot has moved on before this node had all of it
			coming = append(coming, key)
			w.Simple("LATER")
		case !found || !f.carries(e):
			w.Null()
		case sent && len(w.Buf)-mark+len(e.value) > batchBytes:
			w.Simple("LATER")
		default:
			sent = true
			w.Array(int(f))
			f.write(w, e)
		}
	}
	if forget {
		stay := t.loanOf(uint16(slot), by) != nil
		visit = func(tx *engine.Txn, name []byte) {
			key := tx.SelectName(name)
			if f >= withHeat {
				w.Int(int64(tx.Heat(key)))
			}
			if !stay {
				tx.Invalidate(key)
			}
		}
	}
	if forget && f == bare {
		w.Simple("OK")
	} else {
		w.Array(len(keys))
	}
	if !t.visit(uint16(slot), handoff.Export{Peer: by, Ask: ask}, keys, visit) {
		w.Buf = w.Buf[:mark]
		t.refuse(w, slot)
	}
	if win := t.Window(uint16(slot)); win != nil && len(coming) > 0 {
		win.ask(coming)
	}
	return nil
}

// serveBatch answers RC.TAKEMANY.
func (t *Transfer) serveBatch(by handoff.Peer, f form, args [][]byte, w *resp.Writer) error {
	n, err := numbersOf(args[1:])
	if err != nil {
		return err
	}
	by.Boot = n[0]
	b := budget{keys: int(min(n[1], maxBatchKeys)), bytes: int(min(n[2], batchBytes)), each: int(min(n[3], maxBatchKeys))}
	b.hottest = b.each < b.keys
	b.bytes = min(b.bytes, t.mostBytes())
	pairs, number := n[4:], uint64(0)
	if last := len(pairs) - 1; last%2 == 0 {
		pairs, number = pairs[:last], pairs[last]
	}
	if err := checkSlots(pairs); err != nil {
		return err
	}
	t.once(by, number, w, func(*importer) []byte {
		// Batches are alike. A buffer that grew to its size would leave six times that as garbage,
		// for which a full node has to evict.
		head, slots := resp.Writer{Proto: 2}, 0
		body := resp.Writer{Proto: 2, Buf: make([]byte, 0, t.batchSize.Load()*9/8)}
		for ; 2*slots < len(pairs) && b.keys > 0 && b.bytes > 0; slots++ {
			t.handOver(uint16(pairs[2*slots]), handoff.Export{Peer: by, Ask: pairs[2*slots+1]}, f, &b, &body)
		}
		head.Array(slots)
		body.Insert(0, head.Buf)
		t.batchSize.Store(int64(min(len(body.Buf), 2*batchBytes)))
		return body.Buf
	})
	return nil
}

// budget is what a batch still has room for.
type budget struct {
	keys, bytes, each int
	hottest           bool // only a few keys of each slot are wanted
}

// handOver moves entries of one slot into a batch.
func (t *Transfer) handOver(slot uint16, to handoff.Export, f form, b *budget, w *resp.Writer) {
	mark, before, left := len(w.Buf), *b, int64(-1)
	if t.exported(slot, to) {
		arriving := t.Window(slot) != nil
		loan := t.loanOf(slot, to.Peer)
		keys, all := t.chooseBatch(slot, loan, b, arriving)
		looked, more := 0, false
		ok := t.visit(slot, to, keys, func(tx *engine.Txn, key []byte) {
			if b.bytes <= 0 {
				return
			}
			looked++
			e, found := t.peek(tx, key, to.Peer)
			if !found {
				return
			}
			e.kept = e.more && loan == nil
			if f.carries(e) {
				w.Bulk(key)
				f.write(w, e)
				b.keys, b.bytes = b.keys-1, b.bytes-len(key)-len(e.value)
			} else {
				t.Dropped(handoff.NotHandedOver, 1)
				tx.Rejected(tx.SelectName(key), handoff.NotHandedOver.Cause())
			}
			more = more || e.more && f.carries(e)
			if loan == nil && !e.more || !f.carries(e) {
				tx.Invalidate(tx.SelectName(key))
			}
		})
		if loan.isReserve() {
			t.sentFromReserve(loan, keys[:looked])
		}
		t.hotGiven(to.Peer, slot)
		lent := loan.advance(looked)
		if ok && all && looked == len(keys) && !arriving && !more {
			left = 0
		} else if ok {
			left = max(1, t.Keys(slot)-lent)
		}
	}
	t.given(to.Peer, before.keys-b.keys, before.bytes-b.bytes)
	head := resp.Writer{Proto: 2}
	head.Array(2 + (1+int(f))*(before.keys-b.keys))
	head.Int(int64(slot))
	head.Int(left)
	w.Insert(mark, head.Buf)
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
func (t *Transfer) peek(tx *engine.Txn, name []byte, taker handoff.Peer) (entry, bool) {
	key := tx.SelectName(name)
	heat := tx.Heat(key)
	it, pages, found := tx.OpenToWrite(key)
	if !found {
		return entry{}, false
	}
	if it.PagedString() && !t.has(taker, feature.PagedStrings) {
		it.Flatten(&pages)
		if it.Paged {
			return entry{key: name, unfit: true}, true
		}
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
	return now != nil && *now == c
}

// choose returns copies of keys of a slot, those that are read most first, and
// whether that is all of them. A large slot is put in order only where hot says so:
// where a few keys of each slot are asked for.
func (t *Transfer) choose(slot uint16, most, bytes int, hot bool) (keys [][]byte, all bool) {
	all = true
	take := func(key []byte, size int) bool {
		if len(keys) >= most || bytes <= 0 {
			all = false
			return false
		}
		keys = append(keys, append([]byte(nil), key...))
		bytes -= len(key) + size
		return true
	}
	if !hot && t.Keys(slot) > maxSorted {
		t.eng.KeysInSlot(slot, most+1, func(key []byte) { take(key, 0) })
		return keys, all
	}
	t.eng.HottestFirst(slot, func(key []byte, it engine.Item) bool { return take(key, it.Size) })
	return keys, all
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
	// The latest batch, whose entries are nowhere else if it was lost.
	answering sync.Mutex
	number    uint64
	answer    []byte

	// Also under answering:
	packer packer
}

// beginExport exports a slot; l is nil if its entries are given.
func (t *Transfer) beginExport(slot uint16, c handoff.Export, l *loan) {
	had := uint64(t.Keys(slot))
	t.mu.Lock()
	defer t.mu.Unlock()
	t.addOutgoing(c.Peer, slot, &outgoing{loan: l}, had)
	t.table().exported[slot].Store(&c)
}

// addOutgoing notes a slot with so many keys for a taker. mu is held.
func (t *Transfer) addOutgoing(to handoff.Peer, slot uint16, out *outgoing, had uint64) {
	g := t.importers[to]
	if g == nil {
		t.changes++
		g = &importer{id: t.changes, started: time.Now(), outgoing: map[uint16]*outgoing{}}
		t.importers[to] = g
	}
	g.slots++
	g.had += had
	g.outgoing[slot] = out
	g.hot.Add(slot)
}

// endExport notes that an export has ended.
func (t *Transfer) endExport(to handoff.Peer, slot uint16) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.removeOutgoing(to, slot)
}

// removeOutgoing runs under mu.
func (t *Transfer) removeOutgoing(to handoff.Peer, slot uint16) {
	delete(t.offers, slot)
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
