package loadconn

import (
	"bufio"
	"strings"
	"testing"
)

func reading(stream string) *Conn { return &Conn{in: bufio.NewReader(strings.NewReader(stream))} }

func TestSkipLeavesTheNextReply(t *testing.T) {
	for stream, want := range map[string]struct {
		skipped Skipped
		err     error
	}{
		">2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\nk\r\n:7\r\n": {Skipped{Last: 7}, nil},

		"*3\r\n$-1\r\n*0\r\n$2\r\n-1\r\n": {Skipped{Last: 2, Empty: 2}, nil},
		"*3\r\n-OOM\r\n-ERR\r\n:0\r\n":    {Skipped{Empty: 1}, Refusal("-OOM")},
	} {
		c := reading(stream + "$4\r\nnext\r\n")
		if got := c.Skip(1); got != want.skipped || c.Err != want.err {
			t.Errorf("%q: %+v, %v", stream, got, c.Err)
		}

		c.Err = nil
		if next := c.Reply(); string(next) != "next" {
			t.Errorf("%q is followed by %q, %v", stream, next, c.Err)
		}
	}
}

func TestReadingDoesNotAllocate(t *testing.T) {
	c := reading(strings.Repeat("*1\r\n:1\r\n$1\r\nv\r\n", 11))
	allocations := testing.AllocsPerRun(10, func() {
		c.Skip(1)
		c.Reply()
	})

	if allocations > 0 || c.Err != nil {
		t.Errorf("%v allocations, %v", allocations, c.Err)
	}
}
