package dispatch

import (
	"bytes"
	"context"
	"encoding/binary"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/lib/glob"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/storage/exec"
)

// KEYS, DBSIZE and RANDOMKEY must not miss a key that is moving: applications delete what KEYS lists. A node covers all keys of the slots
// that it serves, also those that are still at a previous owner. A proxy checks that each slot was served by some node.

const (
	// listedAtOnce is for how many slots previous owners are asked at the same time.
	listedAtOnce = 16
	// relistAfter is the pause before a slot that could not be listed is tried again.
	relistAfter = 50 * time.Millisecond
	// maxComingBytes bounds the matching keys that are not here yet, at comingOverhead beside the bytes of each.
	maxComingBytes = 8 << 20
	comingOverhead = 48
)

// writeServedSlots answers SCAN 0 SLOTSONLY with a bitmap.
func (d *Dispatcher) writeServedSlots(w *resp.Writer) {
	var served [ring.Slots / 8]byte
	for i, slots := range d.eng.ServedSlots() {
		binary.LittleEndian.PutUint64(served[8*i:], slots)
	}

	w.Bulk(served[:])
}

// keysWhileImporting is KEYS. It looks in the direction in which keys travel, so none slips through.
func (d *Dispatcher) keysWhileImporting(r *request) {
	coming := comingKeys{db: r.db, pattern: r.args[1], keys: map[string]struct{}{}}
	listed := d.listSlots(r, d.importedSlots(), func(ctx context.Context, slot uint16) bool {
		names, err := d.guards.Imports.Coming(ctx, slot)
		return (err == nil) && coming.add(names)
	})
	if !listed {
		return
	}

	mark := len(r.w.Buf)
	d.run(r, nil)
	coming.addTo(r.w, mark)
}

// countWhileImporting is DBSIZE. A key may be here and at its previous owner at once, so only the names give the number.
func (d *Dispatcher) countWhileImporting(r *request) {
	db := r.db // a goroutine that saw r would move every request to the heap

	var count atomic.Int64
	var imported []uint16

	for slot := range uint16(ring.Slots) {
		switch {
		case !d.eng.Serving(slot):
		case d.importing(slot):
			imported = append(imported, slot)
		default:
			count.Add(d.eng.CountInSlot(db, slot))
		}
	}

	listed := d.listSlots(r, imported, func(ctx context.Context, slot uint16) bool {
		if !d.importing(slot) { // it may be too large for a list
			count.Add(d.eng.CountInSlot(db, slot))
			return true
		}

		keys, err := d.keysOfSlot(ctx, db, slot)
		count.Add(int64(len(keys)))
		return err == nil
	})
	if listed {
		r.w.Int(count.Load())
	}
}

// randomKeyWhileImporting is RANDOMKEY. It turns to the previous owners only if no key has arrived yet.
func (d *Dispatcher) randomKeyWhileImporting(r *request) {
	db := r.db // a goroutine that saw r would move every request to the heap
	imported := d.importedSlots()

	mark := len(r.w.Buf)
	d.run(r, nil)
	if reply := string(r.w.Buf[mark:]); (reply != "_\r\n") && (reply != "$-1\r\n") {
		return
	}
	r.w.Buf = r.w.Buf[:mark]

	var found atomic.Pointer[[]byte]
	rand.Shuffle(len(imported), func(i, j int) { imported[i], imported[j] = imported[j], imported[i] })
	listed := d.listSlots(r, imported, func(ctx context.Context, slot uint16) bool {
		if found.Load() != nil {
			return true
		}

		keys, err := d.keysOfSlot(ctx, db, slot)
		if len(keys) > 0 {
			found.Store(&keys[rand.IntN(len(keys))])
		}
		return err == nil
	})

	switch key := found.Load(); {
	case !listed:
	case key != nil:
		r.w.Bulk(*key)
	default:
		r.w.Null()
	}
}

// keysOfSlot returns those of one database, wherever they are.
func (d *Dispatcher) keysOfSlot(ctx context.Context, db dbkey.DB, slot uint16) (keys [][]byte, _ error) {
	names, err := d.guards.Imports.List(ctx, slot)
	for _, name := range names {
		if in, key := dbkey.Split([]byte(name)); in == db {
			keys = append(keys, key)
		}
	}

	return keys, err
}

// importedSlots returns the served slots that may have keys at previous owners.
func (d *Dispatcher) importedSlots() (slots []uint16) {
	for slot := range uint16(ring.Slots) {
		if d.importing(slot) && d.eng.Serving(slot) {
			slots = append(slots, slot)
		}
	}

	return slots
}

// listSlots calls list for each slot, on several goroutines. If list fails, because the keys are too many or their
// owner is silent, it is repeated for a while, in which the import may end. After that the request is refused.
func (d *Dispatcher) listSlots(r *request, slots []uint16, list func(context.Context, uint16) bool) (listed bool) {
	ctx, cancel := context.WithCancel(r.ctx)
	defer cancel()

	var refusal atomic.Pointer[string]
	work := make(chan uint16)
	var wg sync.WaitGroup
	for range listedAtOnce {
		wg.Go(func() { // ends with work
			for slot := range work {
				if !listPatiently(ctx, slot, list) {
					refusal.CompareAndSwap(nil, new(cannotList(slot)))
					cancel()
				}
			}
		})
	}
	for _, slot := range slots {
		work <- slot
	}
	close(work)
	wg.Wait()

	if text := refusal.Load(); text != nil {
		r.w.Error(*text)
		return false
	}

	return true
}

func listPatiently(ctx context.Context, slot uint16, list func(context.Context, uint16) bool) bool {
	ctx, cancel := context.WithTimeout(ctx, ServeWait)
	defer cancel()

	for ctx.Err() == nil {
		if list(ctx, slot) {
			return true
		}
		await.Sleep(ctx, relistAfter)
	}

	return false
}

func cannotList(slot uint16) string {
	return "TRYAGAIN slot " + strconv.Itoa(int(slot)) + " has moved and its keys cannot be listed yet; repeat the command"
}

// comingKeys collects the keys that match a pattern, and are still at previous owners.
type comingKeys struct {
	db      dbkey.DB
	pattern []byte

	mu    sync.Mutex
	keys  map[string]struct{}
	bytes int
}

// add takes all names that match, or none.
func (c *comingKeys) add(names []string) bool {
	var matches []string
	size := 0
	pattern := glob.New(c.pattern)
	for _, name := range names {
		if db, key := dbkey.Split([]byte(name)); db == c.db && pattern.Match(key) {
			matches = append(matches, string(key))
			size += len(key) + comingOverhead
		}
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.bytes+size > maxComingBytes {
		return false
	}

	c.bytes += size
	for _, key := range matches {
		c.keys[key] = struct{}{}
	}

	return true
}

// addTo completes the reply that begins at mark, unless that is an error or was deferred.
func (c *comingKeys) addTo(w *resp.Writer, mark int) {
	if len(c.keys) == 0 || len(w.Buf) == mark || w.Buf[mark] != '*' {
		return
	}

	head, rest, _ := bytes.Cut(w.Buf[mark:], []byte("\r\n"))
	listed := 0
	for ; len(rest) > 0; listed++ {
		length, after, _ := bytes.Cut(rest[1:], []byte("\r\n"))
		n, _ := resp.ParseInt(length)
		delete(c.keys, string(after[:n])) // it has arrived meanwhile
		rest = after[n+2:]
	}

	w.Buf = append(w.Buf[:mark], w.Buf[mark+len(head)+2:]...)
	for key := range c.keys {
		w.BulkString(key)
	}

	if !exec.TooLong(w, mark) {
		longer := resp.Writer{Proto: w.Proto}
		longer.Array(listed + len(c.keys))
		w.Insert(mark, longer.Buf)
	}
}
