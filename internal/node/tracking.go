package node

import (
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/command"
	"github.com/ringcache/ringcache/internal/exec"
	"github.com/ringcache/ringcache/internal/notify"
)

// tracking connects the commands of sessions with the notifier.
type tracking struct {
	*notify.Notifier
	marked atomic.Int32 // sessions that a command has to be told of: see Mark
}

func (n *Node) openTracking() {
	n.track = &tracking{Notifier: notify.New(n.eng, n.o.TrackingKeys, func(channel, message []byte) {
		if n.front != nil {
			n.front.Publish(channel, message, false)
		}
	})}
}

// Notifier tells clients about changes of this node's keys. Keyspace events may be
// switched on once a Front is attached.
func (n *Node) Notifier() *notify.Notifier { return n.track.Notifier }

// Mark tells that a session needs, or no longer needs, that its commands are told
// of: it tracks, or leaves the recency of keys alone.
func (n *Node) Mark(_ Session, on bool) {
	if on {
		n.track.marked.Add(1)
	} else {
		n.track.marked.Add(-1)
	}
}

// attend is called under the hold of a command of a session that is marked.
func (n *Node) attend(s Session, c *exec.Call) {
	c.Tx.By(s.ID())
	if s.NoTouch() {
		c.Tx.LeaveRecency()
	}
	switch {
	case !s.Tracks():
	case exec.IsEval(c.Cmd.ID):
		// What the script reads, and as in Redis all keys that it was given once
		// it reads any.
		eval, given, slot := c.Cmd, c.Args, c.Slot
		c.Read = func(cmd *command.Command, args [][]byte) {
			if cmd.Flags.Has(command.ReadOnly) {
				n.track.note(s, cmd, args, slot)
				n.track.note(s, eval, given, slot)
			}
		}
	case c.Cmd.Flags.Has(command.ReadOnly):
		n.track.note(s, c.Cmd, c.Args, c.Slot)
	}
}

// note remembers the keys of a command that reads. Their slot is held.
func (t *tracking) note(s Session, cmd *command.Command, args [][]byte, slot uint16) {
	var room [32]int
	for _, k := range cmd.AppendKeys(room[:0], args) {
		t.Read(s.ID(), slot, args[k])
	}
}

// disown tells a session at once that the keys which a command has read are not
// to be kept: they were read at another node, where nobody will tell of changes.
func (n *Node) disown(s Session, cmd *command.Command, args [][]byte) {
	if s == nil || n.track.marked.Load() == 0 || !s.Tracks() || !cmd.Flags.Has(command.ReadOnly) && !exec.IsEval(cmd.ID) {
		return
	}
	for _, k := range cmd.AppendKeys(nil, args) {
		s.Invalidate(args[k], false)
	}
}
