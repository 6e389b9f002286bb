package command

import "slices"

// Trait is a set of facts about what a command does to its keys. Features ask for a trait instead
// of listing commands, so a new row reaches them all. Unlike flags, traits are never shown to clients.
// Every command with keys has at least one.
type Trait uint16

// The traits.
const (
	// Script commands run Lua, which may do anything to their keys.
	Script Trait = 1 << iota
	// ByArguments commands carry another protocol's verb, which decides what they do.
	ByArguments

	// ReadsValue commands return a string, or a part of it, and leave it in place.
	ReadsValue
	// ReturnsWhole commands reply with the whole value of each key, so the reply is as large as those.
	ReturnsWhole
	// Checks commands are those by which applications ask whether a key exists.
	Checks
	// Inspects commands read anything else: elements, figures or metadata.
	Inspects

	// Deletes commands remove all their keys, whatever these hold, and do nothing else.
	Deletes
	// Invalidates commands are those by which applications drop a cached value. They may have a
	// condition, such as a TTL that is not positive.
	Invalidates
	// ChangesTTL commands set or remove a key's deadline, and leave its value.
	ChangesTTL
	// Marks commands write, but change neither the value nor the key's deadline.
	Marks
	// Adds commands store a string only if the key is missing.
	Adds
	// Replaces commands store whole strings from their arguments.
	Replaces
	// Counts commands add to a number.
	Counts
	// Amends commands write anything else: a part of a value, or one that is derived from others.
	Amends
)

// Is reports whether a command has any of some traits. None has no traits.
func (id ID) Is(some Trait) bool { return table.traits[id]&some != 0 }

// With lists the commands that have any of some traits.
func With(some Trait) (ids []ID) {
	for id := range NumCommands {
		if id.Is(some) {
			ids = append(ids, id)
		}
	}
	return ids
}

// MayWrite reports whether a command writes, or runs a script that is allowed to.
func (c *Command) MayWrite() bool {
	return c.Flags.Has(Write) || (c.ID.Is(Script) && !c.Flags.Has(ReadOnly))
}

// CountsKeys reports whether all arguments are keys, and the reply is how many of them exist.
func (c *Command) CountsKeys() bool { return c.LastKey < 0 && slices.Contains(c.Tips, replySum) }

// Miss is the shape of the reply for a missing key. Only those reads have one after whose miss an
// application loads the value from its database.
type Miss uint8

// The shapes.
const (
	NoMiss Miss = iota
	MissNull
	MissNullPerKey
	MissNullPerField
	MissEmptyArray
	MissEmptyMap
	NumMisses
)
