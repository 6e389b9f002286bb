package loadconn

import (
	"bytes"
	"io"
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// Refusal is a reply which shows that a request did not do its work. After one, the caller may clear
// Conn.Err and go on.
type Refusal string

// Error returns the server's words.
func (r Refusal) Error() string { return string(r) }

// Skipped describes replies that were not kept, with the elements of arrays.
type Skipped struct {
	Last  int64 // the last integer or length
	Empty int   // nulls, empty strings and arrays, and integers below 1
}

// Reply returns the next bulk string, or else the next line with its type, as in ":7". So it reads
// memcached's lines too. The result is nil for a null or a failure, and valid until the next call.
func (c *Conn) Reply() []byte {
	c.Flush()
	line := c.line()
	switch {
	case line == nil:
		return nil
	case line[0] == '-' || bytes.Contains(line, []byte("ERROR")):
		c.Fail(Refusal(line))
		return nil
	case line[0] != '$':
		return line
	}

	size, _ := resp.ParseInt(line[1:])
	if size < 0 {
		return nil
	}

	c.value = slices.Grow(c.value[:0], int(size)+2)[:size+2]
	if _, c.Err = io.ReadFull(c.in, c.value); c.Err != nil {
		return nil
	}
	return c.value[:size]
}

// Skip reads so many RESP replies, and the pushes between them. It reads on after a Refusal, so that
// none is left for the next request.
func (c *Conn) Skip(replies int) (s Skipped) {
	c.Flush()

	var refusal error
	for ; replies > 0; replies-- {
		line := c.line()
		if line == nil {
			break
		}

		n, numeric := resp.ParseInt(line[1:])
		if numeric {
			s.Last = n
		}
		if numeric && n <= 0 {
			s.Empty++
		}

		switch kind := line[0]; {
		case kind == '-' && refusal == nil:
			refusal = Refusal(line)
		case n < 0:
		case kind == '*':
			replies += int(n)
		case kind == '%':
			replies += 2 * int(n)
		case kind == '>':
			replies += int(n) + 1
		case kind == '$':
			_, c.Err = c.in.Discard(int(n) + 2)
		}
	}

	c.Fail(refusal)
	return s
}

// line returns at least one byte, or nil after a failure.
func (c *Conn) line() (line []byte) {
	if c.Err == nil {
		line, c.Err = c.in.ReadSlice('\n')
	}
	if c.Err != nil {
		return nil
	}
	return line[:max(len(line)-2, 1)]
}
