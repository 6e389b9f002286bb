package dispatch

import (
	"bytes"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/transport/server"
	"github.com/ringcache/ringcache/lua"
)

// overtakenSession has been put in doubt after the server let its command in.
type overtakenSession struct {
	fakeSession
	refusal string
	cleared bool
	looks   int // at the doubt, before it begins
}

func (s *overtakenSession) InDoubt() bool {
	s.looks--

	return s.looks < 0 && !s.cleared
}

func (s *overtakenSession) LateRefusal() string {
	s.cleared = s.refusal == ""

	return s.refusal
}

func TestWriteThatWasLetInBeforeAStandstillRanAfterTheMerge(t *testing.T) {
	const refusal = "TRYAGAIN this connection is older"
	listsKeys := "redis.call('SCAN', 0) return redis.call('INCR', 'k')"

	for name, write := range map[string]func(n *Dispatcher, s *overtakenSession) string{
		"INCR": func(n *Dispatcher, s *overtakenSession) string { return runAs(t, n, s, 2, "INCR", "k").Text() },
		"EVAL": func(n *Dispatcher, s *overtakenSession) string {
			return runAs(t, n, s, 2, "EVAL", "return redis.call('INCR', KEYS[1])", "1", "k").Text()
		},
		"a script without keys": func(n *Dispatcher, s *overtakenSession) string {
			return runAs(t, n, s, 2, "EVAL", listsKeys, "0").Text()
		},
		"a script between its two runs": func(n *Dispatcher, s *overtakenSession) string {
			s.looks = 1
			return runAs(t, n, s, 2, "EVAL", listsKeys, "1", "k").Text()
		},
		"EXEC": func(n *Dispatcher, s *overtakenSession) string {
			w := resp.Writer{Proto: 2}
			incr := &queue{cmds: [][]string{{"INCR", "k"}}}
			cmd, args := incr.Command(0)
			n.Admit(s, cmd, args, &w)
			if n.Transact(s, incr, &w, false) {
				t.Error("an event loop has answered EXEC")
			}
			n.Transact(s, incr, &w, true)
			return strings.Trim(string(w.Buf), "-\r\n")
		},
	} {
		n := alone(t, func(p *Parts) { p.Env.Scripts = lua.New(nil) })

		if reply := write(n, &overtakenSession{refusal: refusal}); reply != refusal || !run(t, n, 2, "GET", "k").IsNull() {
			t.Errorf("%s on a replaced node: %q", name, reply)
		}

		write(n, &overtakenSession{})
		if v := run(t, n, 2, "GET", "k").Text(); v != "1" {
			t.Errorf("%s on a node that has kept its place: the counter is %q", name, v)
		}
	}
}

func TestRestOfABatchIgnoredTheDoubt(t *testing.T) {
	n := alone(t, nil)
	s := &overtakenSession{refusal: "TRYAGAIN"}

	for text, want := range map[string]bool{"SET k v": false, "GET k": true, "TTL k": true} {
		args := bytes.Fields([]byte(text))
		if done := n.ExecIn(ring.SlotString("k"), s, command.Lookup(args[0]), args, &resp.Writer{Proto: 2}); done != want {
			t.Errorf("%s has taken the short path: %v", text, done)
		}
	}
}

func TestWriteThatWaitedForItsSlotWasToldToTryAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := alone(t, nil)
		n.eng.SetServing(ring.SlotString("k"), false)
		s := &overtakenSession{refusal: server.RefusedForGood}

		if reply := runAs(t, n, s, 2, "SET", "k", "v").Text(); reply != s.refusal {
			t.Errorf("a write gets %q", reply)
		}
		if reply := runAs(t, n, s, 2, "GET", "k").Text(); !strings.HasPrefix(reply, "TRYAGAIN slot") {
			t.Errorf("a read gets %q", reply)
		}
	})
}
