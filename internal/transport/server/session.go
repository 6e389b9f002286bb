package server

import (
	"net"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/acl"
)

// How a session is asked to end, by increasing force.
const (
	stopNot   uint32 = iota
	stopDrain        // after the commands that were read already
	stopCut          // at once
)

// confinement restricts a session to a few commands, whatever its user may do.
type confinement uint8

const (
	unconfined confinement = iota
	asStranger             // it may only prove a secret: protected.go
	asTwin                 // a peer from another cluster
)

// Session is one accepted connection. Unless they say otherwise, its methods may be called only by
// the goroutine that drives it.
type Session struct {
	attachment any // belongs to the Handler

	srv       *Server
	transport transport
	id        uint64
	remote    net.Addr
	local     net.Addr
	born      time.Duration // since the server started; a third of the size of a time.Time

	// Owned by the goroutine that drives the session. The order leaves no gaps:
	// there are many idle sessions.
	parser resp.Parser
	limits *atomic.Pointer[resp.Limits]
	batch  *batch // lent by a loop for one pass
	w      resp.Writer
	mark   int           // where the reply of the current command begins in w.Buf
	now    time.Time     // of the current pass
	since  time.Duration // from created until the time to authenticate began

	authed   bool
	peer     bool
	confined confinement
	surplus  bool // accepted for a peer beyond MaxClients
	closing  bool // close after the replies were flushed
	skip     bool // the reply of the current command is dropped
	skipNext bool // CLIENT REPLY SKIP: that of the next one

	// mayWait is set while the session has a goroutine to itself. Otherwise a command that
	// might block is suspended, and the pass ends with needWorker.
	mayWait       bool
	suspended     *command.Command
	suspendedArgs [][]byte

	deferred      *deferred      // without a Relay, nil until a reply is parked
	refused       refusedSlots   // nil without CLIENT CAPA ordered
	multi         *transaction   // between MULTI and EXEC
	subs          *subscriptions // nil until the first; its maps are the hub's
	timer         stopwatch
	preAuthOutput int32   // bytes of replies while unauthenticated
	peakArgs      int32   // the most arguments of a command in this pass
	bookedCap     int     // the capacity of w.Buf that is booked
	busy          *string // the answer to the command that is being skipped for want of memory
	commands      uint32  // in this pass
	relayed       bool    // the server has a Relay; any goroutine may read it
	reading       Reading // of all commands
	nextReading   Reading // of the next one; 0: the same
	lane          uint8   // see Lane
	lastSeen      *command.Command
	replyOff      bool // CLIENT REPLY OFF
	stale         bool // the pass began after HoldAfter
	caching       bool // CLIENT CACHING was given for the current command or transaction
	overBudget    bool // w.Buf is beyond the budget: flush and give it back

	amplifies     bool // the last reply was far longer than its command
	awaitsUnpause bool // the suspended command waits for CLIENT PAUSE to end

	earlier uint16 // commands of the passes before; wraps

	doubt     atomic.Pointer[doubt] // nil unless its bytes may have waited: late.go
	cameAwake bool                  // it connected just after a standstill; under the mutex of the server
	probed    bool                  // the kernel probes its client often; owned by watchReach

	replicaAge uint16      // of the next command, see ReplicaAge; owned by the goroutine that drives the session
	lone       loneCommand // owned likewise

	isPeer   atomic.Bool
	retired  atomic.Bool              // set under the mutex of the server: see retire
	monitors atomic.Bool              // MONITOR is on
	noTouch  atomic.Bool              // CLIENT NO-TOUCH is on
	sent     atomic.Uint32            // commands since TakeHeaviest
	waits    atomic.Bool              // for the end of a pause
	user     atomic.Pointer[acl.User] // whose session it is; set by the goroutine that drives it
	stop     atomic.Uint32
	db       atomic.Uint32            // see DB
	outbox   atomic.Pointer[outbox]   // nil: nothing was ever pushed
	tracks   atomic.Pointer[tracking] // nil: CLIENT TRACKING is off
	active   atomic.Int64             // ms since created, at the last pass
	queued   atomic.Int32             // 1 + the length of the open transaction; 0 without one
	pending  atomic.Int32             // bytes read and not yet parsed
	held     atomic.Int64             // bytes of both buffers and the parser's lists
	last     atomic.Pointer[command.Command]
	profile  atomic.Pointer[profile]
}

// profile is what a client has declared about itself. It is immutable.
type profile struct {
	name, libName, libVersion string
	proto                     int
	readOnly, triesAgain      bool
	readsFresh                bool
	signsOff                  bool
	scriptsAside, sumsFeeds   bool
	noEvict                   bool
}

var emptyProfile = profile{proto: 2}

// newSession makes the session of a connection between two addresses.
func newSession(srv *Server, ends interface {
	RemoteAddr() net.Addr
	LocalAddr() net.Addr
}) *Session {
	s := &Session{srv: srv, remote: ends.RemoteAddr(), local: ends.LocalAddr(), now: srv.o.Now()}
	s.profile.Store(&emptyProfile)
	s.w = resp.Writer{Proto: 2, Limit: srv.o.OutputLimit}
	s.born = s.now.Sub(srv.started)
	if srv.o.Relay != nil {
		s.relayed, s.deferred = true, new(deferred)
	}
	return s
}

// prepare logs the session in as the default user, authenticated if that user needs no password.
func (s *Session) prepare() {
	s.since = s.Age()
	s.preAuthOutput = 0
	s.user.Store(s.srv.users.Default())
	s.setAuthed(s.srv.openDefault() && (s.confined != asStranger))
}

func (s *Session) setAuthed(ok bool) {
	s.authed = ok
	switch {
	case s.peer:
		s.limits = &s.srv.peer
	case s.trusted():
		s.limits = &s.srv.normal
	default:
		s.limits = &s.srv.preAuth
	}
}

// trusted reports whether the limits of unauthenticated sessions are lifted.
func (s *Session) trusted() bool { return (s.authed || s.peer) && !s.surplus }

// change replaces the profile.
func (s *Session) change(fn func(*profile)) {
	p := *s.profile.Load()
	fn(&p)
	s.profile.Store(&p)
	s.w.Proto = p.proto
}

// Attachment returns what the Handler has stored with SetAttachment.
func (s *Session) Attachment() any { return s.attachment }

// SetAttachment stores the Handler's own state of the session.
func (s *Session) SetAttachment(v any) { s.attachment = v }

// Age returns how long the session had existed when the current pass began.
func (s *Session) Age() time.Duration { return s.now.Sub(s.srv.started) - s.born }

func (s *Session) created() time.Time { return s.srv.started.Add(s.born) }

// Commands counts the session's commands so far. It wraps.
func (s *Session) Commands() uint16 { return s.earlier + uint16(s.commands) }

// ID is unique in the server and never used again. Any goroutine may call it.
func (s *Session) ID() uint64 { return s.id }

// RemoteAddr is the address of the other side. Any goroutine may call it.
func (s *Session) RemoteAddr() net.Addr { return s.remote }

// Name is the name that the client gave itself. Any goroutine may call it.
func (s *Session) Name() string { return s.profile.Load().name }

// Library is the lib-name of CLIENT SETINFO. Any goroutine may call it.
func (s *Session) Library() string { return s.profile.Load().libName }

// Proto is the protocol version, 2 or 3. Any goroutine may call it.
func (s *Session) Proto() int { return s.profile.Load().proto }

// ReadOnly reports whether READONLY is in force. Any goroutine may call it.
func (s *Session) ReadOnly() bool { return s.profile.Load().readOnly }

// NoTouch reports whether CLIENT NO-TOUCH is on: commands must not refresh the
// recency of keys. Any goroutine may call it.
func (s *Session) NoTouch() bool { return s.noTouch.Load() }

// TriesAgain reports whether the client retries after TRYAGAIN (CLIENT CAPA), so that its commands
// need not wait. Any goroutine may call it.
func (s *Session) TriesAgain() bool { return s.profile.Load().triesAgain }

// ReadsFresh reports whether the client has declined the answers of a near cache, by CLIENT CAPA fresh.
func (s *Session) ReadsFresh() bool { return s.profile.Load().readsFresh }

// IsPeer reports whether the session is a proven peer. Any goroutine may call it.
func (s *Session) IsPeer() bool { return s.isPeer.Load() }

// SetPeer marks the session as another node's. It needs no password, may use internal commands, and
// is neither counted nor listed as a client.
func (s *Session) SetPeer(peer bool) {
	s.peer = peer
	s.srv.promote(s, peer)
	if peer {
		s.surplus = false
		s.Welcome()
	}
	s.setAuthed(s.authed)
}

// SetTwin marks the session, for good, as that of a node of a linked cluster: a peer that may send
// nothing but RC.LINK and PING.
func (s *Session) SetTwin() {
	s.confined = asTwin
	s.SetPeer(true)
}

// CloseAfterReply ends the session once the reply of the current command and
// those before it are flushed.
func (s *Session) CloseAfterReply() { s.closing = true }

// Close cuts the session off at once, without waiting. Any goroutine may call it.
func (s *Session) Close() {
	s.interrupt(stopCut)
	s.srv.retire(s)
}

// interrupt asks the session to end.
func (s *Session) interrupt(how uint32) {
	for {
		was := s.stop.Load()
		if was >= how {
			return
		}
		if s.stop.CompareAndSwap(was, how) {
			break
		}
	}
	s.transport.interrupt(how == stopCut)
	s.srv.pause.look()
}
