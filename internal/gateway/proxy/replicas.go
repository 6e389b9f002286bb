package proxy

import (
	"bytes"
	"hash/crc32"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// The cells of replicaReads.written: first those of keys, then one for each slot, then one for all keys.
// Keys that share a cell, as those of one name in different databases do, only lose a replica's answer by that.
const (
	keyCells = 1 << 17
	allCell  = keyCells + ring.Slots
)

// unseenLag covers what a replica cannot see of its own lag: a change's way into the owner's queue, and the network's latency.
const unseenLag = 100 * time.Millisecond

// replicaReads keeps replicas from answering with what this proxy has tried to change. It notes writes all the
// time, because a silence is noticed only after it has begun.
//
// It implements respclient.Replicas, for all loops and users together.
type replicaReads struct {
	written  [allCell + 1]writeCell
	answered atomic.Int64

	onlyCurrent bool // see Options.LaggingReplicas
}

// writeCell is what is known of the writes to some keys. Its times count from Proxy.started; 0: never.
type writeCell struct {
	running       atomic.Int64
	ended, failed atomic.Int64
}

func keyCell(key []byte) int   { return int(crc32.ChecksumIEEE(key) % keyCells) }
func slotCell(slot uint16) int { return keyCells + int(slot) }

// appendCells appends the cells of all that a command may change.
func (c *Command) appendCells(sharding ring.Sharding, cells []int) []int {
	for i := range c.Queued {
		cells = c.Queued[i].appendCells(sharding, cells)
	}
	if !c.Spec.MayWrite() {
		return cells
	}

	first := len(cells)
	cells = c.Spec.AppendKeys(cells, c.Args)
	if len(cells) == first { // a flush, DELPREFIX, or a script that finds its keys itself
		return append(cells[:first], allCell)
	}

	for i := first; i < len(cells); i++ {
		key := c.Args[cells[i]]
		if isScript(c.Spec) { // scripts often derive further keys with the same tag
			cells[i] = slotCell(sharding.Slot(key))
		} else {
			cells[i] = keyCell(key)
		}
	}

	return cells
}

// beginWrite notes what a request may change. endWrite must follow before its client gets the reply.
func (r *request) beginWrite(cmd *Command) {
	s := r.c.p.replicas
	if s == nil {
		return
	}

	r.cells = cmd.appendCells(r.c.p.sides[New].sharding(), r.cells[:0])
	for _, i := range r.cells {
		s.written[i].running.Add(1)
	}
}

// endWrite is called when the reply is set.
func (r *request) endWrite() {
	if len(r.cells) == 0 {
		return
	}

	// A transaction across slots has the failure of one part among its replies.
	reply := r.reply.Buf
	failed := reply[0] == '-' || (r.cmd.ID == command.Exec && bytes.Contains(reply, []byte("-"+replycode.Unavailable)))

	now := int64(time.Since(r.c.p.started)) + 1 // never 0
	for _, i := range r.cells {
		cell := &r.c.p.replicas.written[i]
		raise(&cell.ended, now)
		if failed {
			raise(&cell.failed, now)
		}
		cell.running.Add(-1) // last, so that a reader sees either this or the times
	}

	r.cells = r.cells[:0]
	if cap(r.cells) > keepParts {
		r.cells = nil
	}
}

func raise(v *atomic.Int64, to int64) {
	for old := v.Load(); old < to && !v.CompareAndSwap(old, to); {
		old = v.Load()
	}
}

// MaxAge implements respclient.Replicas.
func (s *replicaReads) MaxAge(call *respclient.Call, heard, now time.Duration) time.Duration {
	cells := []int{allCell, slotCell(call.Slot)}
	args := argsOf(call)
	for _, at := range command.Lookup(args[0]).AppendKeys(nil, args) {
		cells = append(cells, keyCell(args[at]))
	}

	age := respclient.MaxReplicaAge
	for _, i := range cells {
		cell := &s.written[i]
		if cell.running.Load() > 0 || cell.failed.Load() > int64(heard) {
			return 0
		}
		if ended := cell.ended.Load(); ended != 0 { // the replica must have got that write
			age = min(age, now-time.Duration(ended))
		}
	}

	return max(age-unseenLag, 0)
}

// OnlyCurrent implements respclient.Replicas.
func (s *replicaReads) OnlyCurrent() bool { return s.onlyCurrent }

// Answered implements respclient.Replicas.
func (s *replicaReads) Answered() { s.answered.Add(1) }

func (s *replicaReads) count() int64 {
	if s == nil {
		return 0
	}

	return s.answered.Load()
}

// replicas returns nil unless the upstream's replicas may answer. Those of other servers do not know their age.
func (u *upstream) replicas(sh *shape) respclient.Replicas {
	if u.p.replicas == nil || u.side != New || !sh.native || !sh.cluster {
		return nil
	}

	return u.p.replicas
}

// takesReplica reports whether a replica may answer a request. The loop is locked.
func (r *request) takesReplica(cmd *Command) bool {
	c := r.c
	switch {
	case !cmd.Spec.Flags.Has(command.ReadOnly), isScript(cmd.Spec):
		return false
	case r.inner, c.watch != nil: // the value is about to be written somewhere
		return false
	case r.tracker != nil, c.s.ReadsFresh(): // a replica reports no changes
		return false
	}

	// MaxAge finds the keys by the first word, which rules out subcommands and a foreign server's commands.
	return command.Lookup(cmd.Args[0]) == cmd.Spec && cmd.Spec.HasKeys(cmd.Args)
}
