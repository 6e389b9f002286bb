package node

import (
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/command"
	"github.com/ringcache/ringcache/internal/handoff"
	"github.com/ringcache/ringcache/internal/resp"
)

// TestTakeRefusesNonsense: a peer is proven, but may be of another version.
func TestTakeRefusesNonsense(t *testing.T) {
	n := alone(t, nil)
	for _, line := range []string{
		"rc.take x 1 1 k", "rc.take 16384 1 1 k", "rc.take 1 -1 1 k", "rc.take 1 1 1" + strings.Repeat(" k", handoff.MaxTake+1), "rc.take 1 1 1 k",
		"rc.takemany 1 1 1 1 1 1 x", "rc.takemany 1 1 1 x 1 1", "rc.takemany 1 1 1 1 16384 1", "rc.taken x 1", "rc.taken 1 16384",
		"rc.have x 1 1 k", "rc.have 16384 1 1 k", "rc.have 1 1 1" + strings.Repeat(" k", handoff.MaxTake+1), "rc.have 1 1 1 k",
	} {
		var args [][]byte
		for _, f := range strings.Fields(line) {
			args = append(args, []byte(f))
		}
		w := resp.Writer{Proto: 2}
		handoff.Giver{Transfer: n.transfer, Runner: n.barrier}.Serve(n.id, command.Lookup(args[0]), args, &w)
		if len(w.Buf) == 0 || w.Buf[0] != '-' {
			t.Errorf("%.40s: %q", line, w.Buf)
		}
	}
	// What is not exported is told for each slot.
	w := resp.Writer{Proto: 2}
	handoff.Giver{Transfer: n.transfer, Runner: n.barrier}.Serve(n.id, command.ByID(command.RCTakeMany), [][]byte{[]byte("rc.takemany"), []byte("1"), []byte("9"), []byte("9"), []byte("9"), []byte("5"), []byte("1")}, &w)
	if string(w.Buf) != "*1\r\n*2\r\n:5\r\n:-1\r\n" {
		t.Errorf("%q", w.Buf)
	}
}

func TestWarmRates(t *testing.T) {
	n := alone(t, func(o *Options) { o.WarmRate = 123 })
	for _, tc := range [][3]string{{"warm-rate", "77", "77"}, {"warm-bytes", "2mb", "2097152"}, {"warm-rate", "0", "5000"}} {
		if v := run(t, n, 2, "CONFIG", "SET", tc[0], tc[1]); v.Text() != "OK" {
			t.Errorf("%v: %q", tc, v.Text())
		}
		if v := run(t, n, 2, "CONFIG", "GET", tc[0]); len(v.Elems) != 2 || v.Elems[1].Text() != tc[2] {
			t.Errorf("%v: %v", tc, v)
		}
	}
	for _, bad := range []string{"-1", "x", "2147483648"} {
		if v := run(t, n, 2, "CONFIG", "SET", "warm-rate", bad); v.Kind != resp.Error {
			t.Errorf("%s: %q", bad, v.Text())
		}
	}
}

func TestPressure(t *testing.T) {
	var n Node
	for _, tc := range []struct {
		pulls, commands uint64
		want            float64
	}{{0, 0, 0}, {5, 100, 0.05}, {5, 200, 0}, {8, 200, 1}, {108, 250, 1}} {
		n.pressure.look(tc.pulls, tc.commands)
		if got := n.missPressure(); got < tc.want-1e-5 || got > tc.want+1e-5 {
			t.Errorf("after %d of %d requests: %g, want %g", tc.pulls, tc.commands, got, tc.want)
		}
	}
}
