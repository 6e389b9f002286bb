package dispatch

import (
	"bytes"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// forwarded sends a command as a peer does that has yet to get the slot.
func forwarded(d *Dispatcher, line string, mayWait bool) (reply string, done bool) {
	var w resp.Writer
	done = d.forwarded(topology.NodeID{9}, nil, bytes.Fields([]byte("RC.FORWARD 00 "+line)), &w, mayWait)

	return string(w.Buf), done
}

func TestForwardCommand(t *testing.T) {
	n := alone(t, nil)
	run(t, n, 2, "SET", "k", "v")
	for _, tc := range []struct{ cmd, want string }{
		{"GET k", "$1\r\nv"},
		{"GET", "-ERR cannot forward"},
		{"NOPE k", "-ERR cannot forward"},
		{"DBSIZE", "-ERR cannot forward a command without keys"},
		{"PING", "-ERR cannot forward"},
		{"RC.PING", "-ERR cannot forward"},
		{"RC.FORWARD 00 GET k", "-ERR cannot forward"},
		{"MGET a b", "-" + errCrossSlot},
	} {
		t.Run(tc.cmd, func(t *testing.T) {
			if got, _ := forwarded(n, tc.cmd, true); !strings.HasPrefix(got, tc.want) {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
	n.eng.SetServing(ring.SlotString("k"), false)
	if got, _ := forwarded(n, "GET k", true); !strings.HasPrefix(got, "-"+replycode.NotServing) {
		t.Errorf("not serving: %q", got)
	}
}

func TestForwardedRequestWaitedForAWorker(t *testing.T) {
	n := alone(t, nil)
	run(t, n, 2, "SET", "k", "1")

	for line, want := range map[string]string{"GET k": "$1\r\n1\r\n", "SET other v": "+OK\r\n", "EVAL return 1 k": ""} {
		if got, done := forwarded(n, line, false); done != (want != "") || got != want {
			t.Errorf("%s on the event loop: %q, done = %v", line, got, done)
		}
	}
}
