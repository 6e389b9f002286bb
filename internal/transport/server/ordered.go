package server

import (
	"bytes"
	"strconv"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// refusedSlots implements CLIENT CAPA ordered. A client that repeats a command after MOVED, ASK or
// TRYAGAIN may have later ones for the same slot on their way, which must not overtake it. So they
// are refused as well, until the client sends CLIENT CAPA resume=<slot>.
type refusedSlots map[uint16]struct{}

// unknownSharding is no slot. It stays among the refused ones until the client has said replycode.CapaUnsharded.
const unknownSharding = ring.Slots

// note looks at the encoded error reply to a command.
func (r refusedSlots) note(cmd *command.Command, reply []byte) {
	for _, prefix := range []string{"-MOVED ", "-ASK ", "-TRYAGAIN slot "} {
		rest, ok := bytes.CutPrefix(reply, []byte(prefix))
		// The client repeats, and then resumes, only what was not executed.
		if ok && replycode.Classify(cmd, string(bytes.TrimSpace(reply[1:]))).Repeatable() {
			digits, _, _ := bytes.Cut(rest, []byte(" "))
			slot, _ := resp.ParseInt(digits)
			r[uint16(slot)] = struct{}{}
		}
	}
}

// declareOrder handles a word of CLIENT CAPA.
func (s *Session) declareOrder(word []byte) {
	if isWord(word, "ORDERED") && s.refused == nil {
		s.refused = refusedSlots{}
		if s.srv.sharding == ring.Unsharded {
			s.refused[unknownSharding] = struct{}{}
		}
	}
	if string(word) == replycode.CapaUnsharded {
		delete(s.refused, unknownSharding)
	}
	if string(word) == replycode.CapaSignOff {
		s.change(func(p *profile) { p.signsOff = true })
	}
	if string(word) == replycode.CapaScriptsAside {
		s.change(func(p *profile) { p.scriptsAside = true })
	}
	if digits, ok := bytes.CutPrefix(word, []byte("resume=")); ok {
		slot, _ := resp.ParseInt(digits)
		delete(s.refused, uint16(slot))
	}
}

// Ordered reports whether the client has said CLIENT CAPA ordered, as a proxy does.
func (s *Session) Ordered() bool { return s.refused != nil }

// TakesScriptsAside reports whether the client has also said replycode.CapaScriptsAside.
func (s *Session) TakesScriptsAside() bool { return s.Ordered() && s.profile.Load().scriptsAside }

// ScriptFinder is a Handler that asks other nodes for the scripts that it lacks.
type ScriptFinder interface {
	// LacksScript tells whether it would do so for a command.
	LacksScript(cmd *command.Command, args [][]byte) bool
}

// signsOff reports whether a session that executes nothing more should end with replycode.SignOff.
func (s *Session) signsOff() bool {
	select {
	case <-s.srv.quit:
		return s.profile.Load().signsOff && !s.hasDeferred() && !s.closing
	default:
		return false
	}
}

// overtakes reports whether a command is in a refused slot, and answers it if so.
func (s *Session) overtakes(cmd *command.Command, args [][]byte) bool {
	var room [8]int
	keys := cmd.AppendKeys(room[:0], args)
	slot := uint16(0)
	switch {
	case len(keys) > 0:
		slot = s.srv.sharding.Slot(args[keys[0]])
	case s.srv.sharding == ring.Sharded:
		return false
	case !cmd.ID.Is(command.Script) && !cmd.Flags.Has(command.Write) && !cmd.Flags.Has(command.ReadOnly): // those reach the one slot without a key
		return false
	}

	if _, outdated := s.refused[unknownSharding]; outdated {
		s.w.Error(replycode.Mismatch + " " + replycode.NeedsUnsharded)
		return true
	}
	if _, refused := s.refused[slot]; !refused {
		return false
	}

	// Its next attempt would be refused for the script, and all commands behind it once more.
	why := "had an earlier command refused"
	if finder, ok := s.srv.o.Handler.(ScriptFinder); ok && s.TakesScriptsAside() && finder.LacksScript(cmd, args) {
		why = replycode.AwaitsScript
	}

	s.w.Error("TRYAGAIN slot " + strconv.Itoa(int(slot)) + " " + why + "; repeat them in order")
	return true
}
