package dispatch

import (
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// Refuses answers a command with an error, and says so, if it may write while the
// cluster stops.
func (d *Dispatcher) Refuses(cmd *command.Command, w *resp.Writer) bool {
	return d.guards.Stopping() && refuseWrite(cmd, w)
}

func refuseWrite(cmd *command.Command, w *resp.Writer) bool {
	write := cmd.MayWrite() && !cmd.Flags.Has(command.Internal)
	if write {
		w.Error("CLUSTERDOWN The cluster is stopping and only accepts read commands")
	}
	return write
}

// refusesIn is Refuses for a transaction, which is refused as a whole.
func (d *Dispatcher) refusesIn(t Transaction, w *resp.Writer) bool {
	if !d.guards.Stopping() {
		return false
	}

	for i := range t.Len() {
		if cmd, _ := t.Command(i); refuseWrite(cmd, w) {
			return true
		}
	}

	return false
}
