package command

const seeking = "O(log N) where N is the length of the list"

// listCommands work on sequences of elements. None of them blocks.
var listCommands = group(Command{Group: "list", Since: "1.0.0", Categories: []string{"@list"}}, []*Command{
	pushes(LPush, "LPUSH", "1.0.0", "Adds elements at the head."),
	pushes(RPush, "RPUSH", "1.0.0", "Adds elements at the tail."),
	pushes(LPushX, "LPUSHX", "2.2.0", "Adds elements at the head of a list that exists."),
	pushes(RPushX, "RPUSHX", "2.2.0", "Adds elements at the tail of a list that exists."),
	{ID: LPop, Usage: "LPOP key [count:int]@6.2.0", Flags: Write | Fast, Traits: Amends, KeySpecs: keyAt(1, "RW", "access", "delete"),
		Summary: "Removes elements from the head and returns them.", Complexity: linear("count")},
	{ID: RPop, Usage: "RPOP key [count:int]@6.2.0", Flags: Write | Fast, Traits: Amends, KeySpecs: keyAt(1, "RW", "access", "delete"),
		Summary: "Removes elements from the tail and returns them.", Complexity: linear("count")},
	{ID: LMPop, Usage: "LMPOP numkeys:int key... where=(LEFT | RIGHT) [COUNT count:int]", Flags: Write,
		Traits: Amends, KeySpecs: keysCounted(1, 1, "RW", "access", "delete"),
		Summary: "Pops elements from the first of the lists that has any.", Since: "7.0.0", Complexity: linear("count")},
	{ID: LLen, Usage: "LLEN key", Flags: ReadOnly | Fast, Traits: Inspects, KeySpecs: keyAt(1, "RO"),
		Summary: "Returns the number of elements."},
	{ID: LIndex, Usage: "LINDEX key index:int", Flags: ReadOnly, Traits: Inspects, KeySpecs: readsKey,
		Summary: "Returns the element at a position.", Complexity: seeking},
	{ID: LRange, Usage: "LRANGE key start:int stop:int", Flags: ReadOnly, Traits: Inspects, KeySpecs: readsKey,
		Summary: "Returns a range of elements.", Complexity: linear("length of the range")},
	{ID: LPos, Usage: "LPOS key element [RANK rank:int] [COUNT num-matches:int] [MAXLEN len:int]", Flags: ReadOnly, Traits: Inspects, KeySpecs: readsKey,
		Summary: "Returns the positions of equal elements.", Since: "6.0.6", Complexity: linear("length of the list")},
	{ID: LSet, Usage: "LSET key index:int element", Flags: Write | DenyOOM, Traits: Amends, KeySpecs: keyAt(1, "RW", "update"),
		Summary: "Replaces the element at a position.", Complexity: seeking},
	{ID: LInsert, Usage: "LINSERT key where=(BEFORE | AFTER) pivot element", Flags: Write | DenyOOM, Traits: Amends, KeySpecs: keyAt(1, "RW", "insert"),
		Summary: "Inserts an element beside another.", Since: "2.2.0", Complexity: linear("position of the pivot")},
	{ID: LRem, Usage: "LREM key count:int element", Flags: Write, Traits: Amends, KeySpecs: keyAt(1, "RW", "delete"),
		Summary: "Removes equal elements.", Complexity: linear("length of the list")},
	{ID: LTrim, Usage: "LTRIM key start:int stop:int", Flags: Write, Traits: Amends, KeySpecs: keyAt(1, "RW", "delete"),
		Summary: "Removes the elements outside a range.", Complexity: linear("number of elements removed")},
	{ID: LMove, Usage: "LMOVE source:key destination:key wherefrom=(LEFT | RIGHT) whereto=(LEFT | RIGHT)", Flags: Write | DenyOOM,
		Traits: Amends, KeySpecs: movesElement,
		Summary: "Moves an element from an end of one list to an end of another.", Since: "6.2.0"},
	{ID: RPopLPush, Usage: "RPOPLPUSH source:key destination:key", Flags: Write | DenyOOM, Traits: Amends, KeySpecs: movesElement,
		Summary: "Moves an element from the tail of one list to the head of another.", Since: "1.2.0",
		DeprecatedSince: "6.2.0", ReplacedBy: "LMOVE with RIGHT LEFT"},
})

func pushes(id ID, name, since, summary string) *Command {
	return &Command{ID: id, Usage: name + " key element...", Flags: Write | DenyOOM | Fast, Traits: Amends, KeySpecs: keyAt(1, "RW", "insert"),
		Summary: summary, Since: since, Complexity: linear("number of elements")}
}
