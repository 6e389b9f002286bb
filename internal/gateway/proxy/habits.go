package proxy

import (
	"bytes"
	"hash/maphash"
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/protection"
)

const maxHeldUp = 16

// habits is what the rules that protect the database must know of one client. A key's owner cannot see
// it, because all clients share the proxy's connections. The lock of the client's loop guards it.
type habits struct {
	waiting     int              // reads that were told to wait
	multiplexes bool             // a command has been under way beside such a read
	seen        *protection.Seen // nil until it reads while there are rules
	heldUp      []uint64         // keys that it has missed behind those waits
}

// noteHabits looks at a command that is about to start, and tells the owner of a read that must not
// miss early.
func (c *client) noteHabits(r *request, cmd *Command) {
	state := &c.p.protect
	if !state.ruled.Load() {
		return
	}

	h := &c.habits
	h.multiplexes = h.multiplexes || h.waiting > 0
	if h.waiting > 0 && cmd.Spec.ID.Is(command.Deletes) {
		c.hurryReadsOf(cmd.Args[1:])
	}
	if r.exempt != notExempt || c.p.o.Plan != nil || !protection.Uses[cmd.Spec.ID].Reads() {
		return
	}

	keys := protection.KeysOfRead(cmd.Spec.ID, cmd.Args)
	if h.seen == nil {
		h.seen = new(protection.Seen)
	}
	for _, key := range keys {
		r.readKey = maphash.Bytes(state.seed, key)
		if h.seen.Read(r.readKey, r.began) {
			r.call.Preface = state.seen
		}
	}
	if len(keys) > 1 {
		r.readKey = 0
	}
}

// noteReply looks at the reply to a read of one key.
func (r *request) noteReply(reply []byte) {
	h := &r.c.habits
	if h.waiting == 0 {
		h.heldUp = h.heldUp[:0]
	}
	if !protection.LooksMissing(protection.Uses[r.cmd.ID], reply) {
		return
	}

	h.seen.Missed(r.readKey)
	if h.waiting > 0 && len(h.heldUp) < maxHeldUp && !slices.Contains(h.heldUp, r.readKey) {
		h.heldUp = append(h.heldUp, r.readKey)
	}
}

// hurryReadsOf ends the client's waits for keys that it deletes. They would hold up the reply to the
// writer until the old row is stored, which it would then read back.
func (c *client) hurryReadsOf(keys [][]byte) {
	const mostKeys = 16 // more are a sweep, and no update of a row
	var encoded [][]byte
	for _, key := range keys[:min(len(keys), mostKeys)] {
		encoded = append(encoded, slices.Concat([]byte("\n"), key, []byte("\r")))
	}

	c.eachWait(func(w *wait) {
		reads := slices.ContainsFunc(encoded, func(key []byte) bool { return bytes.Contains(w.call.Bytes, key) })
		if reads && !protection.ReadsHash(w.r.cmd.ID) {
			w.r.Hurry()
		}
	})
}

// makeWay is called for a read that is told to wait. If its loader's miss stands behind earlier waits of
// this client, those end when they are overdue; see makeWay in package protect.
func (c *client) makeWay(r *request) {
	h := &c.habits
	i := slices.Index(h.heldUp, r.readKey)
	if i < 0 {
		return
	}

	h.heldUp = slices.Delete(h.heldUp, i, i+1)
	c.eachWait(func(w *wait) {
		if w.r.readKey != r.readKey {
			w.until = min(w.until, w.overdue)
		}
	})
}

func (c *client) eachWait(fn func(*wait)) {
	for _, l := range c.loop.lines {
		if l.asking != nil && l.asking.r.c == c {
			fn(l.asking)
		}
		for _, w := range l.waits {
			if w.r.c == c {
				fn(w)
			}
		}
	}
}
