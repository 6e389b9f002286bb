package loader

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"slices"
	"time"
)

// format1 is the first byte of every entry. No UTF-8 text or MessagePack value
// begins with it. The layout, given in DESIGN.md, must stay readable for ever.
const format1 = 0xC1

type kind byte

const (
	kindValue    kind = 'v'
	kindAbsent   kind = 'a' // the origin has no such row
	kindLease    kind = 'l' // somebody is loading it
	kindManifest kind = 'm' // the value is in parts
	// kindExtended is only stored: the real kind, a label and tags stand before the body.
	kindExtended kind = 'x'
)

const (
	fixedHeader = 11
	maxHeader   = fixedHeader + 2*binary.MaxVarintLen64
)

var errEnvelope = errors.New("the entry is damaged, or was not written by a typed cache of a known release")

// envelope is the stored form of an entry.
type envelope struct {
	kind        kind
	compression Compression
	version     uint64  // random and never 0, so that no two writes store equal bytes
	written     uint64  // Unix milliseconds
	life        uint64  // milliseconds until it expires; 0: when the server drops it
	label       []byte  // the Version of the cache that wrote it
	tags        tagList // nil if there are none
	body        []byte
}

func newEnvelope(k kind) envelope {
	return envelope{kind: k, version: max(rand.Uint64(), 1), written: uint64(time.Now().UnixMilli())}
}

func (e *envelope) marshal() []byte {
	b := append(make([]byte, 0, e.maxSize()), format1, byte(e.kind), byte(e.compression))
	b = binary.BigEndian.AppendUint64(b, e.version)
	b = binary.AppendUvarint(b, e.written)
	b = binary.AppendUvarint(b, e.life)
	if len(e.label)+len(e.tags) > 0 {
		b[1] = byte(kindExtended)
		b = append(b, byte(e.kind))
		b = append(binary.AppendUvarint(b, uint64(len(e.label))), e.label...)
		b = append(binary.AppendUvarint(b, uint64(len(e.tags))), e.tags...)
	}
	return append(b, e.body...)
}

// maxSize bounds the length of marshal's result.
func (e *envelope) maxSize() int {
	if extension := len(e.label) + len(e.tags); extension > 0 {
		return maxHeader + 1 + 2*binary.MaxVarintLen16 + extension + len(e.body)
	}
	return maxHeader + len(e.body)
}

// parseEnvelope returns an envelope whose body points into b.
func parseEnvelope(b []byte) (envelope, error) {
	if len(b) < fixedHeader || b[0] != format1 {
		return envelope{}, errEnvelope
	}
	e := envelope{kind: kind(b[1]), compression: Compression(b[2]), version: binary.BigEndian.Uint64(b[3:])}
	body, ok := uvarints(b[fixedHeader:], &e.written, &e.life)
	if ok && e.kind == kindExtended {
		body, ok = e.parseExtension(body)
	}
	if !ok || e.version == 0 || !slices.Contains([]kind{kindValue, kindAbsent, kindLease, kindManifest}, e.kind) {
		return envelope{}, errEnvelope
	}
	e.body = body
	return e, nil
}

func (e *envelope) parseExtension(b []byte) (body []byte, ok bool) {
	if len(b) == 0 || kind(b[0]) == kindLease {
		return nil, false
	}
	e.kind = kind(b[0])
	label, b, ok := sized(b[1:])
	if !ok {
		return nil, false
	}
	if len(label) > 0 {
		e.label = label
	}
	tags, body, ok := sized(b)
	if len(tags) > 0 {
		e.tags = tags
	}
	return body, ok && e.tags.valid()
}

// sized reads a length as a uvarint, and so many bytes.
func sized(b []byte) (field, rest []byte, ok bool) {
	size, n := binary.Uvarint(b)
	if n <= 0 || size > uint64(len(b)-n) {
		return nil, nil, false
	}
	end := n + int(size)
	return b[n:end:end], b[end:], true
}

// uvarints reads numbers from the front of b.
func uvarints(b []byte, fields ...*uint64) (rest []byte, ok bool) {
	for _, f := range fields {
		v, n := binary.Uvarint(b)
		if n <= 0 {
			return nil, false
		}
		*f, b = v, b[n:]
	}
	return b, true
}

// jittered shortens d by up to the given fraction. All readers of an entry get the
// same result.
func (e *envelope) jittered(d time.Duration, fraction float64) time.Duration {
	return d - time.Duration(float64(d)*fraction*float64(uint16(e.version))/(1<<16))
}

// IsEnvelope reports whether a value that begins with head may be an entry of a typed cache.
func IsEnvelope(head []byte) bool { return len(head) > fixedHeader && head[0] == format1 }

// IsBookkeeping reports whether a conditional SET is a loader's claim of a lease, or gives a tag its first version.
// Neither does harm if the key exists elsewhere: a value is loaded twice, or loaded again.
func IsBookkeeping(key, value []byte) bool {
	return IsLease(value) || bytes.HasPrefix(key, []byte(tagPrefix))
}

// IsLease reports whether a value is the marker of a load under way; 32 bytes of it are enough to tell.
func IsLease(value []byte) bool {
	if plainKind(value) == kindLease {
		return true
	}
	if !IsEnvelope(value) || kind(value[1]) != kindLease {
		return false
	}
	e, err := parseEnvelope(value)
	return err == nil && e.compression == Uncompressed && len(e.body) == 0
}

// SameAnswer reports whether two values are entries of a typed cache that differ only in when and by
// whom they were written.
func SameAnswer(a, b []byte) bool {
	x, errX := parseEnvelope(a)
	y, errY := parseEnvelope(b)
	return errX == nil && errY == nil && x.kind == y.kind && x.compression == y.compression &&
		bytes.Equal(x.label, y.label) && bytes.Equal(x.body, y.body)
}
