package server

import (
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/command"
)

// monitors are the sessions that MONITOR shows every command. Without any, a
// command costs one load of n.
type monitors struct {
	n atomic.Int32

	mu  sync.Mutex
	all map[*Session]struct{}
}

// monitor executes MONITOR: a second one is ignored, as in Redis.
func (s *Session) monitor() {
	if s.watch.inExec {
		s.w.Error("ERR MONITOR isn't allowed for DENY BLOCKING client")
		return
	}
	m := &s.srv.monitors
	m.mu.Lock()
	defer m.mu.Unlock()
	if s.monitors.Swap(true) {
		return
	}
	if m.all == nil {
		m.all = map[*Session]struct{}{}
	}
	m.all[s] = struct{}{}
	m.n.Store(int32(len(m.all)))
	s.w.Simple("OK")
}

// endMonitor lets the session be shown nothing more.
func (s *Session) endMonitor() {
	if !s.monitors.Swap(false) {
		return
	}
	m := &s.srv.monitors
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.all, s)
	m.n.Store(int32(len(m.all)))
}

// show tells the monitors of a command that was executed. One that does not read
// is cut off by the bounds of Push.
func (s *Session) show(cmd *command.Command, args [][]byte) {
	if cmd.Flags&(command.Admin|command.SkipMonitor|command.Internal) == 0 {
		s.showFrom(addrText(s.remote), cmd, args)
	}
}

// showScript shows EVAL and its relatives, before the commands that they call.
func (s *Session) showScript(cmd *command.Command, args [][]byte) {
	if s.srv.monitors.n.Load() != 0 && isScript(cmd) {
		s.showFrom(addrText(s.remote), cmd, args)
	}
}

// Guard is asked about each command of a script: it returns the error for one that
// the user may not execute, and shows the others to monitors. It is nil if neither
// is needed. With a nil cmd the script only asks: nothing is logged or shown.
func (s *Session) Guard() func(cmd *command.Command, args [][]byte) string {
	rights := s.scriptRights()
	if s.srv.monitors.n.Load() == 0 {
		return rights
	}
	return func(cmd *command.Command, args [][]byte) (refusal string) {
		if rights != nil {
			refusal = rights(cmd, args)
		}
		if refusal == "" && cmd != nil && !cmd.Flags.Has(command.Admin) {
			s.showFrom("lua", cmd, args)
		}
		return refusal
	}
}

func (s *Session) showFrom(origin string, cmd *command.Command, args [][]byte) {
	now := s.srv.o.Now()
	line := fmt.Appendf(nil, "+%d.%06d [0 %s]", now.Unix(), now.Nanosecond()/1000, origin)
	for i, a := range args {
		line = append(line, ' ')
		if cmd.Secret(args, i) {
			line = append(line, `"(redacted)"`...)
			continue
		}
		line = appendQuoted(line, a)
	}
	line = append(line, '\r', '\n')
	m := &s.srv.monitors
	m.mu.Lock()
	defer m.mu.Unlock()
	for to := range m.all {
		to.Push(line)
	}
}

// appendQuoted appends an argument in double quotes, with what is not printable
// escaped as Redis escapes it.
func appendQuoted(b, arg []byte) []byte {
	const hex = "0123456789abcdef"
	b = append(b, '"')
	for _, c := range arg {
		switch {
		case c == '"' || c == '\\':
			b = append(b, '\\', c)
		case c == '\n':
			b = append(b, `\n`...)
		case c == '\r':
			b = append(b, `\r`...)
		case c == '\t':
			b = append(b, `\t`...)
		case c == '\a':
			b = append(b, `\a`...)
		case c == '\b':
			b = append(b, `\b`...)
		case strconv.IsPrint(rune(c)) && c < 0x7f:
			b = append(b, c)
		default:
			b = append(b, '\\', 'x', hex[c>>4], hex[c&15])
		}
	}
	return append(b, '"')
}
