// Package lww owns the small maps that every member of a cluster keeps a full copy of, and in which
// the last writer wins: pins, rules, cluster links, the steps of proxies.
//
// The goal is that an operator can change a setting at any member, while any others are down or cut
// off, and that all members end with the same records. Three rules give that:
//
//   - A write gets a stamp above every stamp that its node has seen, and no lower than its clock. So
//     it beats all that its author could have known, however wrong the clocks are.
//   - [Schema.Merge] picks the same winners in whatever order, and however often, records arrive.
//     A removal is therefore a record too (a tombstone), or an old copy would undo it.
//   - A write is pushed to all members once. What that misses is repaired when two members compare
//     digests: when they meet, and at random every five seconds.
//
// Consensus would order concurrent writes instead of dropping one, but it stops without a majority,
// which is when operators most need to act. The price is that members differ for a moment, so a map
// may hold only what is safe to disagree about. For the same reasons a saved copy needs no proof of
// its age, as cached entries do: an old record loses to any that was written since.
//
// To add a map, describe its records in a [Schema], give its command a row in the command table, and
// call [Open] while the node opens. [Latest] and [JSON] do most of the work of a schema.
//
// The package never looks inside a record. Any goroutine may use a Map.
package lww
