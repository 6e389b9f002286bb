package exec

import "github.com/ringcache/ringcache/internal/protocol/command"

// For eviction, a command is a use of a key exactly if it is one in Valkey. A command that only reads
// chooses between the lookups of Txn that count and those that do not. A command that may write is one
// use of each key that it finds, whatever its handler does then.

// leavesUsage has the commands that may write, but come from a move between caches and not from an application.
var leavesUsage = [command.NumCommands]bool{
	command.RingLatch: true,
	command.RingOffer: true,
}

// runAsUse runs the handler of a command that may write.
func (c *Call) runAsUse() {
	c.Tx.BeginUse()
	if c.Tx.LeavesRecency() {
		c.eachKey(c.Tx.NoteUsage)
	}

	handlers[c.Cmd.ID](c)
	if c.work != nil {
		c.endWork()
	}

	if !c.Tx.UseIsSettled(c.Cmd.OneKey()) {
		c.eachKey(c.Tx.SettleUse)
	}
	c.Tx.EndUse()
}

func (c *Call) eachKey(do func(key []byte)) {
	if c.Cmd.OneKey() {
		do(c.Args[1])
		return
	}

	var room [32]int
	for _, k := range c.Cmd.AppendKeys(room[:0], c.Args) {
		do(c.Args[k])
	}
}
