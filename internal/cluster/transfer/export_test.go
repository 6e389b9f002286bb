package transfer

import (
	"bytes"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/resp"
)

func TestServeRefusesNonsense(t *testing.T) {
	within(t, func(t *testing.T, p *pair) {
		many := strings.Repeat(" k", maxTake+1)
		for _, line := range []string{
			"rc.take x 1 1 k", "rc.take 16384 1 1 k", "rc.take 1 -1 1 k", "rc.take 1 1 1" + many, "rc.take 1 1 1 k",
			"rc.taken x 1", "rc.taken 1 16384",
			"rc.batch 1 0 1 1 1 1 1", "rc.batch 1 1 1 1 1 1 1 x", "rc.batch 1 1 1 1 16384 1 1", "rc.batch 1 1 x 1 1 1 1", "rc.batch 1 1 1 1 1 1",
		} {
			if v := p.serve(p.to.Peer, bytes.Fields([]byte(line))); v.Kind != resp.Error {
				t.Errorf("%.40s: %v", line, v)
			}
		}
		v := p.serve(p.to.Peer, bytes.Fields([]byte("rc.batch 1 9 9 9 5 1 1")))
		if len(v.Elems) != 2 || v.Elems[1].Elems[0].Int != 5 || v.Elems[1].Elems[1].Int != -1 {
			t.Errorf("a slot that is not exported: %v", v)
		}
	})
}
