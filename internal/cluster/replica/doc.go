// Package replica owns the copies of a node's slots at other nodes. Streams sends the present
// value of every key that changes, Receiver stores it; DESIGN.md has the rules and the proofs.
//
// It never decides where copies belong (the node's View does) or when they become the
// content of a slot (handoff does), and it never delays a write.
//
// Streams and Receiver are safe for concurrent use. The lock order is handoff.Runner,
// Streams, engine shard, target.mu.
package replica
