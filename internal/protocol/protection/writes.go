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
	switch {
	case id.Is(command.Adds), OnlyAdds(id, args):
		return Adds
	case id.Is(command.Replaces):
		return Replaces
	case id.Is(command.Counts):
		return Counts
	case id.Is(command.ByArguments):
		return writeOfMeta(args[3], args[5:])
	case id.Is(command.ChangesTTL | command.Marks), Uses[id] != Other:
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
	if id.Is(command.ByArguments) {
		return string(args[3]) == "mg" && UseOf(id, args) == Other
	}
	return id.Is(command.Checks)
}
