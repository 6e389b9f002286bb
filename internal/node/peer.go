package node

import (
	"context"
	"math"
	"strconv"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// The error codes of internal commands.
const (
	codeNotServing  = "RCNOTSERVING"
	codeUnavailable = "RCUNAVAILABLE"
)

// peerSession is the node's state of a session that said RC.HELLO.
type peerSession struct {
	handshake *respclient.Handshake // nil once it was verified
	id        topology.NodeID
	proven    bool
}

// openConns makes the connections to other nodes.
func (n *Node) openConns() (err error) {
	n.secrets = n.newSecrets()
	n.auth = &respclient.PeerAuth{Cluster: n.o.ClusterName, Ring: n.secrets.Ring, Self: n.id}
	n.conns, err = peer.Open(n.ctx, peer.Options{Conn: respclient.Options{Dialer: n.o.Dialer, Peer: n.auth, Proto: 2}, Params: n.o.params(),
		Self: n.self.get, View: n.View, Observer: func() peer.Observer { return n.membership() }, OnContact: n.gate.Contact, Logger: n.log,
		Secrets: n.secrets, Members: n.knownMembers, Exchange: func(gossip string) { n.membership().Exchange(gossip) }})
	if err != nil || n.o.Port == 0 {
		return err
	}
	// Connections of its own: a request that waits at its owner must not stand
	// before a RELEASE.
	n.router, err = respclient.NewRouter(respclient.RouterOptions{Conn: respclient.Options{Dialer: n.o.Dialer, Peer: n.auth},
		Manual: true, Timeout: serveWait + serveWait/2})
	n.openNear()
	return err
}

// peerCommand executes the internal commands.
func (n *Node) peerCommand(s Session, cmd *command.Command, args [][]byte, w *resp.Writer) {
	st, _ := s.Attachment().(*peerSession)
	switch {
	case fromTwin(s, cmd, args):
		n.twinCommand(s, cmd, args, w)
	case cmd.ID == command.RCHello && n.o.Single:
		w.Error("RCMISMATCH " + errNoPeers.Error())
		n.refusedPeer(s, errNoPeers)
	case cmd.ID == command.RCHello:
		h, err := n.auth.ServerHello(args, w)
		if err != nil {
			n.refusedPeer(s, err)
			return
		}
		n.Forget(s)
		s.SetAttachment(&peerSession{handshake: h})
	case cmd.ID == command.RCAuth:
		n.peerAuth(s, st, args, w)
	case st == nil || !st.proven || cmd.ID == command.RCLink:
		w.Error("ERR unknown command '" + cmd.Name + "'")
	case cmd.ID == command.RCRelay:
		n.relayed(st.id, args, w)
	default:
		n.memberCommand(st.id, cmd, args, w)
	}
}

// relayed answers RC.RELAY.
func (n *Node) relayed(from topology.NodeID, args [][]byte, w *resp.Writer) {
	sender, args := n.conns.Relayed(from, args, w)
	if args == nil {
		return
	}
	cmd := command.Lookup(args[0])
	if cmd == nil || !cmd.ArityOK(len(args)) {
		w.Error("ERR cannot relay this command")
		return
	}
	n.memberCommand(sender, cmd, args, w)
}

// memberCommand executes a command of a node that has proved who it is.
func (n *Node) memberCommand(from topology.NodeID, cmd *command.Command, args [][]byte, w *resp.Writer) {
	switch {
	case cmd.ID == command.RCPing:
		n.ping(len(args) > 1, w)
	case cmd.ID == command.RCView:
		w.Bulk(n.View().AppendBinary(nil))
	case cmd.ID == command.RCLoad:
		n.loadForPeer(args, w)
	case cmd.ID == command.RCTenure:
		w.Int(n.memberFor(from, string(args[1])))
	case cmd.ID == command.RCRelease:
		n.release(from, args, w)
	case cmd.ID == command.RCChanged:
		n.hearChanges(args, w)
	case cmd.ID == command.RCForward:
		n.forwarded(args, w)
	case cmd.ID == command.RCPublish:
		n.publishFromPeer(args, w)
	case cmd.ID == command.RCTake || cmd.ID == command.RCTakeMany || cmd.ID == command.RCTaken || cmd.ID == command.RCHave || cmd.ID == command.RCKeys ||
		cmd.ID == command.RCHeat || cmd.ID == command.RCTyped || cmd.ID == command.RCPart || cmd.ID == command.RCBatch:
		n.transfer.Serve(from, cmd, args, w)
	case cmd.ID == command.RCPins || cmd.ID == command.RCMoves || cmd.ID == command.RCLimits || cmd.ID == command.RCRing:
		n.control.Execute("", cmd, args, w)
	case cmd.ID == command.RCLinks || cmd.ID == command.RCTwins:
		n.twins.Execute("", cmd, args, w)
	case cmd.ID == command.RCRules:
		n.hotspots.Execute(nil, cmd, args, w)
	case cmd.ID == command.RCProtect:
		n.protect.Execute(nil, cmd, args, w)
	case cmd.ID == command.RCStanding:
		n.joinInfo(from, w)
	case cmd.ID == command.RCCopy && string(args[1]) != n.id.String():
		w.Error(handoff.CodeNotYet + " this is node " + n.id.String())
	case cmd.ID == command.RCCopy:
		n.copies.receiver.Serve(from, args, w)
	default:
		w.Error("ERR unknown command '" + cmd.Name + "'")
	}
}

// peerAuth closes the handshake and tells the peer about this node.
func (n *Node) peerAuth(s Session, st *peerSession, args [][]byte, w *resp.Writer) {
	var h *respclient.Handshake
	if st != nil {
		h, st.handshake = st.handshake, nil
	}
	if err := n.auth.ServerVerify(h, args, w); err != nil {
		n.refusedPeer(s, err)
		return
	}
	st.id, st.proven = h.Peer, true
	s.SetPeer(true)
	n.conns.Describe(w)
}

// refusals limits the log lines about refused peers.
type refusals struct {
	logged atomic.Int64 // when the last line was written, in ms
	since  atomic.Int64 // refusals since then
}

// refusedPeer ends the session of a peer that could not prove itself. Anybody
// can cause it, so the log gets one line a second.
func (n *Node) refusedPeer(s Session, err error) {
	s.CloseAfterReply()
	now := n.clock.Millis()
	last := n.refusals.logged.Load()
	if now-last < 1000 || !n.refusals.logged.CompareAndSwap(last, now) {
		n.refusals.since.Add(1)
		return
	}
	n.log.Warn("refused a peer", "remote", s.RemoteAddr(), "error", err, "more_since_the_last_line", n.refusals.since.Swap(0))
}

// release answers RC.RELEASE.
func (n *Node) release(from topology.NodeID, args [][]byte, w *resp.Writer) {
	if len(args) > 3 && string(args[3]) != n.id.String() {
		w.Error(handoff.CodeNotYet + " this is node " + n.id.String())
		return
	}
	q, err := handoff.ParseRequest(from, args)
	if err != nil {
		w.Error("ERR " + err.Error())
		return
	}
	n.spareToGive(&q)
	// After a standstill, its slots would pass for sound. A refusal would make an asker that has stood still too suspend.
	if n.gate.Unnoted() {
		w.Error("TRYAGAIN this node has stood still")
		return
	}
	answer := n.barrier.Release(q)
	if answer.Why != "" || len(q.Ranges) == 0 {
		n.compare(from, args[1])
	}
	answer.Write(w)
}

// sendRelease carries the barrier's questions.
func (n *Node) sendRelease(ctx context.Context, a handoff.Ask) (handoff.Answer, error) {
	i, _ := a.Targets.View.Index(a.To)
	addr := a.Targets.View.Member(i).Addr()
	v, err := n.conns.CallAt(ctx, peer.Control, a.To, addr, a.Command(n.boot))
	if err != nil {
		return handoff.Answer{}, err
	}
	if len(v.Elems) > 1 {
		n.spareToTake(len(v.Elems[1].Str))
	}
	answer, err := handoff.ParseAnswer(v)
	if answer.Ready { // it serves some of the slots: dial now, their entries are needed in a moment
		for _, lane := range []peer.Lane{peer.Keys, peer.Batches} {
			n.transfer.Background(func(ctx context.Context) {
				ctx, cancel := context.WithTimeout(ctx, respclient.DefaultDialTimeout)
				defer cancel()
				_, _ = n.conns.Lane(lane).Conn(ctx, addr) // the first call reports any error
			})
		}
	}
	return answer, err
}

// sendImport carries the commands by which entries are imported.
func (n *Node) sendImport(ctx context.Context, to handoff.Peer, urgent bool, args [][]byte) (resp.Value, error) {
	lane := peer.Batches
	if urgent {
		lane = peer.Keys
	}
	return n.conns.Call(ctx, lane, to.ID, resp.AppendCommand(nil, args...))
}

// memberFor answers RC.TENURE <boot>, by which a node of an earlier release asks for how many
// ms it has been a member here. Anything short of "always" makes it ask for its slots anew.
func (n *Node) memberFor(asker topology.NodeID, boot string) int64 {
	v := n.View()
	i, ok := v.Index(asker)
	if !ok || strconv.FormatUint(v.Member(i).Boot, 10) != boot {
		return 0
	}
	for slot := range uint16(ring.Slots) {
		if v.Owner(slot) == i && n.eng.Serving(slot) {
			return 0
		}
	}
	return math.MaxInt64
}
