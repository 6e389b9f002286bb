package dispatch

import (
	"bytes"
	"context"
	"strconv"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/transfer"
	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/lib/glob"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/storage/exec"
)

// Applications delete what KEYS lists, so it must not miss a key that is moving. A node lists all keys of the slots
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

// asksForSlots reports whether a request is SCAN 0 SLOTSONLY.
func asksForSlots(r *request) bool {
	return r.cmd.ID == command.Scan && len(r.args) == 3 && bytes.EqualFold(r.args[2], []byte("SLOTSONLY"))
}

// writeServedSlots answers that with a bitmap.
func (d *Dispatcher) writeServedSlots(w *resp.Writer) {
	var served [ring.Slots / 8]byte
	for slot := range uint16(ring.Slots) {
		if d.eng.Serving(slot) {
			served[slot/8] |= 1 << (slot % 8)
		}
	}

	w.Bulk(served[:])
}

// keysWhileImporting is KEYS. It looks in the direction in which keys travel, so none slips through.
func (d *Dispatcher) keysWhileImporting(r *request) {
	coming := comingKeys{imports: d.guards.Imports, db: r.db, pattern: r.args[1], keys: map[string]struct{}{}}
	slots := make(chan uint16)
	ctx, cancel := context.WithCancel(r.ctx)
	defer cancel()

	var wg sync.WaitGroup
	for range listedAtOnce {
		wg.Go(func() { // ends with slots
			for slot := range slots {
				if !coming.list(ctx, slot) {
					cancel()
				}
			}
		})
	}
	for slot := range uint16(ring.Slots) {
		if d.importing(slot) && d.eng.Serving(slot) {
			slots <- slot
		}
	}
	close(slots)
	wg.Wait()

	if coming.refusal != "" {
		r.w.Error(coming.refusal)
		return
	}

	mark := len(r.w.Buf)
	d.run(r, nil)
	coming.addTo(r.w, mark)
}

// comingKeys collects the keys that match a pattern, and are still at previous owners.
type comingKeys struct {
	imports *transfer.Transfer
	db      dbkey.DB
	pattern []byte

	mu      sync.Mutex
	keys    map[string]struct{}
	bytes   int
	refusal string // the reply, if some slot could not be listed
}

// list adds the keys of a slot. If they are too many, or their owner is silent, it waits a while for the import to end.
func (c *comingKeys) list(ctx context.Context, slot uint16) bool {
	ctx, cancel := context.WithTimeout(ctx, ServeWait)
	defer cancel()

	for ctx.Err() == nil {
		if names, err := c.imports.Coming(ctx, slot); err == nil && c.add(names) {
			return true
		}
		await.Sleep(ctx, relistAfter)
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.refusal == "" {
		c.refusal = "TRYAGAIN slot " + strconv.Itoa(int(slot)) + " has moved and its keys cannot be listed yet; repeat the command"
	}

	return false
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
