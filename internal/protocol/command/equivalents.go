package command

import (
	"slices"
	"strings"
)

// Equivalent names commands of Redis whose work one of ring-cache's own commands does. Rules that were written for
// Redis do not know ours, so whoever denies one of these means to deny ours as well.
//
// Commands that only describe the cluster, such as RING STATUS, have none: they show no key and change nothing.
type Equivalent struct {
	Redis []ID

	// If words is set, it applies only while the argument at this position is one of them.
	at    int
	words []string
}

// AppliesTo reports whether a call with these arguments does the work of e.Redis.
func (e Equivalent) AppliesTo(args [][]byte) bool {
	if e.words == nil {
		return true
	}

	return (e.at < len(args)) && slices.ContainsFunc(e.words, func(word string) bool { return strings.EqualFold(word, string(args[e.at])) })
}

// Equivalents returns those of a command or subcommand. Do not modify them.
func (id ID) Equivalents() []Equivalent { return equivalents[id] }

// OwnEquivalents returns the commands of ring-cache that do, with any arguments, the work of a command of Redis or
// of one of its subcommands.
func OwnEquivalents(redis ID) (own []ID) {
	isMeant := func(id ID) bool {
		parent := ByID(id).Parent
		return (id == redis) || ((parent != nil) && (parent.ID == redis))
	}

	for id, all := range equivalents {
		if slices.ContainsFunc(all, func(e Equivalent) bool { return (e.words == nil) && slices.ContainsFunc(e.Redis, isMeant) }) {
			own = append(own, ID(id))
		}
	}

	return own
}

func like(redis ...ID) []Equivalent { return []Equivalent{{Redis: redis}} }

func likeWith(at int, words string, redis ...ID) Equivalent {
	return Equivalent{Redis: redis, at: at, words: strings.Fields(words)}
}

var equivalents = [NumCommands][]Equivalent{
	// These show the names of keys.
	RingBrowse:     like(Keys, Scan),
	RingBigKeys:    like(Keys, Scan),
	RingProtection: like(Keys, Scan),
	RingHotKeys:    like(Keys, Scan, HotKeysGet),
	RingHot:        like(Keys, Scan, HotKeysGet, ConfigSet),
	RingInspect:    {likeWith(2, "LOGS", SlowLogGet, CommandLogGet)},
	HotKeysReport:  like(Scan), // the SDK sends it, and applications are usually denied KEYS as part of @dangerous

	// These read or write one key.
	RingWhy:     like(Exists),
	RingPeek:    like(Exists, Type),
	HotKeysCopy: like(Get),
	RingOffer:   like(Set, Restore),
	RingMeta:    {likeWith(3, "mg me", Get), likeWith(3, "ms", Set), likeWith(3, "md", Del), likeWith(3, "ma", IncrBy)},

	// These delete many keys, or stop nodes.
	DelPrefix:   like(FlushAll, FlushDB, Del, Unlink),
	RingStop:    like(Shutdown, FlushAll),
	RingRestart: like(Shutdown),
	RingDrain:   like(Shutdown, ClusterSetSlot),

	// These read or change settings.
	RingRules:    like(ConfigGet),
	RingMaxValue: like(ConfigSet),
	RingProtect:  like(ConfigSet),
	RingOutage:   like(ConfigSet),
	RingCompress: like(ConfigSet),
	RingClass:    like(ConfigSet),
	RingMigrate:  like(ConfigSet),
	RingTrust:    like(ConfigSet),
	RingLink:     {likeWith(2, "ADD PAUSE RESUME REMOVE", ConfigSet)},
	RingStep:     {likeWith(2, "HOLD RELEASE BACK", ConfigSet)},

	// These move slots, or change the members.
	RingPin:     like(ClusterSetSlot),
	RingUnpin:   like(ClusterSetSlot),
	RingGroup:   like(ClusterSetSlot),
	RingUngroup: like(ClusterSetSlot),
	RingWeight:  like(ClusterSetSlot, ConfigSet),
	RingForget:  like(ClusterForget),
}
