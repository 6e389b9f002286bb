package dispatch

import (
	"bytes"
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/transfer"
	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/exec"
)

const (
	// wholeSlot is up to how many keys a slot is not spread over pages. A position within a slot
	// means nothing to the slot's next owner.
	wholeSlot = 256
	// listingTime ends a page that has to ask previous owners.
	listingTime = 10 * time.Millisecond
	// fetchedAtOnce is how many keys a scan asks a previous owner for in one call.
	fetchedAtOnce = 64
	// A cursor is a slot above positionBits.
	positionBits = 32
	// importCursor marks a client's cursor whose position is a transfer.Position, which the engine would misread.
	// It is above the engine's cursors, and still exact as a floating-point number.
	importCursor = 1 << 52
)

// wantsSlots reports whether a SCAN ends in WITHSLOTS, or in the word that stands for it in an unsharded cluster.
func wantsSlots(args [][]byte) bool {
	last := args[len(args)-1]

	return (len(args)%2 == 1) && (bytes.EqualFold(last, []byte("WITHSLOTS")) || (string(last) == replycode.ScanUnsharded))
}

// scanForProxy refuses a proxy that would drop most keys of an unsharded page, taking them for those of later slots.
func (d *Dispatcher) scanForProxy(r *request) {
	if d.unsharded() && (string(r.args[len(r.args)-1]) != replycode.ScanUnsharded) {
		r.w.Error(errShardedScan)
		return
	}

	d.scanWithSlots(r)
}

// wantsType reports whether a SCAN has the option TYPE.
func wantsType(args [][]byte) bool {
	for i := 2; i < len(args); i += 2 {
		if bytes.EqualFold(args[i], []byte("TYPE")) {
			return true
		}
	}
	return false
}

// scanWithSlots is SCAN for a proxy, which must know that some node has answered for every slot.
// The reply is the usual page, and a bitmap of the slots that it covers, from that of the cursor on.
func (d *Dispatcher) scanWithSlots(r *request) {
	var page scanPage

	r.w.Array(2)
	exec.ScanBy(&exec.Call{Cmd: r.cmd, Args: r.args[:len(r.args)-1], W: r.w, Eng: d.eng, DB: r.db}, func(cursor uint64, count int, fn func([]byte, engine.Item)) uint64 {
		page = d.walkSlots(r, cursor, count, fn)
		return page.next
	})
	r.w.Bulk(page.covered)
}

// scansImports tells whether a client's SCAN has to look at previous owners too, or has begun to.
func (d *Dispatcher) scansImports(r *request) bool {
	cursor, err := strconv.ParseUint(string(r.args[1]), 10, 64)
	if (err != nil) || ((cursor&^importCursor)>>positionBits >= ring.Slots) { // invalid, or that of a script
		return false
	}

	return (cursor&importCursor != 0) || d.guards.Imports.Open()
}

// scanWhileImporting is a client's SCAN. Its reply cannot say that a slot was left out, so it waits for that slot.
func (d *Dispatcher) scanWhileImporting(r *request) {
	ctx, cancel := context.WithTimeout(r.ctx, ServeWait)
	defer cancel()

	mark := len(r.w.Buf)
	refusal := ""

	exec.ScanBy(&exec.Call{Cmd: r.cmd, Args: r.args, W: r.w, Eng: d.eng, DB: r.db}, func(cursor uint64, count int, fn func([]byte, engine.Item)) uint64 {
		slot := (cursor &^ importCursor) >> positionBits
		at := uint64(uint32(cursor))
		if (cursor&importCursor == 0) && (at != 0) {
			at = uint64(transfer.PositionHere(at))
		}

		for {
			page := d.walkSlots(r, (slot<<positionBits)|at, count, fn)
			switch {
			case page.stuck && (page.next>>positionBits == slot):
			case uint32(page.next) != 0:
				return page.next | importCursor
			default:
				return page.next
			}

			if !await.Sleep(ctx, relistAfter) {
				refusal = cannotList(uint16(slot))
				return 0
			}
		}
	})

	if refusal != "" {
		r.w.Buf = r.w.Buf[:mark]
		r.w.Error(refusal)
	}
}

// scanPage is what a walk over slots has to say beside their keys.
type scanPage struct {
	next    uint64 // the cursor; 0 at the end
	covered []byte // a bit for each slot from that of the first cursor on, set if no key of it was left out
	stuck   bool   // the slot of next could not be listed
}

// walkSlots passes about count keys to fn, those that are still at previous owners included.
func (d *Dispatcher) walkSlots(r *request, cursor uint64, count int, fn func([]byte, engine.Item)) (page scanPage) {
	ctx, cancel := context.WithTimeout(r.ctx, transfer.ListTimeout)
	defer cancel()

	typed := wantsType(r.args)
	first, at, began := cursor>>positionBits, cursor%(1<<positionBits), time.Now()
	emit := func(name []byte) {
		count--
		switch db, key := dbkey.Split(name); {
		case db != r.db:
		case !typed:
			fn(key, engine.Item{})
		default:
			if typ, found := d.typeOf(db, key); found {
				fn(key, engine.Item{Type: typ})
			}
		}
	}

	for i := uint64(0); first+i < ring.Slots; i, at = i+1, 0 {
		slot := uint16(first + i)
		if i%8 == 0 {
			page.covered = append(page.covered, 0)
		}
		if !d.eng.Serving(slot) {
			continue
		}
		if count <= 0 || i > 0 && d.importing(slot) && time.Since(began) > listingTime {
			page.next = uint64(slot) << positionBits
			return page
		}

		next, ok := d.scanSlot(ctx, r.db, slot, at, max(count, wholeSlot), typed, emit)
		if ok {
			page.covered[i/8] |= 1 << (i % 8)
		}
		if next != 0 || !ok {
			page.next = uint64(slot)<<positionBits | next
			page.stuck = !ok
			return page
		}
	}

	return page
}

// scanSlot lists the names of about count keys of a slot from a position on, and returns the next one, or 0 at
// the end. Without ok, keys may be missing. It passes over a slot in which db has none. With fetch, the
// keys of db that are still at a previous owner are brought here first.
func (d *Dispatcher) scanSlot(ctx context.Context, db dbkey.DB, slot uint16, at uint64, count int, fetch bool, emit func(key []byte)) (next uint64, ok bool) {
	position := transfer.Position(at)
	importing := d.importing(slot)
	if importing {
		keys, then, err := d.listImported(ctx, slot, position)
		if err != nil || (fetch && !d.fetchListed(ctx, db, slot, keys)) {
			return 0, false
		}
		for _, key := range keys {
			emit([]byte(key))
		}
		if then != position || then == 0 {
			return uint64(then), d.eng.Serving(slot)
		}
	}

	done := d.eng.CountInSlot(db, slot) == 0
	if !done {
		next, done = d.eng.SlotKeys(slot, position.Here(), count, emit)
	}
	if ok = d.eng.Serving(slot) && (importing || !d.importing(slot)); done || !ok {
		return 0, ok
	}

	return uint64(transfer.PositionHere(next)), ok
}

// listImported returns all names of a slot that is being imported, and 0. If they are too many, it returns a page of the previous
// owner's and the next position; or the same position, once only those on this node are left.
func (d *Dispatcher) listImported(ctx context.Context, slot uint16, at transfer.Position) ([]string, transfer.Position, error) {
	if !at.AtGiver() {
		keys, err := d.guards.Imports.List(ctx, slot)
		if err == nil {
			return keys, 0, nil
		}
		if at != 0 {
			return nil, at, nil
		}
	}

	return d.guards.Imports.PageAtGiver(ctx, slot, at)
}

// typeOf returns the type of a key that is on this node.
func (d *Dispatcher) typeOf(db dbkey.DB, key []byte) (typ engine.Type, found bool) {
	tx := d.eng.LockAny(d.eng.Sharding.Slot(key))
	defer tx.Unlock()
	tx.Select(db)
	stat, found := tx.Stat(key)
	return stat.Type, found
}

// fetchListed imports those of a slot's names that are in db, because a listing does not tell their
// types. It reports false if some have not come in time; the next attempt need not fetch the others again.
func (d *Dispatcher) fetchListed(ctx context.Context, db dbkey.DB, slot uint16, names []string) bool {
	for part := range slices.Chunk(names, fetchedAtOnce) {
		args := [][]byte{[]byte("EXISTS")}
		for _, name := range part {
			if in, key := dbkey.Split([]byte(name)); in == db {
				args = append(args, key)
			}
		}
		if len(args) == 1 {
			continue
		}
		tx, _ := d.eng.Lock(slot)
		if tx != nil {
			tx, _ = d.pull(tx, transfer.ListTimeout, func(dst [][]byte, tx *engine.Txn) [][]byte {
				return exec.AppendLacking(dst, tx, db, command.ByID(command.Exists), args)
			})
		}
		if tx == nil {
			return false
		}
		tx.Unlock()
		if ctx.Err() != nil {
			return false
		}
	}
	return true
}
