package engine

// Type says what kind of value an entry has. The engine stores it with the entry and passes it on;
// the bytes of a value that is no string mean nothing to it. Types are stored and sent, so their
// numbers must not change.
type Type uint8

// The types. A record has room for MaxTypes, of which the last is typeCompressed.
const (
	TypeString Type = iota
	TypeHash
	TypeSet
	TypeSortedSet
	TypeList

	MaxTypes = 1 << typeBits
)
