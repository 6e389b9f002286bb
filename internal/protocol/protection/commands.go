package protection

import (
	"bytes"
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/command"
)

// Use is what a command is to the rules.
type Use uint8

// The uses. Any other command that writes is a store or a delete by what it leaves.
const (
	Other      = Use(command.NoMiss)
	ReadValue  = Use(command.MissNull)
	ReadValues = Use(command.MissNullPerKey)
	ReadFields = Use(command.MissNullPerField)
	ReadList   = Use(command.MissEmptyArray)
	ReadMap    = Use(command.MissEmptyMap)
	Delete     = Use(command.NumMisses) // also of a key that is missing
	Meta       = Delete + 1             // memcached's meta commands: see UseOf
)

// Uses has the use of each command.
var Uses = func() (of [command.NumCommands]Use) {
	for id := command.None + 1; id < command.NumCommands; id++ {
		switch {
		case id.Is(command.ByArguments):
			of[id] = Meta
		case id.Is(command.Invalidates):
			of[id] = Delete
		default:
			of[id] = Use(command.ByID(id).Miss)
		}
	}
	return of
}()

// Reads reports whether a use is a read that rules apply to.
func (u Use) Reads() bool { return u != Other && u != Delete }

// UseOf is Uses for commands whose arguments matter. Of the meta commands only a plain mg stays Meta:
// with the flags N and R the client takes part in memcached's own leases.
func UseOf(id command.ID, args [][]byte) Use {
	switch use := Uses[id]; {
	case use == Delete && id.Is(command.ChangesTTL):
		if ttl := args[2]; len(ttl) > 0 && (ttl[0] == '-' || ttl[0] == '0') {
			return Delete
		}
		return Other
	case use != Meta:
		return use
	case string(args[3]) == "md":
		return Delete
	case string(args[3]) != "mg":
		return Other
	}
	value := false
	for _, flag := range args[5:] {
		if bytes.HasPrefix(flag, []byte("N")) || bytes.HasPrefix(flag, []byte("R")) {
			return Other
		}
		value = value || bytes.HasPrefix(flag, []byte("v"))
	}
	if !value { // it only asks whether the key exists, or touches it
		return Other
	}
	return Meta
}

// OnlyAdds reports whether a command is SETNX or SET with NX, which leave an existing value alone.
func OnlyAdds(id command.ID, args [][]byte) bool {
	if id != command.Set || len(args) < 4 {
		return id == command.SetNX
	}
	return slices.ContainsFunc(args[3:], func(word []byte) bool { return bytes.EqualFold(word, []byte("NX")) })
}

// LooksMissing reports whether the encoded reply to a read may be that for a missing key; of several
// keys, for the first.
func LooksMissing(use Use, reply []byte) bool {
	body := reply[bytes.IndexByte(reply, '\n')+1:]
	switch {
	case use == Meta:
		return !bytes.HasPrefix(body, []byte("VA "))
	case (use == ReadFields || use == ReadValues) && reply[0] == '*' && len(body) > 0:
		reply = body
	}
	return reply[0] == '_' || reply[1] == '-' || reply[0] != '$' && reply[1] == '0'
}

// KeysOfRead returns the arguments of a read that are keys.
func KeysOfRead(id command.ID, args [][]byte) [][]byte {
	switch Uses[id] {
	case ReadValues:
		return args[1:]
	case Meta:
		return args[2:3]
	}
	return args[1:2]
}

// ReadsHash reports whether a command is a read of a hash, whose loader may well begin with a delete.
func ReadsHash(id command.ID) bool {
	return Uses[id].Reads() && command.ByID(id).Group == "hash"
}
