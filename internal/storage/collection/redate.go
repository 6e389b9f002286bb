package collection

import (
	"encoding/binary"
	"slices"
)

// Fields' deadlines are on the clock of their node, and travel as they are stored. A node whose clock
// differs corrects them on arrival. It rewrites a packed form. Pages must stay as the sender has them,
// because a replica gets only those that change, so their correction is noted behind the head: the shift.

const shiftBytes = 8

// SkewNoise is up to how many ms two clocks count as the same. A measurement includes the way between
// the nodes, and must not move the deadlines of those whose clocks are right.
const SkewNoise = 2000

// Redater returns the engine.Redate for a value from a node whose clock is behind by skew ms, or nil if none is needed.
func Redater(kind Kind, skew int64) func(data []byte, paged bool) []byte {
	if kind != Hash || max(skew, -skew) <= SkewNoise {
		return nil
	}

	return func(data []byte, paged bool) []byte {
		if paged {
			return redateHead(data, skew)
		}
		return redatePacked(data, skew)
	}
}

func redateHead(page []byte, skew int64) []byte {
	if len(page) < headBytes {
		return page
	}

	return binary.LittleEndian.AppendUint64(slices.Clip(page[:headBytes]), uint64(shiftOf(page)+skew))
}

func redatePacked(data []byte, skew int64) []byte {
	if len(data) < packedHead || data[0]&packedTimed == 0 {
		return data
	}

	// The bytes come from another node, so no length in them is trusted.
	out := slices.Clone(data)
	for run := out[packedHead:]; len(run) > 0; {
		name, n := binary.Uvarint(run)
		if n <= 0 || name > uint64(len(run)-n) {
			return data
		}
		run = run[n+int(name):]

		value, n := binary.Uvarint(run)
		size := (value >> valueShift) + (value&valueTimed)*deadlineBytes
		if n <= 0 || size > uint64(len(run)-n) {
			return data
		}

		end := n + int(size)
		if value&valueTimed != 0 {
			shiftStored(run[end-deadlineBytes:end], skew)
		}
		run = run[end:]
	}

	return out
}

func shiftStored(deadline []byte, by int64) {
	var word [8]byte
	copy(word[:], deadline)
	moved := shifted(int64(binary.LittleEndian.Uint64(word[:])), by)
	binary.LittleEndian.PutUint64(word[:], uint64(moved))
	copy(deadline, word[:])
}

// shiftOf reads page 0.
func shiftOf(page []byte) int64 {
	if len(page) < headBytes+shiftBytes {
		return 0
	}

	return int64(binary.LittleEndian.Uint64(page[headBytes:]))
}

// shifted moves a deadline, if it is one.
func shifted(deadline, by int64) int64 {
	if deadline == 0 {
		return 0
	}

	return min(max(deadline+by, 1), MaxDeadline)
}
