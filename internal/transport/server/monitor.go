package server

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
)

// monitors are the sessions that MONITOR shows every command. Without any, a
// command costs one load of n.
type monitors struct {
	n atomic.Int32

	mu  sync.Mutex
	all subscribers
}

// monitor executes MONITOR: a second one is ignored, as in Redis.
func (s *Session) monitor() {
	if s.timer.inExec {
		s.w.Error("ERR MONITOR isn't allowed for DENY BLOCKING client")
		return
	}
	m := &s.srv.monitors
	m.mu.Lock()
	defer m.mu.Unlock()
	if s.monitors.Swap(true) {
		return
	}
	m.all[s] = true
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
		s.showFrom(s.DB(), addrText(s.remote), cmd, args)
	}
}

// showScript shows EVAL and its relatives, before the commands that they call.
func (s *Session) showScript(cmd *command.Command, args [][]byte) {
	if s.srv.monitors.n.Load() != 0 && cmd.ID.Is(command.Script) {
		s.showFrom(s.DB(), addrText(s.remote), cmd, args)
	}
}

func (s *Session) showFrom(db dbkey.DB, origin string, cmd *command.Command, args [][]byte) {
	now := s.srv.o.Now()
	line := fmt.Appendf(nil, "+%d.%06d [%d %s]", now.Unix(), now.Nanosecond()/1000, db, origin)
	head := line[:len(line):len(line)]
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
	for watcher := range m.all {
		if len(args) == 1 || watcher.rules().SeesArguments(db, cmd, args) {
			watcher.Push(line)
		} else {
			watcher.Push(fmt.Appendf(head, " %s \"(redacted)\"\r\n", appendQuoted(nil, args[0])))
		}
	}
}

// appendQuoted appends an argument in double quotes, with what is not printable
// escaped as Redis escapes it.
func appendQuoted(b, arg []byte) []byte {
	const hex = "0123456789abcdef"
	b = append(b, '"')
	for _, c := range arg {
		switch i := strings.IndexByte("\"\\\n\r\t\a\b", c); {
		case i >= 0:
			b = append(b, '\\', `"\nrtab`[i])
		case ' ' <= c && c <= '~':
			b = append(b, c)
		default:
			b = append(b, '\\', 'x', hex[c>>4], hex[c&15])
		}
	}
	return append(b, '"')
}
