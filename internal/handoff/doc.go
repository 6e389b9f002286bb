// Package handoff makes the targets of a View true. DESIGN.md has the rules and their proofs.
//
// Who may serve: a node sets the serving bit of a gained slot only after every other member
// has agreed, and a member agrees only after it has cleared its own bit. Barrier is the pure
// state machine; Runner sends its questions and serialises its events.
//
// What a slot holds when it opens: each agreement reports the member's branch of the slot, and
// the new owner merges them by the rule of package lineage. Copies of a vanished owner's
// entries are a branch too.
//
// How entries follow: Transfer takes them from the previous owner, those that requests need at
// once and the rest in the background.
//
// The package never decides who is alive or where a slot belongs, and holds no lock over I/O.
// Barrier is not safe for concurrent use. Runner is; its mutex is the node's one writer lock for
// serving bits. Code that holds a shard lock never calls a Runner.
package handoff
