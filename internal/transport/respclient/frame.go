package respclient

import (
	"bytes"
	"fmt"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// maxFrameLine bounds simple strings, errors and headers.
const maxFrameLine = 1 << 20

var errFrame = fmt.Errorf("%w: the reply is not RESP", errs.ErrProtocol)

// frames cuts a stream into whole replies without decoding them.
type frames struct {
	limit int             // a longer reply is skipped, and replaced by an error reply
	grows func(bytes int) // Options.BeforeGrowth

	buf      []byte // buf[start:] is not consumed
	start    int
	pos      int // from start to the next header; it may lie beyond buf
	left     int // values that the current reply still lacks
	skipping bool
}

// room returns where the next bytes are to be read to; filled must follow. It invalidates the
// replies that next has returned.
func (f *frames) room() []byte {
	crowded := len(f.buf) == cap(f.buf)
	if f.start > 0 {
		f.buf, f.start = f.buf[:copy(f.buf, f.buf[f.start:])], 0
	}
	if crowded && cap(f.buf) < fullRead || len(f.buf) == cap(f.buf) {
		size := max(2*cap(f.buf), readBuffer)
		if f.grows != nil && size > fullRead {
			f.grows(size)
		}
		f.buf = append(make([]byte, 0, size), f.buf...)
	}
	return f.buf[len(f.buf):cap(f.buf)]
}

func (f *frames) filled(n int) { f.buf = f.buf[:len(f.buf)+n] }

// trim gives a large buffer back if it is empty.
func (f *frames) trim() {
	if f.start == len(f.buf) && cap(f.buf) > fullRead {
		f.buf, f.start = nil, 0
	}
}

// next returns the next reply, or nil if it is incomplete.
func (f *frames) next() ([]byte, error) {
	b := f.buf[f.start:]
	if f.pos == 0 && f.left == 0 {
		f.left = 1
	}
	if err := f.advance(b); err != nil {
		return nil, err
	}
	f.skipping = f.skipping || f.pos > f.limit
	n, whole := min(f.pos, len(b)), f.left == 0 && f.pos <= len(b)
	if whole || f.skipping {
		f.start, f.pos = f.start+n, f.pos-n
	}
	switch {
	case !whole:
		return nil, nil
	case f.skipping:
		f.skipping = false
		return fmt.Appendf(nil, "-"+replycode.TooLarge+" the reply is above %d bytes, the output-limit; ask for less\r\n", f.limit), nil
	}
	return b[:n:n], nil
}

// advance passes the headers of the current reply that are in b.
func (f *frames) advance(b []byte) error {
	for f.left > 0 && f.pos < len(b) {
		line := b[f.pos:]
		end := bytes.IndexByte(line, '\n')
		if end < 0 && len(line) <= maxFrameLine {
			return nil
		}
		if end < 2 || line[end-1] != '\r' {
			return errFrame
		}
		f.pos += end + 1
		f.left--
		switch line[0] {
		case '+', '-', ':', '_', '#', ',', '(':
			continue
		}
		n, ok := resp.ParseInt(line[1 : end-1])
		switch kind := line[0]; {
		case !ok || n < -1 || n > resp.MaxProtoBulk:
			return errFrame
		case n == -1:
		case kind == '$' || kind == '=' || kind == '!':
			f.pos += int(n) + 2
		case kind == '*' || kind == '~' || kind == '>':
			f.left += int(n)
		case kind == '%':
			f.left += 2 * int(n)
		case kind == '|': // an attribute, and then the value that it is about
			f.left += 2*int(n) + 1
		default:
			return errFrame
		}
	}
	return nil
}

// commandOf returns the command with which an encoded request begins, or nil.
func commandOf(request []byte) *command.Command {
	// The lines are the number of arguments, the length of the first, and that argument.
	lines := bytes.SplitN(request, []byte("\r\n"), 4)
	if len(lines) < 4 {
		return nil
	}
	return command.Lookup(lines[2])
}
