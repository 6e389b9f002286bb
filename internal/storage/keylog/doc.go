// Package keylog owns the record of which keys have changed since a follower last confirmed: the stamps of
// those changes, their order, and how far the follower has come. A follower is another node that has copies of some slots.
//
// A record names a key, and never has its value. Whoever sends it reads the key again, so a key needs one record
// however often it changes before that.
//
// The package never touches an entry, and does no I/O. A Follower has one Log for each shard of the engine, and
// the lock of that shard guards it. So writers on many cores share no lock. A method that takes a shard needs that
// lock, and the others need none.
package keylog
