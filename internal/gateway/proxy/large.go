package proxy

import (
	"hash/maphash"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// Reads whose last reply was large have connections of their own (respclient/large.go). This file finds them, and keeps
// each client's order between the two kinds.

// largeReads remembers those reads by command, database and key. HGET is small although HGETALL of its key is not.
type largeReads struct {
	seed    maphash.Seed
	replies respclient.LargeReplies
}

func (t *largeReads) hash(id command.ID, db dbkey.DB, key []byte) uint64 {
	const odd = 0x9e3779b97f4a7c15 // spreads the two small numbers over all bits

	return maphash.Bytes(t.seed, key) + (uint64(id)<<32|uint64(db))*odd
}

// ofKey returns the size of the reply to a command on one key if it is known to be large, or else 0.
func (t *largeReads) ofKey(id command.ID, db dbkey.DB, key []byte) int {
	if !t.replies.Any() {
		return 0
	}

	return t.replies.Expected(t.hash(id, db, key))
}

// expected is ofKey for any command. Writes have 0, since they stay where they are.
func (t *largeReads) expected(cmd *Command) (bytes int) {
	if !t.replies.Any() || len(cmd.Args) < 2 || !cmd.Spec.Flags.Has(command.ReadOnly) {
		return 0
	}

	if cmd.Spec.ID == command.MGet {
		for _, key := range cmd.Args[1:] {
			bytes += t.ofKey(command.Get, cmd.DB, key)
		}
	}

	return max(bytes, t.ofKey(cmd.Spec.ID, cmd.DB, cmd.Args[1]))
}

// noteStored spares a large string its first read among the small ones.
func (t *largeReads) noteStored(cmd *Command) {
	value := 2
	switch cmd.Spec.ID {
	case command.Set:
	case command.SetEx, command.PSetEx:
		value = 3
	default:
		return
	}

	if size := len(cmd.Args[value]); size > respclient.LargeReply {
		t.replies.Note(t.hash(command.Get, cmd.DB, cmd.Args[1]), size)
	}
}

// noteSize looks at the reply to a call of the request, which is its own or the GET of one of its keys.
func (r *request) noteSize(id command.ID, call *respclient.Call, reply []byte) {
	isLarge := len(reply) > respclient.LargeReply
	if (!isLarge && call.Expected == 0) || !call.Read {
		return
	}

	t := &r.c.p.large
	args := argsOf(call)
	if len(args) > 1 {
		t.replies.Note(t.hash(id, r.account.db, args[1]), len(reply))
	}

	if id == command.MGet && !isLarge {
		for _, key := range args[1:] {
			t.replies.Note(t.hash(command.Get, r.account.db, key), 0)
		}
	}
}

// laneFor chooses between the shared connections and those for large reads. The loop is locked.
//
// To change over, a client waits for its calls in flight. Small reads behind a large one need not, because their replies
// could not be sent before it anyway.
func (c *client) laneFor(r *request, shared *respclient.Pipeline) *respclient.Pipeline {
	if r.expected == 0 && (c.inFlight == 0 || c.pipe == shared) {
		return shared
	}

	large := shared.ForLarge()
	switch {
	case c.inFlight > 0 && c.p.protect.ruled.Load() && (c.pipe == shared || c.pipe == large):
		return c.pipe // one of those calls may wait for a load that this command ends
	case r.expected > 0, c.largeInFlight > 0 && r.cmd.Flags.Has(command.ReadOnly):
		return large
	}

	return shared
}
