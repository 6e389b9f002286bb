package main

import "slices"

// recipe says how a command is measured. Its templates are commands with ";" between them, and with
// the placeholders of load.go.
type recipe struct {
	do     string // the request that is measured
	note   string // tells it from other recipes of the command
	before string // is sent for each request before the turn
	after  string // the same after the turn, to put the data back
	script string
	traits trait
}

type trait uint

const (
	usual        trait = 1 << iota // one of the commands that caches get most
	zero                           // 0, null or an empty array is a proper reply, and no sign of a lost key
	resizes                        // it adds or removes an element
	oncePerKey                     // a second request would find the key changed
	oncePerTurn                    // a second request would find all keys changed
	singleOnly                     // members refuse it
	unpipelined                    // each connection has one request under way
	oneProcessor                   // the node has GOMAXPROCS=1 in its environment
)

func (r recipe) has(t trait) bool { return r.traits&t != 0 }

// restore is the template that stores a key anew.
const restore = "DEL $key; $store"

func recipesFor(sh shape) []recipe {
	switch sh.kind {
	case counter:
		return slices.Concat(counterRecipes, keyspaceRecipes, counterScripts)
	case text:
		return patternScripts
	case hash:
		return slices.Concat(hashRecipes, hashScripts, valueRecipes)
	case list:
		return slices.Concat(listRecipes, valueRecipes)
	case set, integerSet:
		return slices.Concat(setRecipes, valueRecipes)
	case sortedSet:
		return slices.Concat(sortedSetRecipes, sortedSetScripts, valueRecipes)
	}

	all := slices.Concat(stringRecipes, bitRecipes, stringScripts, keyRecipes, valueRecipes)
	if sh.bytes <= 20_000 {
		all = append(all, manyKeysRecipes...)
	}
	if sh.bytes <= 1000 { // its time grows with the square of the length
		all = append(all, recipe{do: "LCS $key $other"})
	}
	if sh.isUsual() {
		all = append(all, unpipelinedRecipes...)
	}
	return all
}

var stringRecipes = []recipe{
	{do: "GET $key", traits: usual},
	{do: "STRLEN $key"},
	{do: "DIGEST $key"},
	{do: "GETRANGE $key $byte $byte+7"},
	{do: "SUBSTR $key $byte $byte+7"},
	{do: "SET $key $value", traits: usual},
	{do: "SET $spare $value NX PX 3600000", note: "NX PX", after: "DEL $spare", traits: oncePerKey},
	{do: "SETNX $spare $value", after: "DEL $spare", traits: oncePerKey},
	{do: "SETEX $key 3600 $value", traits: usual},
	{do: "PSETEX $key 3600000 $value"},
	{do: "GETSET $key $value"},
	{do: "GETEX $key EX 3600"},
	{do: "GETDEL $key", after: "$store", traits: oncePerKey},
	{do: "DELIFEQ $key $stored", after: "$store", traits: oncePerKey},
	{do: "DELEX $key IFEQ $stored", after: "$store", traits: oncePerKey},
	{do: "SETRANGE $key $byte abcdefgh"},
	{do: "APPEND $key abcdefgh", traits: oncePerKey},
}

var manyKeysRecipes = []recipe{
	{do: "MGET $keys", note: "of 20 in any slots", traits: usual | singleOnly},
	{do: "MSET $keys+values", note: "of 20 in any slots", traits: usual | singleOnly},
	{do: "MGET $tagged", note: "of 20 in one slot", before: "MSET $tagged+values", traits: usual | oncePerKey},
	{do: "MSET $tagged+values", note: "of 20 in one slot", before: "MSET $tagged+values", traits: usual | oncePerKey},
	{do: "MSETNX $tagged+values", note: "of 20", after: "DEL $tagged", traits: oncePerKey},
	{do: "MSETEX 20 $tagged+values EX 3600", note: "of 20", after: "DEL $tagged", traits: oncePerKey},
	{do: "DEL $tagged", note: "of 20", before: "MSET $tagged+values", traits: oncePerKey},
}

var unpipelinedRecipes = []recipe{
	{do: "GET $key", note: "without pipelines", traits: usual | unpipelined},
	{do: "GET $key", note: "without pipelines under GOMAXPROCS=1", traits: usual | unpipelined | oneProcessor},
}

var bitRecipes = []recipe{
	{do: "GETBIT $key $bit", traits: zero},
	{do: "BITCOUNT $key"},
	{do: "BITPOS $key 1 $byte", traits: zero},
	{do: "BITFIELD_RO $key GET u8 $bit", traits: zero},
	{do: "SETBIT $key $bit 1", traits: zero},
	{do: "BITFIELD $key INCRBY u8 $bit 1", traits: zero},
	{do: "BITOP AND $spare $key $other"},
}

var counterRecipes = []recipe{
	{do: "INCR $key", traits: usual},
	{do: "DECR $key"},
	{do: "INCRBY $key 5"},
	{do: "DECRBY $key 5"},
	{do: "INCRBYFLOAT $key 0.5"},
	{do: "INCREX $key BYINT 1 EX 3600"},
	{do: "MULTI ; INCR $key; EXPIRE $key 3600; EXEC", note: "INCR EXPIRE EXEC"},
	{do: "MULTI ; INCR $key; DISCARD", note: "INCR DISCARD"},
	{do: "WATCH $key; UNWATCH", note: "UNWATCH"},
}

// keyspaceRecipes do not depend on what the values are.
var keyspaceRecipes = []recipe{
	{do: "GET $spare", note: "of a missing key", traits: zero},
	{do: "DBSIZE"},
	{do: "RANDOMKEY"},
	{do: "SCAN 0 COUNT 100"},
	{do: "KEYS *77*"},
	{do: "SWAPDB 0 1", traits: singleOnly},
	{do: "FLUSHALL SYNC", traits: oncePerTurn},
	{do: "FLUSHDB SYNC", traits: oncePerTurn},
}

// keyRecipes should not depend on the value. They run on all strings to show whether they do.
var keyRecipes = []recipe{
	{do: "EXISTS $key"},
	{do: "TOUCH $key"},
	{do: "TYPE $key"},
	{do: "OBJECT ENCODING $key", note: "ENCODING"},
	{do: "DEL $key", after: "$store", traits: usual | oncePerKey},
	{do: "EXPIRE $key 3600", traits: usual},
	{do: "EXPIREAT $key 4000000000"},
	{do: "PEXPIREAT $key 4000000000000"},
	{do: "TTL $key", before: "EXPIRE $key 3600 NX"},
	{do: "PTTL $key", before: "EXPIRE $key 3600 NX"},
	{do: "EXPIRETIME $key", before: "EXPIRE $key 3600 NX"},
	{do: "PEXPIRETIME $key", before: "EXPIRE $key 3600 NX"},
	{do: "PERSIST $key", before: "EXPIRE $key 3600", traits: oncePerKey},
	{do: "RENAMENX $key $spare", after: "RENAME $spare $key", traits: oncePerKey},
	{do: "MOVE $key 1", after: "SELECT 1; MOVE $key 0; SELECT 0", traits: oncePerKey | singleOnly},
}

// valueRecipes take a whole value of any type.
var valueRecipes = []recipe{
	{do: "DUMP $key"},
	{do: "MEMORY USAGE $key", note: "USAGE"},
	{do: "RESTORE $key 0 $dump REPLACE"},
	{do: "PEXPIRE $key 3600000"},
	{do: "COPY $key $spare REPLACE"},
	{do: "RENAME $key $spare", after: "RENAME $spare $key", traits: oncePerKey},
	{do: "UNLINK $key", after: "$store", traits: oncePerKey},
	{do: "DEL $key; $store", note: "and storing anew"},
}
