package engine

// EventKind says what happened to a key.
type EventKind uint8

const (
	// EventWrite: the key was set or added.
	EventWrite EventKind = iota + 1
	// EventDelete: the key was deleted.
	EventDelete
	// EventTTL: only the deadline changed.
	EventTTL
	// EventExpire: the key was removed because its deadline had passed.
	EventExpire
	// EventEvict: the key was removed to make room.
	EventEvict
	// EventInvalidate: the key was removed by Invalidate or DropSlot.
	EventInvalidate
	// EventFlush: everything in the shard was removed.
	EventFlush
	// EventFlushDB: the same for one database.
	EventFlushDB
)

var eventNames = [...]string{"", "write", "delete", "ttl", "expire", "evict", "invalidate", "flush", "flushdb"}

func (k EventKind) String() string { return eventNames[k] }
