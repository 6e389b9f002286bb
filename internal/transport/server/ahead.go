package server

import "time"

// A pipeline is cut where its replies are expected to fill inFlightBytes, and each cut costs a round trip. The expectation must be
// cautious, since replies arrive whether the client reads or not. But a read can be repeated. So a client whose replies have been
// small may *read ahead* of that cut. If such a reply is large after all, and memory runs short, the Relay drops it and puts the
// read off until the client has taken the replies before it.

const (
	// aheadReads is how long a pipeline may be by reading ahead, and smallReply how large the recent replies.
	aheadReads = 256
	smallReply = inFlightBytes / aheadReads
	// aheadShare is the part of the budget, as a divisor, beyond which the replies of such reads are not kept.
	aheadShare = 8
	// largeRemembered is for how long a large reply keeps new sessions from reading ahead.
	largeRemembered = 10 * time.Second
)

// Repeater is the Owner of a Reply that may be put off.
type Repeater interface {
	// Repeat follows PutOff once, when the reply is the next to be sent, or its session has ended and it is no longer wanted.
	// Finish must follow in both cases.
	Repeat(wanted bool)
}

// readAhead is a session's state for this file.
type readAhead struct {
	allowed bool // in the present pipeline
	replied bool
	largest int // of the recent replies
}

// begin starts a pipeline. A new session goes by the replies of the others.
func (a *readAhead) begin(srv *Server, now time.Duration) {
	a.allowed = a.largest <= smallReply && (a.replied || int64(now) >= srv.largeUntil.Load())
}

func (a *readAhead) noteReply(srv *Server, size int) {
	a.replied = true
	a.largest = max(size, a.largest-a.largest/16)
	a.allowed = a.allowed && size <= smallReply

	if size > coldEstimate {
		srv.largeUntil.Store(int64(srv.elapsed() + largeRemembered))
	}
}

// ReadsAhead follows Defer, and tells whether the command was taken only by reading ahead. A command that cannot be repeated
// ends that for its pipeline, and must not start before those reads have ended.
func (s *Session) ReadsAhead(repeatable bool) bool {
	d := s.deferred
	d.ahead.allowed = d.ahead.allowed && repeatable

	return d.ahead.allowed && d.exceedsEstimate(d.count-1)
}

// KeepsAhead tells whether there is room for a reply of a session that reads ahead.
func (s *Server) KeepsAhead(size int) bool {
	return size <= allowance || s.budget.held.Load()+int64(size) <= s.budget.limit/aheadShare
}

// PutOff says that a reply will be fetched when it is due. It returns false if that is now. Any goroutine may call it before Finish.
func (r *Reply) PutOff() bool { return r.state.CompareAndSwap(replyPending, replyPutOff) }
