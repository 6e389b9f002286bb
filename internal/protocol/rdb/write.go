package rdb

import (
	"encoding/binary"
	"iter"
	"math"
)

// Dialect says for whom a hash is written whose fields have deadlines: neither of the two reads the
// other's. All other values are the same for both.
type Dialect bool

// The dialects.
const Redis, Valkey Dialect = false, true

// AppendString appends the payload of a string.
func AppendString(dst, value []byte) []byte {
	return Seal(appendText(append(dst, encString), value), len(dst), versionPlain)
}

// Append appends the payload of a collection. It goes through the elements twice.
func Append(dst []byte, typ Type, dialect Dialect, elements iter.Seq[*Element]) []byte {
	count, earliest := uint64(0), int64(0)
	for e := range elements {
		count++
		if e.Deadline != 0 && (earliest == 0 || e.Deadline < earliest) {
			earliest = e.Deadline
		}
	}
	return appendSurveyed(dst, typ, dialect, count, earliest, elements)
}

// AppendUntimed is Append in one pass, for count elements of which none has a deadline.
func AppendUntimed(dst []byte, typ Type, count int, elements iter.Seq[*Element]) []byte {
	return appendSurveyed(dst, typ, Redis, uint64(count), 0, elements)
}

func appendSurveyed(dst []byte, typ Type, dialect Dialect, count uint64, earliest int64, elements iter.Seq[*Element]) []byte {
	start := len(dst)
	version := versionPlain
	switch {
	case typ == List:
		dst = append(dst, encList)
	case typ == Set:
		dst = append(dst, encSet)
	case typ == SortedSet:
		dst, version = append(dst, encSortedSet), versionScores
	case earliest == 0:
		dst = append(dst, encHash)
	case dialect == Valkey:
		dst, version = append(dst, encTimedValkey), versionValkey
	default:
		dst, version = binary.LittleEndian.AppendUint64(append(dst, encTimed), uint64(earliest)), versionTimed
	}
	dst = appendNumber(dst, count)
	for e := range elements {
		dst = appendElement(dst, typ, version, earliest, e)
	}
	return Seal(dst, start, version)
}

func appendElement(dst []byte, typ Type, version int, earliest int64, e *Element) []byte {
	if version == versionTimed {
		dst = appendNumber(dst, uint64(min(e.Deadline, max(e.Deadline-earliest+1, 0))))
	}
	dst = appendText(dst, e.Member)
	switch typ {
	case SortedSet:
		dst = binary.LittleEndian.AppendUint64(dst, math.Float64bits(e.Score))
	case Hash:
		dst = appendText(dst, e.Value)
	}
	if version == versionValkey {
		deadline := e.Deadline
		if deadline == 0 {
			deadline = noDeadlineValkey
		}
		dst = binary.LittleEndian.AppendUint64(dst, uint64(deadline))
	}
	return dst
}

func appendNumber(dst []byte, n uint64) []byte {
	switch {
	case n < 1<<6:
		return append(dst, byte(n))
	case n < 1<<14:
		return append(dst, 0x40|byte(n>>8), byte(n))
	case n <= math.MaxUint32:
		return binary.BigEndian.AppendUint32(append(dst, 0x80), uint32(n))
	}
	return binary.BigEndian.AppendUint64(append(dst, 0x81), n)
}

func appendText(dst, text []byte) []byte {
	return append(appendNumber(dst, uint64(len(text))), text...)
}

// Elements returns the elements of a payload that Each has found to be sound.
func (p Payload) Elements() iter.Seq[*Element] {
	return func(yield func(*Element) bool) { _ = p.Each(math.MaxInt, yield) }
}
