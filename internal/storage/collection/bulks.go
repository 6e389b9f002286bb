package collection

import (
	"slices"
	"strconv"
)

const (
	// bulkFraming is the most that RESP adds to a part of a packed entry.
	bulkFraming = len("$65535\r\n\r\n")
	// shortPart is the length up to which a part is copied as one block of that size, without a call.
	shortPart = 32
)

// AppendBulks appends the names or values, or both, of n elements from a rank on as RESP's bulk
// strings. A list has only values. It does the work of Range without a call for each element, but only
// for a packed form without deadlines, and if dst is sure to stay within most bytes.
func (c *Collection) AppendBulks(dst []byte, rank, n int, names, values bool, most int) (_ []byte, ok bool) {
	p := &c.packed
	if c.pages != nil || p.flags&packedTimed != 0 {
		return dst, false
	}

	run := p.run()
	at, end := c.shape.span(run, p.count, rank, n)
	room := end - at + n*bulkFraming + shortPart
	if names && values {
		room += n * bulkFraming
	}
	if len(dst)+room > most {
		return dst, false
	}

	used := len(dst)
	dst = slices.Grow(dst, room)[:used+room]
	for at < end {
		if c.shape.named {
			size, from := number(run, at)
			at = from + size
			if names {
				used += putBulk(dst[used:], run[from:], size)
			}
		}
		if c.shape.valued {
			size, from := number(run, at)
			at = from + size>>valueShift
			if values {
				used += putBulk(dst[used:], run[from:], size>>valueShift)
			}
		}
	}

	return dst[:used], true
}

// putBulk writes the first n bytes of src as a bulk string, and returns its length. It may write
// shortPart bytes more.
func putBulk(dst, src []byte, n int) int {
	dst[0] = '$'
	at := 2
	switch {
	case n < 10:
		dst[1] = '0' + byte(n)
	case n < 100:
		dst[1] = '0' + byte(n)/10
		dst[2] = '0' + byte(n)%10
		at = 3
	default:
		at = len(strconv.AppendInt(dst[:1], int64(n), 10))
	}
	dst[at] = '\r'
	dst[at+1] = '\n'
	at += 2

	if n <= shortPart && len(src) >= shortPart {
		block := [shortPart]byte(src)
		*(*[shortPart]byte)(dst[at:]) = block
	} else {
		copy(dst[at:], src[:n])
	}

	dst[at+n] = '\r'
	dst[at+n+1] = '\n'
	return at + n + 2
}
