package node

import (
	"github.com/ringcache/ringcache/internal/node/dispatch"
	"github.com/ringcache/ringcache/internal/node/service"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/server"
)

// This file connects the node with package dispatch, which takes commands to the engine.

// Session is the connection that a command came from.
type Session = server.Client

// The server finds these by type assertion, and would silently do without them.
var (
	_ server.Store    = (*Node)(nil)
	_ server.Selector = (*Node)(nil)
)

func (n wiring) openDispatcher() service.Service {
	n.Dispatcher = dispatch.New(n.ctx, dispatch.Parts{
		Engine:   n.eng,
		Clock:    n.clock,
		Settings: dispatch.Settings{Single: n.o.Single, Databases: n.o.Databases, RefreshHints: n.o.RefreshHints},
		Env:      dispatch.Env{Scripts: n.o.Scripts, ScriptHost: &n.scriptHost, Messages: scriptMessages{n.Node}, Fields: n.fields},
		Guards: dispatch.Guards{
			Stopping:       n.control.Frozen,
			Gate:           n.gate,
			ReplacedWithin: n.ReplacedWithin,
			StartOfAll:     &n.startOfAll,
			Blindness:      &n.blindness,
			Imports:        n.transfer,
			Rules:          n.protect,
		},
		Cluster: dispatch.Cluster{
			Routes:   func() *dispatch.Routes { return &n.pub.Load().routes },
			HasLeft:  n.watch.HasLeft,
			Barrier:  n.barrier,
			Replicas: n.copies.receiver,
			Conns:    n.conns,
			Scripts:  n.scripts,
		},
		Observers: dispatch.Observers{
			Tracking:     n.track,
			Detector:     n.detector,
			HotKeys:      n.hotspots,
			Links:        n.twins,
			Commands:     n.Recorder,
			Record:       n.control.Record,
			Redirected:   n.noteRedirect,
			Keyless:      n.noteKeyless,
			ValueRefused: n.countRefused,
		},
		Services: dispatch.Services{Execute: n.services.Execute, Queued: n.executeQueued, Closed: n.services.SessionClosed},
	})

	return service.Func(func(r *service.Registry) {
		r.Add(n.Dispatcher)
		r.Hook(service.Hooks{SessionClosed: func(s Session) { n.redirects.noteClosed(s.ID()) }})
	})
}

// executeQueued is dispatch.Services.Queued.
func (n wiring) executeQueued(s Session, cmd *command.Command, args [][]byte, w *resp.Writer) {
	if cmd.ID == command.Wait {
		n.copies.waitCommand(ended, s, args, w)
		return
	}

	n.messageRelay.publishCommand(cmd, args, w)
}

// sessionNotes is what the node knows of a client's session, beside what its requests need.
type sessionNotes struct {
	lastWait  *lastWait // nil before its first WAIT
	keylessIn uint64    // see noteKeyless
	redirects redirectStreak
}

func notesOf(s Session) *sessionNotes {
	place := dispatch.Notes(s)
	if *place == nil {
		*place = new(sessionNotes)
	}

	return (*place).(*sessionNotes)
}
