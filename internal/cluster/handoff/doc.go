// Package handoff decides when a node may serve a slot, and with which entries. DESIGN.md has
// the rules and their proofs.
//
// Who may serve: a node sets the serving bit of a gained slot only after every other member
// has agreed (barrier.go), and a member agrees only after it has cleared its own bit
// (release.go). Barrier is a pure state machine; Runner sends its messages (wire.go).
//
// What a slot holds when it opens: each agreement reports the member's copy of the slot, and
// the new owner merges them by package reconcile (open.go). The holders then follow it (follow.go).
//
// The package never decides who is alive or where a slot belongs. It moves no entry itself:
// package transfer does that, and package replica has the streams.
//
// Barrier is not safe for concurrent use. Runner is; its mutex is the node's one writer lock for
// serving bits. Code that holds a shard lock never calls a Runner.
package handoff
