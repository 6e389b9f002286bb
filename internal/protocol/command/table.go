package command

import (
	"cmp"
	"slices"
	"strings"
)

// sinceFirst marks what ring-cache has and Redis has not.
const sinceFirst = "ring-cache 0.1.0"

// table is what the data in the table_*.go files becomes when the package is
// loaded: derived fields filled in, sorted and indexed.
var table = build(
	connectionCommands, stringCommands, bitmapCommands, transactionCommands, scriptCommands, keyCommands,
	hashCommands, setCommands, sortedSetCommands, listCommands,
	serverCommands, pubSubCommands, clusterCommands, internalCommands,
)

type commandTable struct {
	all    []*Command // sorted by name, internal commands included
	byID   [NumCommands]*Command
	traits [NumCommands]Trait // a copy that hot paths read with one load
	index  *index
}

// ByID returns the command or subcommand of an ID, nil for None.
func ByID(id ID) *Command { return table.byID[id] }

// All returns every top-level command sorted by name, internal ones included.
// Callers must not modify the slice.
func All() []*Command { return table.all }

func build(groups ...[]*Command) commandTable {
	all := slices.Concat(groups...)
	slices.SortFunc(all, byName)
	t := commandTable{all: all, index: newIndex(all)}
	for _, c := range all {
		t.byID[c.ID] = c
		t.traits[c.ID] = c.Traits
		for _, s := range c.Subs {
			t.byID[s.ID] = s
			t.traits[s.ID] = s.Traits
		}
	}
	return t
}

func byName(a, b *Command) int { return strings.Compare(a.Name, b.Name) }

// group completes rows that have the Group, Since, Flags, Categories and Conn of shared in common.
// Subcommands take Group, Since and Conn from their container.
func group(shared Command, rows []*Command) []*Command {
	for _, c := range rows {
		c.Parent = shared.Parent
		c.Group, c.Since = cmp.Or(c.Group, shared.Group), cmp.Or(c.Since, shared.Since)
		c.Flags |= shared.Flags
		c.Conn = c.Conn || shared.Conn
		if c.Subs != nil {
			c.Arity, c.Complexity = cmp.Or(c.Arity, -2), cmp.Or(c.Complexity, "Depends on subcommand.")
			group(Command{Parent: c, Group: c.Group, Since: c.Since, Conn: c.Conn, Categories: shared.Categories}, c.Subs)
		} else if c.Categories == nil {
			c.Categories = shared.Categories
		}
		if c.Flags&Internal == 0 {
			c.Categories = categories(c.Flags, c.Categories)
		}
		c.Complexity = cmp.Or(c.Complexity, "O(1)")
		if err := c.parseUsage(); err != nil {
			panic(err) // a mistake in the table: every test fails
		}
		c.locateKeys()
	}
	slices.SortFunc(rows, byName)
	return rows
}

// locateKeys derives FirstKey, LastKey and Step from the key specs.
func (c *Command) locateKeys() {
	for i, s := range c.KeySpecs {
		if s.KeyNum { // first, last and step cannot say it
			c.Flags |= MovableKeys
			continue
		}
		last := s.LastKey
		if last >= 0 {
			last += s.Index
		}
		if i == 0 {
			c.FirstKey, c.LastKey, c.Step = s.Index, last, s.Step
		} else {
			c.LastKey = last // further specs follow the first without a gap
		}
	}
}

// categoryOrder is the order of ACL categories in replies.
var categoryOrder = []string{
	"@keyspace", "@read", "@write", "@set", "@sortedset", "@list", "@hash", "@bitmap", "@string", "@pubsub", "@admin", "@fast", "@slow",
	"@dangerous", "@connection", "@transaction", "@scripting",
}

// categories adds the categories that flags imply to the explicit ones.
func categories(f Flag, explicit []string) []string {
	has := func(name string) bool {
		switch name {
		case "@read":
			return f&ReadOnly != 0 && !slices.Contains(explicit, "@scripting") // scripts are a class of their own
		case "@write":
			return f&Write != 0
		case "@pubsub":
			return f&PubSub != 0
		case "@admin", "@dangerous":
			return f&Admin != 0 || slices.Contains(explicit, name)
		case "@fast":
			return f&Fast != 0
		case "@slow":
			return f&Fast == 0
		}
		return slices.Contains(explicit, name)
	}
	var out []string
	for _, name := range categoryOrder {
		if has(name) {
			out = append(out, name)
		}
	}
	return out
}

// Shorthands for the rows.

func keyAt(index int, flags ...string) []KeySpec {
	return []KeySpec{{Flags: flags, Index: index, Step: 1}}
}

func keysFrom(index, step int, flags ...string) []KeySpec {
	return []KeySpec{{Flags: flags, Index: index, LastKey: -1, Step: step}}
}

// keysCounted is a number at index with as many keys behind it.
func keysCounted(index, step int, flags ...string) []KeySpec {
	return []KeySpec{{Flags: flags, Index: index, Step: step, KeyNum: true}}
}

// notKey marks a name that lies in a slot like a key and is none.
const notKey = "not_key"

func linear(n string) string { return "O(N) where N is the " + n }

func help(id ID, since string) *Command {
	return &Command{ID: id, Usage: "HELP", Flags: Loading | Stale, Summary: "Lists the subcommands.", Since: since}
}

// Tips tell a cluster client where to send a command and how to combine the replies.
const (
	outputVaries      = "nondeterministic_output"
	orderVaries       = "nondeterministic_output_order"
	toAllNodes        = "request_policy:all_nodes"
	toAllShards       = "request_policy:all_shards"
	toMultiShard      = "request_policy:multi_shard"
	toSpecial         = "request_policy:special"
	replyLogicalAnd   = "response_policy:agg_logical_and"
	replyMin          = "response_policy:agg_min"
	replySum          = "response_policy:agg_sum"
	replyAllSucceeded = "response_policy:all_succeeded"
	replyOneSucceeded = "response_policy:one_succeeded"
	replySpecial      = "response_policy:special"
)
