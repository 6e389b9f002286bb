package protection

import (
	"bytes"
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/command"
)

// Write is what a command does to a key that it leaves in place. Of several commands on one key, the
// greatest describes them all.
type Write uint8

// The writes.
const (
	Touches  Write = iota // it changes only the TTL, or removes
	Amends                // it changes a part of the value
	Adds                  // it stores only a key that is missing
	Replaces              // it stores a whole value
	Counts                // it changes a number
	NumWrites
)

// WriteOf returns what a command that writes does.
func WriteOf(id command.ID, args [][]byte) Write {
	switch id {
	case command.Set, command.SetNX:
		if OnlyAdds(id, args) {
			return Adds
		}
		return Replaces
	case command.MSetNX:
		return Adds
	case command.SetEx, command.PSetEx, command.MSet, command.MSetEx, command.GetSet:
		return Replaces
	case command.Incr, command.Decr, command.IncrBy, command.DecrBy, command.IncrByFloat, command.IncrEx,
		command.HIncrBy, command.HIncrByFloat, command.ZIncrBy:
		return Counts
	case command.Persist, command.HExpire, command.HPExpire, command.HExpireAt, command.HPExpireAt, command.RingLatch:
		return Touches
	case command.RingMeta:
		return writeOfMeta(args[3], args[5:])
	}

	if Uses[id] != Other {
		return Touches
	}
	return Amends
}

func writeOfMeta(verb []byte, flags [][]byte) Write {
	switch {
	case string(verb) == "ma":
		return Counts
	case string(verb) != "ms":
		return Touches
	case slices.ContainsFunc(flags, func(flag []byte) bool { return bytes.EqualFold(flag, []byte("ME")) }):
		return Adds
	}
	return Replaces
}

// Checks reports whether a command tells that a key exists without returning its value.
func Checks(id command.ID, args [][]byte) bool {
	switch id {
	case command.Exists, command.Type, command.TTL, command.PTTL, command.StrLen, command.HExists, command.HLen:
		return true
	case command.RingMeta:
		return string(args[3]) == "mg" && UseOf(id, args) == Other
	}
	return false
}
