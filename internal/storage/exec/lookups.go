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

// MissCost says what it costs if a command takes a key for absent that exists elsewhere.
type MissCost uint8

const (
	// MissIsFree is for commands that replace or invalidate a key, whatever it holds.
	MissIsFree MissCost = iota
	// MissIsALoad is for reads. The application loads the value again, if it can: a session would end.
	MissIsALoad
	// MissIsWrong is for commands that depend on whether the key exists. A lock would be granted twice, a counter
	// begin anew, a hash lose its other fields, and a session that is renewed count as ended.
	MissIsWrong
)

// CostOfMiss classifies a command. EXPIRE with a time that has passed is a delete, and a script may do anything.
func CostOfMiss(eng *engine.Engine, cmd *command.Command, args [][]byte) MissCost {
	if cmd.Subs != nil && len(args) > 1 {
		if sub := cmd.Sub(args[1]); sub != nil {
			cmd = sub
		}
	}

	switch id := cmd.ID; {
	case id.Is(command.Script), id == command.Exists, id == command.Persist, id == command.HPersist:
		return MissIsWrong
	case cmd.Flags.Has(command.ReadOnly), id == command.GetEx, id == command.HGetEx:
		return MissIsALoad
	case id == command.RingMeta:
		return costOfMetaMiss(args[3], args[5:])
	case id.Is(command.ChangesTTL), fieldUnits[id] != noExpire:
		if endsWithin(eng, args[2], cmp.Or(units[id], fieldUnits[id]), 0) {
			return MissIsFree
		}
		return MissIsWrong
	case !cmd.Flags.Has(command.Write), cmd.Overwrites(args), id.Is(command.Invalidates):
		return MissIsFree
	case id == command.RingOffer, id == command.RingLatch: // moving in has its own rules for absent keys
		return MissIsFree
	}

	return MissIsWrong
}

// endsWithin reports whether an argument is a time that is no more than so many ms in the future.
func endsWithin(eng *engine.Engine, arg []byte, unit expireUnit, millis int64) bool {
	n, ok := resp.ParseInt(arg)
	if !ok {
		return false
	}

	switch unit {
	case relSeconds:
		return n <= millis/1000
	case relMillis:
		return n <= millis
	case absSeconds:
		return n <= (eng.Lead().ToWall(eng.Now())+millis)/1000
	case absMillis:
		return n <= eng.Lead().ToWall(eng.Now())+millis
	}

	return false
}

// costOfMetaMiss is CostOfMiss for memcached's meta commands.
func costOfMetaMiss(verb []byte, flags [][]byte) MissCost {
	has := func(prefix string) bool {
		return slices.ContainsFunc(flags, func(flag []byte) bool { return bytes.HasPrefix(flag, []byte(prefix)) })
	}

	// The flag N of a get creates a lease, which only says who loads the value.
	isPlainSet := (string(verb) == "ms") && !has("C") && (!has("M") || has("MS") || has("Ms"))
	switch {
	case (string(verb) == "me") || (string(verb) == "mg"):
		return MissIsALoad
	case (string(verb) == "md") || isPlainSet:
		return MissIsFree
	}

	return MissIsWrong
}
