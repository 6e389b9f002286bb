package proxy

import (
	"bytes"
	"cmp"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/server"
)

// handler is a Proxy as its server sees it: a server.Handler and a server.Relay.
type handler struct{ *Proxy }

func (h handler) Exec(s server.Client, cmd *command.Command, args [][]byte, w *resp.Writer, _ bool) bool {
	if k := h.kindOf(cmd, args); k == refused {
		w.Error(refusal(cmd))
		noteNotProxied(s, cmd, cmd.ID == command.Wait) // the others come from tools that look around
	} else if cmd.ID == command.ClientTracking {
		h.clientTracking(s, Command{Spec: cmd, Args: args}, w)
	} else if !h.escapesRules(s, cmd, w) && !h.missesDatabase(s, cmd, k, w) {
		h.clientOf(s).accept(Command{Spec: cmd, Args: args}, k, w.Proto)
	}
	return true
}

// escapesRules refuses a script of a user with restrictions: it would run with all rights of the
// proxy's user.
func (h handler) escapesRules(s server.Client, cmd *command.Command, w *resp.Writer) bool {
	if !isScript(cmd) || h.o.ClientAuth || !s.Restricted() {
		return false
	}
	w.Error("NOPERM the proxy cannot apply this user's rules inside a script; use an unrestricted user, or set upstream-auth to client")
	return true
}

// Takes picks the commands about the connection that the server would answer wrongly here.
func (h handler) Takes(cmd *command.Command) bool {
	switch cmd.ID {
	case command.ClientTracking, command.ACLSetUser, command.ACLDelUser, command.ACLSave:
		return true
	}
	return cmp.Or(cmd.Parent, cmd).ID == command.CommandCmd && kinds[cmd.ID] != refused && len(h.catalog.Load().byName) > 0 && h.o.Plan == nil
}

// Admit allows in a transaction what one node can execute for the client.
func (h handler) Admit(s server.Client, cmd *command.Command, args [][]byte, w *resp.Writer) bool {
	first, direct := h.route()
	sh := first.shape.Load()
	switch k, id := h.kindOf(cmd, args), cmd.ID; {
	case k == forwarded, k == splittable, k == blocking, id == command.Ping, id == command.Echo, id == command.Time, id == command.Unwatch,
		k == roaming && !h.clientOf(s).sentWatch, // a watching connection would let it list the keys of one node
		(id == command.ScriptLoad || id == command.ScriptExists) && direct && first.sharesScripts.Load(),
		id == command.Select && string(args[1]) == s.DB().String(),
		(k == everywhere || k == scanning) && direct && sh != nil && !sh.sharded():
		return !h.escapesRules(s, cmd, w) && !h.missesDatabase(s, cmd, k, w)
	case k == refused && !cmd.Conn:
		w.Error(refusal(cmd))
	default:
		w.Error("ERR the proxy cannot run '" + cmd.FullName() + "' inside a transaction; send it by itself")
	}
	noteNotProxied(s, cmd, true)
	return false
}

func (h handler) Transact(s server.Client, t server.Transaction, w *resp.Writer, _ bool) bool {
	exec := Command{Spec: command.ByID(command.Exec), Args: [][]byte{[]byte("EXEC")}, Queued: make([]Command, t.Len())}
	refusal := ""
	if t.Failed() {
		refusal = "EXECABORT Transaction discarded because of previous errors."
	}
	for i := range exec.Queued {
		refusal = cmp.Or(refusal, t.Start(i))
		cmd, args := t.Command(i)
		exec.Queued[i] = Command{Spec: cmd, Args: cloneArgs(args)}
	}
	if refusal != "" {
		w.Error(refusal)
		h.Forget(s)
		return true
	}
	c := h.clientOf(s)
	c.allowSplit(&exec)
	c.sentWatch = false
	c.accept(exec, forwarded, w.Proto)
	return true
}

func (h handler) Forget(s server.Client) { h.clientOf(s).forget() }

func (h handler) Leaving(s *server.Session) { h.clientOf(s).leave() }

func (h handler) Closed(s server.Client) {
	if c, ok := s.Attachment().(*client); ok {
		c.leave()
		c.forget()
		h.accounts.release(c.account, c.s)
	}
}

func (h handler) Flush(loopState int) {
	l := h.loops[loopState]
	l.Lock()
	defer l.Unlock()
	l.Flush()
}

// Took counts the commands that are answered at once; the others are counted when they end.
func (h handler) Took(s server.Client, id command.ID, calls int, each time.Duration) {
	if cmd := command.ByID(id); cmd != nil && cmd.Conn && id != command.Exec && !h.Takes(cmd) {
		l := h.loops[s.(*server.Session).LoopIndex()]
		l.Lock()
		defer l.Unlock()
		c := l.stats.of(cmd)
		c.requests, c.own = c.requests+uint64(calls), c.own+time.Duration(calls)*each
	}
}

// Failed counts the errors that are answered at once.
func (h handler) Failed(cmd *command.Command, _ bool, reply []byte) (refused bool) {
	if h.o.Plan != nil && bytes.HasPrefix(reply, []byte("-ERR DB index")) {
		h.o.Plan.Observe(Command{Spec: cmd}, false)
	}
	l := h.loops[0]
	l.Lock()
	defer l.Unlock()
	c := l.stats.of(cmd)
	c.requests, c.errors = c.requests+1, c.errors+1
	c.rejected++
	l.stats.countError(reply)
	return true
}

// The rest of server.Handler is about data, of which a proxy has none.

func (handler) AwaitFresh()                                                        {}
func (handler) KeepsShards([][]byte) string                                        { return "" }
func (handler) Slow(server.Client, *command.Command, [][]byte, time.Duration, int) {}
func (handler) Large(server.Client, *command.Command, [][]byte, int64, bool)       {}
func (handler) ValueRefused(server.Client, string, int64)                          {}
func (handler) Account(*command.Command, [][]byte) int32                           { return -1 }
func (handler) Spent(int32, int, int, time.Duration)                               {}
