package proxy

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/protocol/command"
)

// An application stores a value, and publishes in the same pipeline that it has done so. Whoever hears that must find the
// value. In a cluster the two commands go to different nodes, or the write is redirected and the message is not. So a message
// waits until the earlier writes of its client have been answered. A pipeline of nothing but messages waits for nothing.

func isMessage(id command.ID) bool { return id == command.Publish || id == command.SPublish }

// publishes reports whether a command is a message, or a transaction with one.
func (c *Command) publishes() bool {
	return isMessage(c.Spec.ID) || slices.ContainsFunc(c.Queued, func(queued Command) bool { return isMessage(queued.Spec.ID) })
}

// publishingScripts records the digests of the scripts that name PUBLISH or SPUBLISH, since a digest does not show that.
// A digest whose source the proxy has never seen counts as one that does not. Clients send a source only after NOSCRIPT,
// so after a restart of the proxy that is every digest, and if they all waited, no pipeline of scripts would be one any more.
//
// It is a Bloom filter of 128 KiB, which needs no lock and forgets nothing: a flood of generated scripts cannot push out
// one that is in use. It errs only by making a script wait needlessly, one in 100 after 100,000 different ones that publish.
type publishingScripts struct {
	words [publishingBits / 64]atomic.Uint64
}

const publishingBits = 1 << 20

// bitsOf returns a digest's places in the filter. Its bytes are evenly spread already.
func bitsOf(d digest) (bits [4]uint32) {
	for i := range bits {
		bits[i] = binary.LittleEndian.Uint32(d[4*i:]) % publishingBits
	}

	return bits
}

// note looks at the sources in a command or transaction.
func (p *publishingScripts) note(cmd *Command) {
	for i := range cmd.Queued {
		p.note(&cmd.Queued[i])
	}

	source, has := cmd.source()
	if !has || !namesPublish(source) {
		return
	}

	// It writes only once, since all loops read the filter.
	if d := digestOf(source); !p.has(d) {
		for _, bit := range bitsOf(d) {
			p.words[bit/64].Or(1 << (bit % 64))
		}
	}
}

func (p *publishingScripts) has(d digest) bool {
	for _, bit := range bitsOf(d) {
		if (p.words[bit/64].Load() & (1 << (bit % 64))) == 0 {
			return false
		}
	}

	return true
}

// runBy reports whether a command or transaction runs such a script, by its source or by its digest.
func (p *publishingScripts) runBy(cmd *Command) bool {
	if cmd.sendsScript() {
		return namesPublish(cmd.Args[1])
	}
	if d, calls := cmd.callsScript(); calls {
		return p.has(d)
	}

	for i := range cmd.Queued {
		if p.runBy(&cmd.Queued[i]) {
			return true
		}
	}

	return false
}

// namesPublish ignores the case, and makes no copy of the source.
func namesPublish(source []byte) bool {
	const word = "publish"

	for i := range len(source) - len(word) + 1 {
		if ((source[i] == 'p') || (source[i] == 'P')) && bytes.EqualFold(source[i:i+len(word)], []byte(word)) {
			return true
		}
	}

	return false
}

// mayStore reports whether a later message has to wait for a command.
func mayStore(cmd *command.Command) bool {
	return !cmd.Flags.Has(command.ReadOnly) && !isMessage(cmd.ID)
}

// wouldOvertake reports whether a command is a message that cannot be sent yet. The loop is locked.
func (c *client) wouldOvertake(sh *shape, cmd *Command) bool {
	if (c.storing == 0) || !sh.cluster {
		return false
	}

	// A script keeps its order with the writes of its slot, and an unsharded cluster has only one.
	return cmd.publishes() || (sh.sharded() && c.p.publishing.runBy(cmd))
}

// awaitStores waits until a command would overtake no write, and reports whether it had to. Reads stay in flight,
// since one of them may wait for a load that a later command of the client ends.
func (c *client) awaitStores(sh *shape, cmd *Command) (waited bool) {
	c.loop.Lock()
	defer c.loop.Unlock()

	if !c.wouldOvertake(sh, cmd) {
		return false
	}

	c.loop.Flush()
	for c.storing > 0 {
		c.drained.Wait()
	}

	// The commands behind this one have waited too, and a long pipeline waits once for each message. That is no fault of
	// a node, so their time counts from here. A write that has failed gives them no new time.
	c.progress = max(c.progress, c.storedAt)

	return true
}
