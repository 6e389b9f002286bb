package server

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
)

// A command can wait in a socket for minutes: in ours while this process stands still, or in the client's while the
// network is cut, even after the client has closed it. If the node is replaced meanwhile, the client gives the command
// up and changes the key elsewhere. To run it now would undo that change.
//
// Bytes do not say when they were sent. So a session whose bytes may have waited is in doubt, and its writes wait
// until the Handler knows whether the node was replaced. If not, the session goes on and has lost nothing. If so, its
// writes are refused and it ends. Reads can undo nothing, and are not affected.

// Replaceable is a Handler whose place others may take.
type Replaceable interface {
	// ReplacedWithin tells whether they may have served in its place during the last d. It blocks for a bounded time.
	ReplacedWithin(ctx context.Context, d time.Duration) bool
}

const (
	// reachEvery is how often the sockets are looked at while a member is suspected or a session is in doubt.
	reachEvery = 500 * time.Millisecond
	// outOfReachAfter is how long a client's machine must have acknowledged nothing. No node is replaced sooner.
	outOfReachAfter = 2 * time.Second
	// acceptedWithin is the longest that a connection waits in the backlog of a process that runs.
	acceptedWithin = 100 * time.Millisecond
)

const refusedLate = " this connection is older than a failover of this node, so the command was not executed; repeat it on a new connection"

// doubt is shared by the sessions that one standstill or cut has held up.
type doubt struct {
	from, to time.Time // when their bytes may have begun to wait, and when that was noticed
	cut      bool      // the bytes wait at the client, whose kernel repeats them ever more rarely
	asking   sync.Once
	decided  chan struct{}
	replaced bool // valid once decided is closed
}

// lateness is what the server knows of standstills and cuts.
type lateness struct {
	judge  Replaceable     // nil: no session is ever in doubt
	ctx    context.Context // ends when the server stops
	cancel context.CancelFunc
	news   await.Signal // wakes watchReach

	suspects   atomic.Bool
	standstill atomic.Pointer[doubt] // the latest; stored under the mutex of the server

	backlogs backlogs
}

func (l *lateness) open(h Handler) {
	l.judge, _ = h.(Replaceable)
	l.ctx, l.cancel = context.WithCancel(context.Background())
	l.news = await.NewSignal()
	l.backlogs.open()
}

func (s *Server) newDoubt(last time.Duration) *doubt {
	now := s.now()

	return &doubt{from: now.Add(-last), to: now, decided: make(chan struct{})}
}

func (d *doubt) isDecided() bool {
	select {
	case <-d.decided:
		return true
	default:
		return false
	}
}

// ask has a doubt decided, and does not wait.
func (s *Server) ask(d *doubt) {
	d.asking.Do(func() {
		s.work.Go(func() { // ends in bounded time, or when the server stops
			d.replaced = s.late.judge.ReplacedWithin(s.late.ctx, s.now().Sub(d.from))
			close(d.decided)
		})
	})
}

// raise puts the session in doubt. One that is in doubt already keeps the earlier one, which reaches further back.
func (s *Session) raise(d *doubt) {
	if old := s.doubt.Load(); old == nil || (old.isDecided() && !old.replaced) {
		s.doubt.Store(d)
	}
}

// StoodStill puts every session in doubt that is older than the end of a standstill. Call it while HoldAfter still
// holds their commands. The Handler must be Replaceable.
func (s *Server) StoodStill(stood time.Duration) {
	d := s.newDoubt(stood)

	s.mu.Lock()
	defer s.mu.Unlock()

	s.late.standstill.Store(d)
	for _, c := range s.sessions {
		if !c.cameAwake || d.to.Sub(c.created()) > stood/2 {
			c.raise(d)
		}
	}
	s.late.news.Notify()
}

// noteBacklog is StoodStill for a new session. The kernel completes connections and takes their commands while the
// process stands, and thousands may be left to accept when it runs again. s.mu is held.
func (s *Server) noteBacklog(c *Session, a arrival) {
	d := s.late.standstill.Load()
	held := s.isHeld()
	if !held && (d == nil || c.created().Sub(d.to) > time.Minute) {
		return
	}

	waited := timeInBacklog(a)
	switch {
	case waited <= acceptedWithin:
		c.cameAwake = held
	case d != nil && c.created().Add(-waited).Before(d.to):
		c.raise(d)
		s.late.news.Notify()
	}
}

func (s *Server) isHeld() bool { return int64(s.elapsed()) > s.holdAfter.Load() }

// Suspect says whether a member is suspected. The cut may then lie between this node and some of its clients too,
// so the kernel is made to probe them. Those that it reaches are never in doubt, however long they are idle.
func (s *Server) Suspect(on bool) {
	if s.late.suspects.Swap(on) != on {
		s.late.news.Notify()
	}
}

// DoubtSilent puts the sessions in doubt that have been silent for so long. It is for cuts that the kernel does not
// show, as behind a TCP proxy on this machine. The Handler must be Replaceable.
func (s *Server) DoubtSilent(last time.Duration) {
	d := s.newDoubt(last)
	d.cut = true
	for _, c := range s.snapshot() {
		if c.lastActive().Before(d.from) {
			c.raise(d)
		}
	}
	s.late.news.Notify()
}

// watchReach raises and settles doubts until the server stops. In peace it sleeps.
func (s *Server) watchReach() {
	for await.Receive(s.late.ctx, s.late.news) {
		for s.checkReach() {
			if !await.Sleep(s.late.ctx, reachEvery) {
				return
			}
		}
	}
}

// checkReach looks at every session once, and reports whether that has to be repeated.
func (s *Server) checkReach() (again bool) {
	suspects := s.late.suspects.Load()
	cut := s.newDoubt(outOfReachAfter)
	cut.cut = true
	s.late.backlogs.beginRound()

	for _, c := range s.snapshot() {
		d := c.doubt.Load()
		watched := suspects || d != nil

		switch {
		case d != nil && d.isDecided() && d.replaced:
			watched = s.late.backlogs.awaits(c, d, cut.to)
			if !watched {
				c.endEarly()
			}
		case c.probed && cut.to.Sub(c.lastActive()) >= outOfReachAfter && c.transport.outOfReach():
			watched = true // no answer would hold: the node may yet be replaced
			c.raise(cut)
		case d == nil:
		case d.isDecided():
			c.doubt.CompareAndSwap(d, nil)
		default:
			s.ask(d)
		}

		if c.probed != watched {
			c.probed = watched
			c.transport.probe(watched)
		}
		again = again || watched
	}

	return again || suspects
}

// endEarly closes a session that may not write any more, so that its pool replaces it before the next call. Subscribers
// and the lanes of members have other work, and stay until they try to write.
func (s *Session) endEarly() {
	last := s.last.Load()
	forEmbeddedCalls := s.IsPeer() && last != nil && last.FirstKey > 0
	if forEmbeddedCalls || !s.mayBeSilent() {
		s.interrupt(stopDrain)
	}
}

// mayUndo tells whether a command could undo a later one if it ran late.
func mayUndo(cmd *command.Command, args [][]byte) bool {
	const relayedAt = 4 // after sender, receiver and lane

	switch {
	case cmd.ID == command.RCRelay:
		return len(args) > relayedAt && isWord(args[relayedAt], "RC.FORWARD")
	case cmd.Flags.Has(command.Internal):
		return cmd.ID == command.RCForward
	}

	return changes(cmd) || cmd.ID == command.Exec || cmd.Flags.Has(command.Admin)
}

// holdsLate keeps a command of a session in doubt from running. Then it has either answered the command, or
// needs to be called again with mayWait.
func (s *Session) holdsLate(cmd *command.Command, args [][]byte) bool {
	if !s.InDoubt() || !mayUndo(cmd, args) {
		return false
	}
	if !s.mayWait {
		return true
	}

	refusal := s.LateRefusal()
	switch {
	case refusal == "":
		return false
	case cmd.Flags.Has(command.Internal):
		s.w.Error(replycode.NotServing + refusedLate) // a sender that still waits runs the command itself
	default:
		s.w.Error(refusal)
	}

	return true
}

// InDoubt reports whether the session's writes need LateRefusal. That can begin while the Handler has one.
func (s *Session) InDoubt() bool { return s.doubt.Load() != nil }

// LateRefusal waits for the verdict on a session in doubt. It returns "" if the session may write, and else the
// error to reply with; the session then ends.
func (s *Session) LateRefusal() string {
	d := s.doubt.Load()
	if d == nil {
		return ""
	}

	s.srv.ask(d)
	<-d.decided
	if !d.replaced {
		s.doubt.CompareAndSwap(d, nil)
		return ""
	}

	if !s.repeatsAbandoned() {
		s.interrupt(stopDrain)
		return "TRYAGAIN" + refusedLate
	}
	if d == s.srv.late.backlogs.over {
		s.interrupt(stopDrain)
	}

	return RefusedForGood
}

// reachReporter is a connection without a socket that knows what the kernel would.
type reachReporter interface{ OutOfReach() bool }

func (t *stdTransport) outOfReach() bool {
	if conn, ok := t.conn.(reachReporter); ok {
		return conn.OutOfReach()
	}

	return t.socketOutOfReach()
}
