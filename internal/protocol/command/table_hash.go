package command

const (
	fieldList       = "FIELDS fields=(numfields:int field...)"
	fieldConditions = "condition=[NX | XX | GT | LT] " + fieldList
	scanOptions     = "cursor:int [MATCH pattern] [COUNT count:int]"
)

// hashCommands work on maps from fields to values.
var hashCommands = group(Command{Group: "hash", Since: "2.0.0", Categories: []string{"@hash"}}, []*Command{
	{ID: HGet, Usage: "HGET key field", Flags: ReadOnly | Fast, KeySpecs: keyAt(1, "RO", "access"),
		Traits: Inspects, Miss: MissNull,
		Summary: "Returns the value of a field."},
	{ID: HMGet, Usage: "HMGET key field...", Flags: ReadOnly | Fast, KeySpecs: keyAt(1, "RO", "access"),
		Traits: Inspects, Miss: MissNullPerField,
		Summary: "Returns the values of several fields.", Complexity: linear("number of fields")},
	{ID: HGetAll, Usage: "HGETALL key", Flags: ReadOnly, KeySpecs: keyAt(1, "RO", "access"), Tips: []string{orderVaries},
		Traits: Inspects, Miss: MissEmptyMap,
		Summary: "Returns all fields and values.", Complexity: linear("size of the hash")},
	{ID: HKeys, Usage: "HKEYS key", Flags: ReadOnly, KeySpecs: keyAt(1, "RO", "access"), Tips: []string{orderVaries},
		Traits: Inspects, Miss: MissEmptyArray,
		Summary: "Returns all fields.", Complexity: linear("size of the hash")},
	{ID: HVals, Usage: "HVALS key", Flags: ReadOnly, KeySpecs: keyAt(1, "RO", "access"), Tips: []string{orderVaries},
		Traits: Inspects, Miss: MissEmptyArray,
		Summary: "Returns all values.", Complexity: linear("size of the hash")},
	{ID: HExists, Usage: "HEXISTS key field", Flags: ReadOnly | Fast, Traits: Checks, KeySpecs: keyAt(1, "RO"),
		Summary: "Tells whether a field exists."},
	{ID: HLen, Usage: "HLEN key", Flags: ReadOnly | Fast, Traits: Checks, KeySpecs: keyAt(1, "RO"),
		Summary: "Returns the number of fields."},
	{ID: HStrLen, Usage: "HSTRLEN key field", Flags: ReadOnly | Fast, Traits: Inspects, KeySpecs: keyAt(1, "RO"),
		Summary: "Returns the length of a field's value.", Since: "3.2.0"},
	{ID: HRandField, Usage: "HRANDFIELD key options=[count:int [WITHVALUES]]", Flags: ReadOnly, Traits: Inspects, KeySpecs: keyAt(1, "RO", "access"),
		Tips:    []string{outputVaries},
		Summary: "Returns random fields.", Since: "6.2.0", Complexity: linear("count")},
	{ID: HScan, Usage: "HSCAN key " + scanOptions + " [NOVALUES]@7.4.0", Flags: ReadOnly, Traits: Inspects, KeySpecs: keyAt(1, "RO", "access"),
		Tips:    []string{outputVaries},
		Summary: "Iterates over fields and values.", Since: "2.8.0", Complexity: linear("count")},
	{ID: HSet, Usage: "HSET key (field value)...", Flags: Write | DenyOOM | Fast, Traits: Amends, KeySpecs: keyAt(1, "RW", "update"),
		Summary: "Sets fields and returns how many are new.", Complexity: linear("number of fields")},
	{ID: HMSet, Usage: "HMSET key (field value)...", Flags: Write | DenyOOM | Fast, Traits: Amends, KeySpecs: keyAt(1, "RW", "update"),
		Summary: "Sets fields.", Complexity: linear("number of fields"), DeprecatedSince: "4.0.0", ReplacedBy: "HSET"},
	{ID: HSetNX, Usage: "HSETNX key field value", Flags: Write | DenyOOM | Fast, Traits: Amends, KeySpecs: keyAt(1, "RW", "insert"),
		Summary: "Sets a field that does not exist."},
	{ID: HDel, Usage: "HDEL key field...", Flags: Write | Fast, Traits: Invalidates, KeySpecs: keyAt(1, "RW", "delete"),
		Summary: "Deletes fields, and with the last one the key.", Complexity: linear("number of fields")},
	{ID: HIncrBy, Usage: "HINCRBY key field increment:int", Flags: Write | DenyOOM | Fast, Traits: Counts, KeySpecs: keyAt(1, "RW", "access", "update"),
		Summary: "Adds to the integer in a field."},
	{ID: HIncrByFloat, Usage: "HINCRBYFLOAT key field increment:double", Flags: Write | DenyOOM | Fast,
		Traits: Counts, KeySpecs: keyAt(1, "RW", "access", "update"),
		Summary: "Adds to the floating point number in a field.", Since: "2.6.0"},

	setsFieldTTL(HExpire, "HEXPIRE key seconds:int "+fieldConditions, "Sets the time to live of fields in seconds."),
	setsFieldTTL(HPExpire, "HPEXPIRE key milliseconds:int "+fieldConditions, "Sets the time to live of fields in milliseconds."),
	setsFieldTTL(HExpireAt, "HEXPIREAT key unix-time-seconds:time "+fieldConditions, "Sets when fields expire, in Unix seconds."),
	setsFieldTTL(HPExpireAt, "HPEXPIREAT key unix-time-milliseconds:time "+fieldConditions, "Sets when fields expire, in Unix milliseconds."),
	setsFieldTTL(HPersist, "HPERSIST key "+fieldList, "Removes the expiration of fields."),
	readsFieldTTL(HTTL, "HTTL", "Returns the time to live of fields in seconds.", outputVaries),
	readsFieldTTL(HPTTL, "HPTTL", "Returns the time to live of fields in milliseconds.", outputVaries),
	readsFieldTTL(HExpireTime, "HEXPIRETIME", "Returns when fields expire, in Unix seconds."),
	readsFieldTTL(HPExpireTime, "HPEXPIRETIME", "Returns when fields expire, in Unix milliseconds."),
	{ID: HGetEx, Usage: "HGETEX key expiration=[" + expirations + " | PERSIST] " + fieldList, Flags: Write | Fast,
		Traits: Amends, KeySpecs: keyAt(1, "RW", "access", "update"),
		Summary: "Returns the values of fields and sets or removes their expiration.", Since: "8.0.0", Complexity: linear("number of fields")},
	{ID: HSetEx, Usage: "HSETEX key condition=[FNX | FXX] expiration=[" + expirations + " | KEEPTTL] " +
		"FIELDS fields=(numfields:int data=(field value)...)",
		Flags: Write | DenyOOM | Fast, Traits: Amends, KeySpecs: keyAt(1, "RW", "update"),
		Summary: "Sets fields, with a condition and one expiration for all.", Since: "8.0.0", Complexity: linear("number of fields")},
	{ID: HGetDel, Usage: "HGETDEL key " + fieldList, Flags: Write | Fast, Traits: Amends, KeySpecs: keyAt(1, "RW", "access", "delete"),
		Summary: "Returns the values of fields and deletes them.", Since: "8.0.0", Complexity: linear("number of fields")},
})

func setsFieldTTL(id ID, usage, summary string) *Command {
	return &Command{ID: id, Usage: usage, Flags: Write | Fast, Traits: Marks, KeySpecs: keyAt(1, "RW", "update"),
		Summary: summary, Since: "7.4.0", Complexity: linear("number of fields")}
}

func readsFieldTTL(id ID, name, summary string, tips ...string) *Command {
	return &Command{ID: id, Usage: name + " key " + fieldList, Flags: ReadOnly | Fast, Traits: Inspects, KeySpecs: keyAt(1, "RO", "access"), Tips: tips,
		Summary: summary, Since: "7.4.0", Complexity: linear("number of fields")}
}
