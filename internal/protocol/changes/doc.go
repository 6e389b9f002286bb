// Package changes owns what a copy of a slot knows: which changes it has seen (its position), which keys
// they concern (its log), and the one rule that tells from these whether an entry is outdated.
// DESIGN.md has the rule with its reasons.
//
// It never holds an entry, reads a clock or decides who serves, and it does not know why a node has a copy.
// A Position is an immutable value. A History and a Judge belong to one goroutine at a time.
package changes
