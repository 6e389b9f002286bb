package node

import (
	"path/filepath"

	"github.com/ringcache/ringcache/internal/node/crossdc"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// This file connects the node with package crossdc.

func (n *Node) openTwins() {
	n.twins = crossdc.New(n.ctx, crossdc.Options{ID: n.id, Boot: n.boot, BacklogFile: n.backlogFile(), Seeded: n.o.Seeded, Secret: n.o.LinkSecret,
		Cluster: n.o.ClusterName, ClusterSecrets: func() []string { return n.secrets.Ring() },
		Budget: n.o.LinkBytes, Backlog: n.o.LinkBacklog, TLS: n.o.TLSCert != "", Dialer: n.o.Dialer,
		Engine: n.eng, Control: n.control, Shared: n.shared, View: n.View, Features: n.Features, Ready: n.Ready, Awake: n.gate.Wait, Logger: n.log,
		FadesBy: func(slot uint16) int64 {
			h := n.barrier.History(slot)
			if f, ok := h.Fade(); ok {
				return f.Due
			}
			return 0
		}})
}

// backlogFile lies beside the warm file if there is no data directory: some of it describes those entries.
func (n *Node) backlogFile() string {
	switch {
	case n.o.DataDir != "":
		return filepath.Join(n.o.DataDir, "links.owed")
	case n.o.Engine.File != "":
		return n.o.Engine.File + ".owed"
	}
	return ""
}

// leaveTwins stops serving, so that the backlog of the links can be handed over in full.
func (n *Node) leaveTwins() {
	if !n.twins.Active() {
		return
	}
	n.barrier.Close()
	for slot := range uint16(ring.Slots) {
		n.eng.SetServing(slot, false)
		n.twins.SetServing(slot, false)
	}
	n.twins.Leave()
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

func (n *Node) twinCommand(s Session, cmd *command.Command, args [][]byte, w *resp.Writer) {
	st, _ := s.Attachment().(*twinSession)
	if cmd.ID == command.RCLink && st.Session != nil {
		st.Answer(args[1], w)
		return
	}
	auth, err := n.twins.Auth(s.RemoteAddr())
	switch {
	case err != nil:
		w.Error("RCAUTH at the twin, " + err.Error())
	case cmd.ID == command.RCHello:
		st = new(twinSession)
		st.handshake, err = auth.ServerHello(args, w)
		n.Forget(s)
		s.SetAttachment(st)
	default:
		if err = auth.ServerVerify(st.handshake, args, w); err == nil {
			*st = twinSession{Session: n.twins.NewSession()}
			s.(interface{ SetTwin() }).SetTwin()
			w.Simple("OK")
		}
	}
	if err != nil {
		n.refusedPeer(s, err)
	}
}

func closeTwinSession(s Session) {
	if st, ok := s.Attachment().(*twinSession); ok && st.Session != nil {
		st.Close()
	}
}

// sampleReads reports some of the keys whose values a command is about to read. tx may be nil.
func (n *Node) sampleReads(r *request, tx *engine.Txn) {
	switch r.cmd.ID {
	case command.Get, command.MGet, command.GetEx, command.GetRange, command.GetBit,
		command.Eval, command.EvalSHA, command.EvalRO, command.EvalSHARO:
		var room [32]int
		for _, k := range r.cmd.AppendKeys(room[:0], r.args) {
			if tx != nil && n.twins.Picks() {
				tx.Select(r.db)
				n.twins.Read(dbkey.Name(r.db, r.args[k]), tx.Has(r.args[k]))
			}
		}
	}
}
