package exec

import (
	"bytes"
	"cmp"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/memcache"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// A command that may write and finds no key counts as a change of that key: another node may have it, and must not
// keep it as it was. A renewal is the exception. Applications renew their sessions all the time, also at a stand-in that
// lacks them, and that must not end them where they are.

// revokesWithin is the TTL, in ms, below which a command is meant to end its key rather than to keep it.
const revokesWithin = 2000

// mayRenew has the commands that isRenewal has to look at.
var mayRenew = [command.NumCommands]bool{
	command.Expire: true, command.PExpire: true, command.ExpireAt: true, command.PExpireAt: true,
	command.HExpire: true, command.HPExpire: true, command.HExpireAt: true, command.HPExpireAt: true,
	command.Persist: true, command.HPersist: true, command.GetEx: true, command.HGetEx: true, command.RingMeta: true,
}

// isRenewal tells whether a command of mayRenew only reads its key, or lets it live on.
func (c *Call) isRenewal() bool {
	id := c.Cmd.ID
	if id == command.RingMeta {
		return c.isMetaRenewal(c.Args[3], c.Args[5:])
	}

	options := c.Args[2:]
	if unit := cmp.Or(units[id], fieldUnits[id]); unit != noExpire {
		if endsWithin(c.Eng, options[0], unit, revokesWithin-1) {
			return false
		}
		options = options[1:]
	}

	for i, word := range options {
		switch unit := unitOf(word); {
		case is(word, "FIELDS"):
			return true
		case is(word, "NX"), is(word, "LT"): // they ask for a first or a shorter TTL
			return false
		case (unit != noExpire) && (i+1 < len(options)) && endsWithin(c.Eng, options[i+1], unit, revokesWithin-1):
			return false
		}
	}
	return true
}

// isMetaRenewal is isRenewal for memcached's meta commands, in which a TTL of 0 is none, and a long one is a point in time.
func (c *Call) isMetaRenewal(verb []byte, flags [][]byte) bool {
	for _, flag := range flags {
		ttl, sets := bytes.CutPrefix(flag, []byte("T"))
		seconds, _ := resp.ParseInt(ttl)
		unit := relSeconds
		if seconds > memcache.MaxRelative {
			unit = absSeconds
		}

		if sets && (seconds != 0) && endsWithin(c.Eng, ttl, unit, revokesWithin-1) {
			return false
		}
	}

	return (string(verb) == "mg") || (string(verb) == "me")
}
