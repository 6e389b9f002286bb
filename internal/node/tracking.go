package node

import (
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/storage/exec"
	"github.com/ringcache/ringcache/internal/storage/notify"
)

func (n *Node) openTracking() {
	n.track = notify.New(n.eng, n.o.TrackingKeys, func(channel, message []byte) {
		if n.front != nil {
			n.front.Publish(channel, message, false)
		}
	})
}

// Notifier tells clients about changes of this node's keys. Keyspace events may be
// switched on once a Front is attached.
func (n *Node) Notifier() *notify.Notifier { return n.track }

// Track is part of server.Handler.
func (n *Node) Track(s Session, prefixes []string) { n.track.Track(s, prefixes) }

// Untrack is part of server.Handler.
func (n *Node) Untrack(s Session) { n.track.Untrack(s.ID()) }

// trackReads applies CLIENT TRACKING and CLIENT NO-TOUCH to a command whose slot is locked.
func (n *Node) trackReads(s Session, c *exec.Call) {
	c.Tx.By(s.ID())
	if s.NoTouch() {
		c.Tx.LeaveRecency()
	}
	switch {
	case !s.Tracks():
	case c.Cmd.ID.Is(command.Script):
		c.Read = func(key []byte) { n.track.Read(s.ID(), ring.Slot(key), key) }
	case c.Cmd.Flags.Has(command.ReadOnly):
		n.noteRead(s, c.Cmd, c.Args)
	}
}

// noteRead remembers the keys of a command that reads. Their slots are held.
func (n *Node) noteRead(s Session, cmd *command.Command, args [][]byte) {
	var room [32]int
	for _, k := range cmd.AppendKeys(room[:0], args) {
		n.track.Read(s.ID(), ring.Slot(args[k]), args[k])
	}
}

// invalidateReads tells a tracking client not to cache what a forwarded command has read: the node
// that executed it will not report changes.
func invalidateReads(r *request) {
	if r.session == nil || !r.session.Tracks() || !r.cmd.Flags.Has(command.ReadOnly) && !r.cmd.ID.Is(command.Script) {
		return
	}
	for _, k := range r.cmd.AppendKeys(nil, r.args) {
		r.session.InvalidateKeys([]string{string(r.args[k])}, false)
	}
}
