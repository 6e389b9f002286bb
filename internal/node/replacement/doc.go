// Package replacement owns the question "was this node replaced?". A process that stood still or was cut off comes
// back with an old View, while others may have served its slots.
//
// One state machine (machine.go) decides when commands wait and who is asked. The Watch gives it events and carries out
// its effects, and the Gate shows its state to requests. DESIGN.md has the states.
//
// It never judges other nodes, changes a View or touches an entry. Watch and Gate are safe for concurrent use.
package replacement
