package server

import (
	"bytes"
	"cmp"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/stats"
)

// This file keeps account of the commands that one Redis would have run, and this server refuses. The
// error alone is not enough: many libraries hide it, and a queue's producer never sees its worker's.

const (
	// maxUnsupported bounds the names that are told apart. Clients choose those of modules' commands.
	maxUnsupported   = 128
	otherUnsupported = "other"
	// unsupportedEvery is how often Options.Unsupported hears of one command.
	unsupportedEvery = 10 * time.Minute
	// leastCrossSlot tells an application from a person who has tried MGET on a cluster.
	leastCrossSlot = 3
)

// Unsupported is a command that an application or an operator misses.
type Unsupported struct {
	Command string // in capitals
	Reason  string // see event.Unsupported
	Client  string
}

type unsupportedLedger struct {
	mu      sync.Mutex
	entries []unsupportedEntry
}

type unsupportedEntry struct {
	stats.Refusal
	reported time.Time
}

// count adds a refusal. It says whether that is the first of its kind, and whether a report is due.
func (l *unsupportedLedger) count(name, reason string, now time.Time) (first, due bool) {
	l.mu.Lock()
	defer l.mu.Unlock()

	same := func(e unsupportedEntry) bool { return e.Command == name && e.Reason == reason }
	at := slices.IndexFunc(l.entries, same)
	if at < 0 && len(l.entries) >= maxUnsupported {
		name = otherUnsupported
		at = slices.IndexFunc(l.entries, same)
	}
	if at < 0 {
		at = len(l.entries)
		l.entries = append(l.entries, unsupportedEntry{Refusal: stats.Refusal{Command: name, Reason: reason}})
	}

	e := &l.entries[at]
	e.Count++
	due = now.Sub(e.reported) >= unsupportedEvery && (reason != event.ReasonCrossSlot || e.Count >= leastCrossSlot)
	if due {
		e.reported = now
	}
	return e.Count == 1, due
}

func (l *unsupportedLedger) reset() {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.entries = nil
}

// Refusals returns the counts, in the order in which the commands were first refused.
func (s *Server) Refusals() (all []stats.Refusal) {
	s.unsupported.mu.Lock()
	defer s.unsupported.mu.Unlock()

	for _, e := range s.unsupported.entries {
		all = append(all, e.Refusal)
	}
	return all
}

// NoteRefusal counts a refused command by its name in lower case, and logs the first. One that matters
// is also told to Options.Unsupported. Any goroutine may call it.
func (s *Session) NoteRefusal(name, reason string, matters bool) {
	first, due := s.srv.unsupported.count(name, reason, s.srv.o.Now())
	if !first && !due {
		return
	}

	u := Unsupported{Command: strings.ToUpper(name), Reason: reason, Client: addrText(s.remote)}
	if first {
		log := s.srv.log.Info
		if matters {
			log = s.srv.log.Warn
		}
		log("refused a command; INFO stats counts further ones", "command", u.Command, "why", cmp.Or(command.WhyOmitted([]byte(name)), reason),
			"client", u.Client, "client_name", event.Printable(s.Name()), "library", event.Printable(s.Library()), "user", s.UserName())
	}
	if due && matters && s.srv.o.Unsupported != nil {
		u.Client = strings.TrimSpace(u.Client + " " + s.Name())
		s.srv.o.Unsupported(u)
	}
}

// plainCommand matches the names that are fit for a field of INFO and for a label.
var plainCommand = regexp.MustCompile(`^[a-z0-9._|-]+$`)

// NoteOmitted is NoteRefusal for a command of Redis that ring-cache leaves out.
func (s *Session) NoteOmitted(name string) {
	name = strings.ToLower(name)
	if !plainCommand.MatchString(name) {
		name = otherUnsupported
	}

	s.NoteRefusal(name, event.ReasonOmitted, command.SenderOf(name) != command.Prober)
}

// noteUnknown is NoteOmitted for the session's current command. Strangers raise no findings.
func (s *Session) noteUnknown(args [][]byte) {
	if !s.authed || s.peer {
		return
	}

	name := string(args[0])
	if strings.EqualFold(name, "function") && len(args) > 1 && bytes.EqualFold(args[1], []byte("load")) {
		name += "|load"
	}
	s.NoteOmitted(name)
}

// CrossesSlots reports whether a reply refuses a command or script for having keys in several slots.
func CrossesSlots(reply []byte) bool {
	return bytes.HasPrefix(reply, []byte("-CROSSSLOT ")) || bytes.HasPrefix(reply, []byte("-ERR Script attempted to access a non local key"))
}

// noteCrossSlot looks at the error that the current command has got. It leaves out scripts without
// declared keys, which a proxy tries on one node before it knows where they belong.
func (s *Session) noteCrossSlot(cmd *command.Command, args [][]byte) {
	if cmd == nil || s.peer || !CrossesSlots(s.w.Buf[s.mark:]) {
		return
	}

	if !cmd.ID.Is(command.Script) || cmd.HasKeys(args) {
		s.NoteRefusal(cmd.FullName(), event.ReasonCrossSlot, true)
	}
}
