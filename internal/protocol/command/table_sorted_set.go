package command

import "slices"

const (
	limitOption    = "[LIMIT (offset:int count:int)]"
	combineOptions = "numkeys:int key... [WEIGHTS weight:int...] [AGGREGATE aggregate=(SUM | MIN | MAX)]"

	logarithmic = "O(log N) where N is the size of the set"
	perMember   = "O(M log N) for M members in a set of N"
	ranging     = "O(log N + M) for M members in a set of N"
	sorting     = "O(N log N) where N is the size of all sets"
)

var (
	readsKey          = keyAt(1, "RO", "access")
	readsCounted      = keysCounted(1, 1, "RO", "access")
	storesFromCounted = slices.Concat(keyAt(1, "OW", "update"), keysCounted(2, 1, "RO", "access"))
)

// sortedSetCommands work on sets whose members are ordered by a score.
var sortedSetCommands = group(Command{Group: "sorted-set", Categories: []string{"@sortedset"}}, []*Command{
	{ID: ZAdd, Usage: "ZADD key condition=[NX | XX]@3.0.2 comparison=[GT | LT]@6.2.0 [change=CH]@3.0.2 [increment=INCR]@3.0.2 " +
		"(score:double member)...",
		Flags: Write | DenyOOM | Fast, Traits: Amends, KeySpecs: keyAt(1, "RW", "update"),
		Summary: "Adds members or changes their scores.", Since: "1.2.0", Complexity: perMember},
	{ID: ZIncrBy, Usage: "ZINCRBY key increment:int member", Flags: Write | DenyOOM | Fast, Traits: Counts, KeySpecs: keyAt(1, "RW", "access", "update"),
		Summary: "Adds to the score of a member.", Since: "1.2.0", Complexity: logarithmic},
	{ID: ZRem, Usage: "ZREM key member...", Flags: Write | Fast, Traits: Amends, KeySpecs: keyAt(1, "RW", "delete"),
		Summary: "Removes members, and with the last one the key.", Since: "1.2.0", Complexity: perMember},
	{ID: ZCard, Usage: "ZCARD key", Flags: ReadOnly | Fast, Traits: Inspects, KeySpecs: keyAt(1, "RO"),
		Summary: "Returns the number of members.", Since: "1.2.0"},
	{ID: ZScore, Usage: "ZSCORE key member", Flags: ReadOnly | Fast, Traits: Inspects, KeySpecs: readsKey,
		Summary: "Returns the score of a member.", Since: "1.2.0"},
	{ID: ZMScore, Usage: "ZMSCORE key member...", Flags: ReadOnly | Fast, Traits: Inspects, KeySpecs: readsKey,
		Summary: "Returns the scores of several members.", Since: "6.2.0", Complexity: linear("number of members")},
	{ID: ZRank, Usage: "ZRANK key member [WITHSCORE]@7.2.0", Flags: ReadOnly | Fast, Traits: Inspects, KeySpecs: readsKey,
		Summary: "Returns the position of a member, from the lowest score.", Since: "2.0.0", Complexity: logarithmic},
	{ID: ZRevRank, Usage: "ZREVRANK key member [WITHSCORE]@7.2.0", Flags: ReadOnly | Fast, Traits: Inspects, KeySpecs: readsKey,
		Summary: "Returns the position of a member, from the highest score.", Since: "2.0.0", Complexity: logarithmic},
	{ID: ZCount, Usage: "ZCOUNT key min:double max:double", Flags: ReadOnly | Fast, Traits: Inspects, KeySpecs: readsKey,
		Summary: "Counts the members in a range of scores.", Since: "2.0.0", Complexity: logarithmic},
	{ID: ZLexCount, Usage: "ZLEXCOUNT key min max", Flags: ReadOnly | Fast, Traits: Inspects, KeySpecs: readsKey,
		Summary: "Counts the members in a range of names.", Since: "2.8.9", Complexity: logarithmic},
	{ID: ZRange, Usage: "ZRANGE key start stop sortby=[BYSCORE | BYLEX]@6.2.0 [REV]@6.2.0 " + limitOption + "@6.2.0 [WITHSCORES]",
		Flags: ReadOnly, Traits: Inspects, KeySpecs: readsKey,
		Summary: "Returns a range of members by position, score or name.", Since: "1.2.0", Complexity: ranging},
	{ID: ZRangeStore, Usage: "ZRANGESTORE dst:key src:key min max sortby=[BYSCORE | BYLEX] [REV] " + limitOption,
		Flags: Write | DenyOOM, Traits: Amends, KeySpecs: slices.Concat(keyAt(1, "OW", "update"), keyAt(2, "RO", "access")),
		Summary: "Stores the result of ZRANGE.", Since: "6.2.0", Complexity: perMember},
	oldRange(ZRevRange, "ZREVRANGE key start:int stop:int [WITHSCORES]", "1.2.0", "position, from the highest score", "REV"),
	oldRange(ZRangeByScore, "ZRANGEBYSCORE key min:double max:double [WITHSCORES]@2.0.0 "+limitOption, "1.0.5", "score", "BYSCORE"),
	oldRange(ZRevRangeByScore, "ZREVRANGEBYSCORE key max:double min:double [WITHSCORES] "+limitOption, "2.2.0", "score, descending", "BYSCORE REV"),
	oldRange(ZRangeByLex, "ZRANGEBYLEX key min max "+limitOption, "2.8.9", "name", "BYLEX"),
	oldRange(ZRevRangeByLex, "ZREVRANGEBYLEX key max min "+limitOption, "2.8.9", "name, descending", "BYLEX REV"),
	{ID: ZRemRangeByRank, Usage: "ZREMRANGEBYRANK key start:int stop:int", Flags: Write, Traits: Amends, KeySpecs: keyAt(1, "RW", "delete"),
		Summary: "Removes a range of members by position.", Since: "2.0.0", Complexity: perMember},
	{ID: ZRemRangeByScore, Usage: "ZREMRANGEBYSCORE key min:double max:double", Flags: Write, Traits: Amends, KeySpecs: keyAt(1, "RW", "delete"),
		Summary: "Removes a range of members by score.", Since: "1.2.0", Complexity: perMember},
	{ID: ZRemRangeByLex, Usage: "ZREMRANGEBYLEX key min max", Flags: Write, Traits: Amends, KeySpecs: keyAt(1, "RW", "delete"),
		Summary: "Removes a range of members by name.", Since: "2.8.9", Complexity: perMember},
	{ID: ZPopMin, Usage: "ZPOPMIN key [count:int]", Flags: Write | Fast, Traits: Amends, KeySpecs: keyAt(1, "RW", "access", "delete"),
		Summary: "Removes the members with the lowest scores and returns them.", Since: "5.0.0", Complexity: perMember},
	{ID: ZPopMax, Usage: "ZPOPMAX key [count:int]", Flags: Write | Fast, Traits: Amends, KeySpecs: keyAt(1, "RW", "access", "delete"),
		Summary: "Removes the members with the highest scores and returns them.", Since: "5.0.0", Complexity: perMember},
	{ID: ZMPop, Usage: "ZMPOP numkeys:int key... where=(MIN | MAX) [COUNT count:int]", Flags: Write,
		Traits: Amends, KeySpecs: keysCounted(1, 1, "RW", "access", "delete"),
		Summary: "Pops members from the first of the sets that has any.", Since: "7.0.0", Complexity: perMember},
	{ID: ZRandMember, Usage: "ZRANDMEMBER key options=[count:int [WITHSCORES]]", Flags: ReadOnly, Traits: Inspects, KeySpecs: readsKey,
		Tips:    []string{outputVaries},
		Summary: "Returns random members.", Since: "6.2.0", Complexity: linear("count")},
	{ID: ZScan, Usage: "ZSCAN key " + scanOptions, Flags: ReadOnly, Traits: Inspects, KeySpecs: readsKey, Tips: []string{outputVaries},
		Summary: "Iterates over members and scores.", Since: "2.8.0", Complexity: linear("count")},
	{ID: ZUnion, Usage: "ZUNION " + combineOptions + " [WITHSCORES]", Flags: ReadOnly, Traits: Inspects, KeySpecs: readsCounted,
		Summary: "Returns the members that any of the sets has.", Since: "6.2.0", Complexity: sorting},
	{ID: ZInter, Usage: "ZINTER " + combineOptions + " [WITHSCORES]", Flags: ReadOnly, Traits: Inspects, KeySpecs: readsCounted,
		Summary: "Returns the members that all the sets have.", Since: "6.2.0", Complexity: sorting},
	{ID: ZDiff, Usage: "ZDIFF numkeys:int key... [WITHSCORES]", Flags: ReadOnly, Traits: Inspects, KeySpecs: readsCounted,
		Summary: "Returns the members that only the first set has.", Since: "6.2.0", Complexity: sorting},
	{ID: ZInterCard, Usage: "ZINTERCARD numkeys:int key... [LIMIT limit:int]", Flags: ReadOnly, Traits: Inspects, KeySpecs: readsCounted,
		Summary: "Counts the members that all the sets have.", Since: "7.0.0", Complexity: intersecting},
	{ID: ZUnionStore, Usage: "ZUNIONSTORE destination:key " + combineOptions, Flags: Write | DenyOOM, Traits: Amends, KeySpecs: storesFromCounted,
		Summary: "Stores the result of ZUNION.", Since: "2.0.0", Complexity: sorting},
	{ID: ZInterStore, Usage: "ZINTERSTORE destination:key " + combineOptions, Flags: Write | DenyOOM, Traits: Amends, KeySpecs: storesFromCounted,
		Summary: "Stores the result of ZINTER.", Since: "2.0.0", Complexity: sorting},
	{ID: ZDiffStore, Usage: "ZDIFFSTORE destination:key numkeys:int key...", Flags: Write | DenyOOM, Traits: Amends, KeySpecs: storesFromCounted,
		Summary: "Stores the result of ZDIFF.", Since: "6.2.0", Complexity: sorting},
})

// oldRange is a command that ZRANGE has replaced with options.
func oldRange(id ID, usage, since, by, options string) *Command {
	return &Command{ID: id, Usage: usage, Flags: ReadOnly, Traits: Inspects, KeySpecs: readsKey, Summary: "Returns a range of members by " + by + ".",
		Since: since, Complexity: ranging, DeprecatedSince: "6.2.0", ReplacedBy: "ZRANGE with " + options}
}
