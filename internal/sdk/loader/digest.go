package loader

import "github.com/zeebo/xxh3"

// Digest is a hash of a stored value. Entries of a typed cache that give the same answer have the same one,
// whenever and by whomever they were written. Linked clusters exchange it, so it must not change.
func Digest(value []byte) uint64 {
	e, err := parseEnvelope(value)
	if err != nil {
		return xxh3.Hash(value)
	}

	form := (uint64(e.kind) << 8) | uint64(e.compression)

	return xxh3.HashSeed(e.body, xxh3.HashSeed(e.label, form))
}
