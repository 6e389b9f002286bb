package command

import "slices"

// setCommands work on sets of members without an order.
var setCommands = group(Command{Group: "set", Since: "1.0.0", Categories: []string{"@set"}}, []*Command{
	{ID: SAdd, Usage: "SADD key member...", Flags: Write | DenyOOM | Fast, Traits: Amends, KeySpecs: keyAt(1, "RW", "insert"),
		Summary: "Adds members and returns how many are new.", Complexity: linear("number of members")},
	{ID: SRem, Usage: "SREM key member...", Flags: Write | Fast, Traits: Amends, KeySpecs: keyAt(1, "RW", "delete"),
		Summary: "Removes members, and with the last one the key.", Complexity: linear("number of members")},
	{ID: SCard, Usage: "SCARD key", Flags: ReadOnly | Fast, Traits: Inspects, KeySpecs: keyAt(1, "RO"),
		Summary: "Returns the number of members."},
	{ID: SIsMember, Usage: "SISMEMBER key member", Flags: ReadOnly | Fast, Traits: Inspects, KeySpecs: keyAt(1, "RO"),
		Summary: "Tells whether a set has a member."},
	{ID: SMIsMember, Usage: "SMISMEMBER key member...", Flags: ReadOnly | Fast, Traits: Inspects, KeySpecs: keyAt(1, "RO", "access"),
		Summary: "Tells for several members whether a set has them.", Since: "6.2.0", Complexity: linear("number of members")},
	{ID: SMembers, Usage: "SMEMBERS key", Flags: ReadOnly, Traits: Inspects, KeySpecs: keyAt(1, "RO", "access"), Tips: []string{orderVaries},
		Summary: "Returns all members.", Complexity: linear("size of the set")},
	{ID: SRandMember, Usage: "SRANDMEMBER key [count:int]@2.6.0", Flags: ReadOnly, Traits: Inspects, KeySpecs: keyAt(1, "RO", "access"),
		Tips:    []string{outputVaries},
		Summary: "Returns random members.", Complexity: linear("count")},
	{ID: SPop, Usage: "SPOP key [count:int]@3.2.0", Flags: Write | Fast, Traits: Amends, KeySpecs: keyAt(1, "RW", "access", "delete"),
		Tips:    []string{outputVaries},
		Summary: "Removes random members and returns them.", Complexity: linear("count")},
	{ID: SScan, Usage: "SSCAN key " + scanOptions, Flags: ReadOnly, Traits: Inspects, KeySpecs: keyAt(1, "RO", "access"), Tips: []string{outputVaries},
		Summary: "Iterates over the members.", Since: "2.8.0", Complexity: linear("count")},
	{ID: SMove, Usage: "SMOVE source:key destination:key member", Flags: Write | Fast, Traits: Amends, KeySpecs: movesElement,
		Summary: "Moves a member from one set to another."},
	{ID: SUnion, Usage: "SUNION key...", Flags: ReadOnly, Traits: Inspects, KeySpecs: keysFrom(1, 1, "RO", "access"), Tips: []string{orderVaries},
		Summary: "Returns the members that any of the sets has.", Complexity: linear("size of all sets")},
	{ID: SInter, Usage: "SINTER key...", Flags: ReadOnly, Traits: Inspects, KeySpecs: keysFrom(1, 1, "RO", "access"), Tips: []string{orderVaries},
		Summary: "Returns the members that all the sets have.", Complexity: intersecting},
	{ID: SDiff, Usage: "SDIFF key...", Flags: ReadOnly, Traits: Inspects, KeySpecs: keysFrom(1, 1, "RO", "access"), Tips: []string{orderVaries},
		Summary: "Returns the members that only the first set has.", Complexity: linear("size of all sets")},
	{ID: SInterCard, Usage: "SINTERCARD numkeys:int key... [LIMIT limit:int]", Flags: ReadOnly, Traits: Inspects, KeySpecs: keysCounted(1, 1, "RO", "access"),
		Summary: "Counts the members that all the sets have.", Since: "7.0.0", Complexity: intersecting},
	{ID: SUnionStore, Usage: "SUNIONSTORE destination:key key...", Flags: Write | DenyOOM, Traits: Amends, KeySpecs: storesFromKeys("OW"),
		Summary: "Stores the result of SUNION.", Complexity: linear("size of all sets")},
	{ID: SInterStore, Usage: "SINTERSTORE destination:key key...", Flags: Write | DenyOOM, Traits: Amends, KeySpecs: storesFromKeys("RW"),
		Summary: "Stores the result of SINTER.", Complexity: intersecting},
	{ID: SDiffStore, Usage: "SDIFFSTORE destination:key key...", Flags: Write | DenyOOM, Traits: Amends, KeySpecs: storesFromKeys("OW"),
		Summary: "Stores the result of SDIFF.", Complexity: linear("size of all sets")},
})

const intersecting = "O(N*M) where N is the size of the smallest set and M the number of sets"

// movesElement are the keys of a command that takes an element from one and adds it to the other.
var movesElement = slices.Concat(keyAt(1, "RW", "access", "delete"), keyAt(2, "RW", "insert"))

func storesFromKeys(access string) []KeySpec {
	return slices.Concat(keyAt(1, access, "update"), keysFrom(2, 1, "RO", "access"))
}
