package collection

import (
	"bytes"
	"cmp"
	"encoding/binary"
)

// A packed set of integers has their decimal forms in ascending order. The length before each is a
// byte below '-', which no character of a number is. So the entry around any byte can be found, and
// the run is searched by halves although it has no index.

const (
	greatestInteger = "9223372036854775807"
	leastInteger    = "-9223372036854775808"
)

// isInteger reports whether b is a 64-bit integer in its shortest decimal form.
func isInteger(b []byte) bool {
	digits := b
	extreme := greatestInteger
	if len(b) > 0 && b[0] == '-' {
		digits = b[1:]
		extreme = leastInteger
	}
	if len(digits) == 0 || len(b) > len(extreme) || (digits[0] == '0' && len(b) > 1) {
		return false
	}

	for _, digit := range digits {
		if digit-'0' > 9 {
			return false
		}
	}

	return len(b) < len(extreme) || string(b) <= extreme
}

// searchInteger returns where an integer begins in a run of them, or where it belongs.
func searchInteger(run, n []byte) (at int, found bool) {
	low := 0
	high := len(run)

	// The search begins with the last entry, because IDs tend to come in ascending order.
	for at = high - 1; low < high; at = (low + high) / 2 {
		for run[at] >= '-' {
			at--
		}
		end := at + 1 + int(run[at])

		switch order := compareIntegers(run[at+1:end], n); {
		case order < 0:
			low = end
		case order > 0:
			high = at
		default:
			return at, true
		}
	}

	return low, false
}

func compareIntegers(a, b []byte) int {
	switch {
	case a[0] == '-' && b[0] == '-':
		a, b = b, a
	case a[0] == '-':
		return -1
	case b[0] == '-':
		return 1
	}

	if len(a) != len(b) {
		return cmp.Compare(len(a), len(b))
	}

	// Most IDs differ within one word, which is compared without a call.
	if n := len(a); n >= 4 && n <= 8 {
		return cmp.Compare(endsOf(a), endsOf(b))
	}
	return bytes.Compare(a, b)
}

// endsOf returns the first and the last four bytes as a number.
func endsOf(b []byte) uint64 {
	return uint64(binary.BigEndian.Uint32(b))<<32 | uint64(binary.BigEndian.Uint32(b[len(b)-4:]))
}
