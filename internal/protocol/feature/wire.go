package feature

import (
	"encoding/binary"
	"strconv"

	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// AuthField names the level in the reply to RC.AUTH. Its value is Level.String.
const AuthField = "features"

// String returns the level as a decimal number.
func (l Level) String() string { return strconv.Itoa(int(l)) }

// OfAuth returns the level of the peer that gave this reply to RC.AUTH. Gossip may still describe
// a process that has just been replaced; this is the process at the other end of the connection.
func OfAuth(reply resp.Value) Level {
	field, _ := reply.Find(AuthField)
	level, err := strconv.ParseUint(field.Text(), 10, 16)
	if err != nil {
		return legacyOfAuth(reply)
	}

	return Level(level)
}

// AppendGossip appends the level to a node's gossiped metadata.
func (l Level) AppendGossip(meta []byte) []byte {
	return binary.BigEndian.AppendUint16(meta, uint16(l))
}

// OfGossip returns the level that begins the tail of a node's metadata. extended is the flag that
// stood for the level before there was one.
func OfGossip(tail []byte, extended bool) Level {
	if len(tail) < 2 {
		return legacyOfGossip(extended)
	}

	return Level(binary.BigEndian.Uint16(tail))
}
