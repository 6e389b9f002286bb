package dispatch

import (
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/protection"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/transport/server"
)

// Session is the connection that a command came from.
type Session = server.Client

// clientState is what the path keeps of a client's session.
type clientState struct {
	watch  engine.Watch
	bytes  int64  // counted in Dispatcher.watches
	keys   int    // likewise
	keyed  bool   // the open transaction has commands with keys
	wide   bool   // it has commands over the whole node
	hinted uint64 // the last round in which it got a refresh hint

	patience       *protection.Patience // nil until one of its reads has waited
	seen           *protection.Seen     // nil until it reads while a rule has early
	scripts        scriptLookups
	refusedScripts refusedScripts

	notes any // see Notes
}

func stateOf(s Session) *clientState {
	st, _ := s.Attachment().(*clientState)
	return st
}

func openState(s Session) *clientState {
	st := stateOf(s)
	if st == nil {
		st = new(clientState)
		s.SetAttachment(st)
	}
	return st
}

// Notes returns where the node keeps what it knows of a client's session. Nothing here reads it.
func Notes(s Session) *any { return &openState(s).notes }

// IsClient is false for a session that has begun the handshake of a member or a twin, which takes its attachment.
func IsClient(s Session) bool { return s.Attachment() == nil || stateOf(s) != nil }

// IsProxy reports whether a session is one of the connections that the clients of a proxy share.
func IsProxy(s Session) bool {
	session, ok := s.(*server.Session)
	return ok && session.Ordered()
}

// dbOf returns the database of a session. Embedded calls have none, and work in database 0.
func dbOf(s Session) dbkey.DB {
	if s == nil {
		return 0
	}
	return s.DB()
}

// userOf names the user of a session; "" for an embedded call.
func userOf(s Session) string {
	if s != nil {
		return s.UserName()
	}
	return ""
}

// Closed forgets a session that has ended.
func (d *Dispatcher) Closed(s Session) {
	d.services.Closed(s)
	s.SetAttachment(nil)
}
