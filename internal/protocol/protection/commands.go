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
	Other      Use = iota
	ReadValue      // a miss is null
	ReadValues     // of several keys
	ReadFields     // a miss is a null for each field
	ReadList       // a miss is an empty array
	ReadMap        // a miss is an empty map
	Delete         // also of a key that is missing
	Meta           // memcached's meta commands: see UseOf
)

// Uses has the use of each command.
var Uses = func() (of [command.NumCommands]Use) {
	for use, names := range map[Use][]string{
		ReadValue:  {"get", "getex", "hget"},
		ReadValues: {"mget"},
		ReadFields: {"hmget"},
		ReadList:   {"hvals", "hkeys"},
		ReadMap:    {"hgetall"},
		Delete:     {"del", "unlink", "getdel", "delex", "delifeq", "expire", "pexpire", "expireat", "pexpireat", "hdel"},
	} {
		for _, name := range names {
			if cmd := command.Lookup([]byte(name)); cmd != nil {
				of[cmd.ID] = use
			}
		}
	}
	of[command.RingMeta] = Meta
	return of
}()

// Reads reports whether a use is a read that rules apply to.
func (u Use) Reads() bool { return u != Other && u != Delete }

// UseOf is Uses for commands whose arguments matter. Of the meta commands only a plain mg stays Meta:
// with the flags N and R the client takes part in memcached's own leases.
func UseOf(id command.ID, args [][]byte) Use {
	switch use := Uses[id]; {
	case use == Delete && (id == command.Expire || id == command.PExpire || id == command.ExpireAt || id == command.PExpireAt):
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
	return id == command.HGet || Uses[id] == ReadFields || Uses[id] == ReadList || Uses[id] == ReadMap
}
