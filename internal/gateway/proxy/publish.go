package proxy

import (
	"bytes"
	"slices"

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

// sendsPublishingScript reports whether a command or transaction has the source of a script that names PUBLISH or SPUBLISH.
// A digest does not show that, and if every EVALSHA waited, no pipeline of scripts would be one any more.
func (c *Command) sendsPublishingScript() bool {
	if c.sendsScript() {
		return namesPublish(c.Args[1])
	}

	return slices.ContainsFunc(c.Queued, func(queued Command) bool { return queued.sendsPublishingScript() })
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
	return cmd.publishes() || (sh.sharded() && cmd.sendsPublishingScript())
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
