package dispatch

import (
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/storage/exec"
)

// Track is part of server.Handler.
func (d *Dispatcher) Track(s Session, prefixes []string) { d.observers.Tracking.Track(s, prefixes) }

// Untrack is part of server.Handler.
func (d *Dispatcher) Untrack(s Session) { d.observers.Tracking.Untrack(s.ID()) }

// trackReads applies CLIENT TRACKING and CLIENT NO-TOUCH to a command whose slot is locked.
func (d *Dispatcher) trackReads(s Session, c *exec.Call) {
	c.Tx.By(s.ID())
	if s.NoTouch() {
		c.Tx.LeaveRecency()
	}
	switch {
	case !s.Tracks():
	case c.Cmd.ID.Is(command.Script):
		c.Read = func(key []byte) { d.observers.Tracking.Read(s.ID(), d.eng.Sharding.Slot(key), key) }
	case c.Cmd.Flags.Has(command.ReadOnly):
		d.noteRead(s, c.Cmd, c.Args)
	}
}

// noteRead remembers the keys of a command that reads. Their slots are held.
func (d *Dispatcher) noteRead(s Session, cmd *command.Command, args [][]byte) {
	var room [32]int
	for _, k := range cmd.AppendKeys(room[:0], args) {
		d.observers.Tracking.Read(s.ID(), d.eng.Sharding.Slot(args[k]), args[k])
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
