package exec

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// fieldUnits is units for the commands that set the deadlines of hash fields.
var fieldUnits = [command.NumCommands]expireUnit{
	command.HExpire: relSeconds, command.HExpireAt: absSeconds,
	command.HPExpire: relMillis, command.HPExpireAt: absMillis,
}

// ReadsOrRenews reports whether a command only reads its keys or gives them a later end, so that it is meant to
// leave a missing key alone. EXPIRE with a time that has passed is a delete, and a script may do anything.
func ReadsOrRenews(eng *engine.Engine, cmd *command.Command, args [][]byte) bool {
	if cmd.Subs != nil && len(args) > 1 {
		if sub := cmd.Sub(args[1]); sub != nil {
			cmd = sub
		}
	}

	switch id := cmd.ID; {
	case id.Is(command.Script):
		return false
	case cmd.Flags.Has(command.ReadOnly), id == command.Persist, id == command.HPersist, id == command.GetEx, id == command.HGetEx:
		return true
	case id.Is(command.ChangesTTL), fieldUnits[id] != noExpire:
		return !hasPassed(eng, args[2], cmp.Or(units[id], fieldUnits[id]))
	case id == command.RingMeta:
		return metaReadsOrRenews(args[3], args[5:])
	}

	return false
}

// hasPassed reports whether an argument is a time that is not in the future.
func hasPassed(eng *engine.Engine, arg []byte, unit expireUnit) bool {
	n, ok := resp.ParseInt(arg)
	if !ok {
		return false
	}

	switch unit {
	case relSeconds, relMillis:
		return n <= 0
	case absSeconds:
		return n <= eng.Lead().ToWall(eng.Now())/1000
	case absMillis:
		return n <= eng.Lead().ToWall(eng.Now())
	}

	return false
}

// metaReadsOrRenews is ReadsOrRenews for memcached's meta commands. The flag N creates a missing key.
func metaReadsOrRenews(verb []byte, flags [][]byte) bool {
	creates := func(flag []byte) bool { return bytes.HasPrefix(flag, []byte("N")) }

	return string(verb) == "me" || (string(verb) == "mg" && !slices.ContainsFunc(flags, creates))
}
