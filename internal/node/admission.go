package node

import (
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/node/crossdc"
	"github.com/ringcache/ringcache/internal/node/service"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// peerSession is the node's state of a session that said RC.HELLO.
type peerSession struct {
	handshake *respclient.Handshake // nil once it was verified
	id        topology.NodeID
	proven    bool
	client    bool // it is no member, and only wants to pass protected mode
}

// admission stands before all internal commands. It lets members and twins prove who they are, and
// passes only the commands of proven members on to the services.
type admission struct {
	n *Node

	logged atomic.Int64 // when the last line about a refused peer was written, in ms
	since  atomic.Int64 // refusals since then
}

// Register implements service.Service.
func (a *admission) Register(r *service.Registry) {
	for id := command.None + 1; id < command.NumCommands; id++ {
		if command.ByID(id).Flags.Has(command.Internal) {
			r.LoopCommand(a.execute, id)
		}
	}

	r.Hook(service.Hooks{
		RunWithServer: func() { a.n.conns.AgreeOnSecret(a.n.ctx, a.n.front.Users()) },
		SessionClosed: closeTwinSession,
	})
}

func (a *admission) execute(s Session, cmd *command.Command, args [][]byte, w *resp.Writer, mayWait bool) (done bool) {
	st, _ := s.Attachment().(*peerSession)
	proven := st != nil && st.proven

	switch {
	case proven && a.n.services.Handles(cmd):
		return a.n.services.ExecuteMember(st.id, cmd, args, w, mayWait)
	case !mayWait:
		return false
	case fromTwin(s, cmd, args):
		a.twinCommand(s, cmd, args, w)
	case cmd.ID == command.RCHello:
		a.hello(s, args, w)
	case cmd.ID == command.RCAuth:
		a.peerAuth(s, st, args, w)
	case proven && cmd.ID == command.RCRelay: // it is not registered, so that relays cannot be nested
		a.relayed(st.id, args, w)
	default:
		w.Error("ERR unknown command '" + cmd.Name + "'")
	}
	return true
}

// hello opens the handshake of a member, or of a client that knows the cluster secret.
func (a *admission) hello(s Session, args [][]byte, w *resp.Writer) {
	auth := *a.n.auth
	client := string(args[2]) == command.ClientRealm
	if client {
		auth.Cluster = command.ClientRealm
	} else if a.n.o.Single {
		w.Error(replycode.Mismatch + " " + errNoPeers.Error())
		a.refusedPeer(s, errNoPeers)
		return
	}

	h, err := auth.ServerHello(args, w)
	if err != nil {
		a.refusedPeer(s, err)
		return
	}

	a.n.Forget(s)
	s.SetAttachment(&peerSession{handshake: h, client: client})
}

// peerAuth closes the handshake and tells the peer about this node.
func (a *admission) peerAuth(s Session, st *peerSession, args [][]byte, w *resp.Writer) {
	var h *respclient.Handshake
	if st != nil {
		h, st.handshake = st.handshake, nil
	}
	if err := a.n.auth.ServerVerify(h, args, w); err != nil {
		a.refusedPeer(s, err)
		return
	}
	if st.client {
		s.SetAttachment(nil)
		s.Welcome()
		w.Simple("OK")
		return
	}
	st.id, st.proven = h.Peer, true
	s.SetPeer(true)
	a.n.conns.Describe(w)
}

// refusedPeer ends the session of a peer that could not prove itself. Anybody
// can cause it, so the log gets one line a second.
func (a *admission) refusedPeer(s Session, err error) {
	s.CloseAfterReply()
	now := a.n.clock.Millis()
	last := a.logged.Load()
	if now-last < 1000 || !a.logged.CompareAndSwap(last, now) {
		a.since.Add(1)
		return
	}
	a.n.log.Warn("refused a peer", "remote", s.RemoteAddr(), "error", err, "more_since_the_last_line", a.since.Swap(0))
}

// relayed answers RC.RELAY.
func (a *admission) relayed(from topology.NodeID, args [][]byte, w *resp.Writer) {
	sender, args := a.n.conns.Relayed(from, args, w)
	if args == nil {
		return
	}
	cmd := command.Lookup(args[0])
	if cmd == nil || !cmd.ArityOK(len(args)) {
		w.Error("ERR cannot relay this command")
		return
	}
	a.n.services.ExecuteMember(sender, cmd, args, w, true)
}

// twinSession is the state of a session whose RC.HELLO came from another cluster.
type twinSession struct {
	*crossdc.Session // nil until the link secret is proved
	handshake        *respclient.Handshake
}

// fromTwin reports whether an internal command is for twinCommand.
func fromTwin(s Session, cmd *command.Command, args [][]byte) bool {
	_, began := s.Attachment().(*twinSession)
	return began || cmd.ID == command.RCHello && string(args[2]) == respclient.TwinRealm
}

func (a *admission) twinCommand(s Session, cmd *command.Command, args [][]byte, w *resp.Writer) {
	st, _ := s.Attachment().(*twinSession)
	if cmd.ID == command.RCLink && st.Session != nil {
		st.Answer(args[1], w)
		return
	}
	auth, err := a.n.twins.Auth(s.RemoteAddr())
	if a.n.o.Unsharded() {
		err = crossdc.ErrUnsharded
	}
	switch {
	case err != nil:
		w.Error(replycode.Auth + " at the twin, " + err.Error())
	case cmd.ID == command.RCHello:
		st = new(twinSession)
		st.handshake, err = auth.ServerHello(args, w)
		a.n.Forget(s)
		s.SetAttachment(st)
	default:
		if err = auth.ServerVerify(st.handshake, args, w); err == nil {
			*st = twinSession{Session: a.n.twins.NewSession()}
			s.SetTwin()
			w.Simple("OK")
		}
	}
	if err != nil {
		a.refusedPeer(s, err)
	}
}

func closeTwinSession(s Session) {
	if st, ok := s.Attachment().(*twinSession); ok && st.Session != nil {
		st.Close()
	}
}
