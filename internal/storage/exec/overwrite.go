package exec

import "github.com/ringcache/ringcache/internal/protocol/command"

// overwrites has the commands that store a whole value from their arguments, even if they look at the
// old one first. All other writes are edits; see engine.Txn.Edits.
var overwrites = [command.NumCommands]bool{
	command.Set:     true,
	command.SetNX:   true,
	command.SetEx:   true,
	command.PSetEx:  true,
	command.GetSet:  true,
	command.MSet:    true,
	command.MSetNX:  true,
	command.MSetEx:  true,
	command.Restore: true,
}
