package proxy

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// Cache frameworks wrap a batch of reads or writes in MULTI to save round trips, not for atomicity, and some
// clients do so with every pipeline. This file says which transactions are split by slot.

// Splitting is the setting split-transactions.
type Splitting string

// The values of Splitting. No transaction is split after WATCH.
const (
	SplitWrites  Splitting = "on" // those that can be repeated after a partial failure
	SplitNothing Splitting = "off"
	SplitAll     Splitting = "all"
)

const errCrossSlotExec = errCrossSlot + "; the proxy splits no transaction after WATCH, and by default only one that has nothing but reads, " +
	"or nothing but unconditional writes, deletes and expiries; " +
	"set split-transactions to all (then a transaction is atomic only per slot, and a retry may count twice), " +
	"use " + unshardedCluster + ", or give the keys one {hash tag}"

func (p *Proxy) splitting() Splitting { return p.splitMode.Load().(Splitting) }

func (p *Proxy) setSplitting(value string) error {
	words := map[string]Splitting{"on": SplitWrites, "yes": SplitWrites, "off": SplitNothing, "no": SplitNothing, "all": SplitAll}
	mode, known := words[strings.ToLower(value)]
	if !known {
		return errors.New("argument must be on, off or all")
	}

	p.splitMode.Store(mode)
	return nil
}

// allowSplit marks a transaction that may be split if its keys are in several slots.
func (c *client) allowSplit(exec *Command) {
	mode := c.p.splitting()
	if c.sentWatch || mode == SplitNothing || (c.p.sides[New].sharding() == ring.Unsharded && c.p.o.Plan == nil) {
		return
	}

	reads := isBatchRead(exec.Queued)
	exec.isBatch = mode == SplitAll || reads || isBatchWrite(exec.Queued)

	// A client that tracks fills its cache by such reads, and a rehearsal would triple their round trips.
	exec.abortsWhole = mode == SplitAll && !(reads && c.s.Tracks())
}

// isBatchRead reports whether a transaction changes nothing. Its reads are then no snapshot, like those of a split MGET.
func isBatchRead(queued []Command) bool {
	return !slices.ContainsFunc(queued, func(c Command) bool {
		id := c.Spec.ID
		return !c.Spec.Flags.Has(command.ReadOnly) && id != command.Ping && id != command.Echo && id != command.Time && id != command.Select
	})
}

// isUnconditional reports whether a command has the same effect whatever its keys hold, so that a
// batch of them can be repeated after a partial failure.
func isUnconditional(c Command) bool {
	switch c.Spec.Name {
	case "mset":
		return len(c.Args)%2 == 1
	case "del", "unlink", "persist", "hset", "hmset", "hdel", "sadd", "srem", "zrem":
		return c.Spec.Parent == nil
	case "expire", "pexpire", "expireat", "pexpireat":
		return len(c.Args) == 3
	case "zadd": // options stand before the first score
		_, err := strconv.ParseFloat(string(c.Args[2]), 64)
		return err == nil
	}
	return c.Spec.Overwrites(c.Args)
}

// isBatchWrite reports whether a transaction holds nothing but unconditional writes.
func isBatchWrite(queued []Command) bool {
	return !slices.ContainsFunc(queued, func(c Command) bool { return !isUnconditional(c) })
}

// spreadError turns an error in place of EXEC's reply into one for each command; see expectsReplies.
func (r *request) spreadError() {
	const longTexts = 64 << 10 // beyond that, the reply would be far larger than the request
	failure := decode(r.reply.Buf).Text()
	w := r.writer()
	w.Array(int(r.queued))
	for range r.queued {
		w.Error(failure)
		if len(w.Buf) > longTexts {
			failure = resp.ReplyError(failure).Code()
		}
	}
	r.reply.Buf = w.Buf
}

// expectsReplies reports whether a client may take any reply to EXEC for an array. phpredis before
// version 6 does, and after an error waits for the elements until its timeout, a minute by default.
// It cannot be told from other clients that give no library name.
func (c *client) expectsReplies(proto int) bool { return proto == 2 && c.s.Library() == "" }
