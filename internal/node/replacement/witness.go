package replacement

import (
	"context"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// The barrier cannot tell whether this node was replaced: it objects to a node that has merely missed a View, and says
// nothing once the slots are back. So some members, the witnesses, are asked since when they have counted this process as
// one of them. That needs new connections: after a cut, the standing ones wait many seconds for their next retransmission.

const (
	// maxWitnesses bounds the members that are asked, and likewise the dropped ones.
	maxWitnesses = 8
	// witnessWait is how long they have to answer Ask. What has paused this node may be slowing them too.
	witnessWait = 5 * time.Second
)

// testimony is what a witness says of this node's place in some period.
type testimony uint8

const (
	placeUnknown testimony = iota // it is silent or gone, or has just started
	placeKept
	placeTaken
	stoodIn // it has kept this node, but this node has dropped it and served its slots
)

// Report is what the witnesses have said about the time since the start of an absence.
type Report struct {
	Since time.Time

	asked int
	said  [stoodIn + 1]int // how many have given each testimony
}

// Replaced tells whether a witness has done without this node.
func (r *Report) Replaced() bool { return r.said[placeTaken] > 0 }

// Kept tells whether more than half of the members, with this node, have had it all the time, and none has objected.
func (r *Report) Kept() bool {
	return (r.asked > 0) && (2*r.said[placeKept] >= r.asked) && !r.Replaced()
}

// Ask returns as soon as one member has done without this node since a time, or a majority has not, and else
// within five seconds. Members that this node has dropped are not asked: see SplitSince. It holds no command.
func (w *Watch) Ask(ctx context.Context, since time.Time) *Report {
	var calls sync.WaitGroup
	defer calls.Wait()
	ctx, cancel := context.WithTimeout(ctx, witnessWait)
	defer cancel()

	witnesses := successors(w.view().Members(), w.p.Self.ID)
	answers := make(chan testimony, len(witnesses))
	for _, m := range witnesses {
		calls.Go(func() { answers <- w.askMember(ctx, m, since) }) // ends with ctx
	}

	r := &Report{Since: since, asked: len(witnesses)}
	for open := r.asked; (open > 0) && !r.Replaced() && !r.Kept(); open-- {
		r.said[<-answers]++
	}

	return r
}

// successors returns the members that follow a node in its View.
func successors(members []topology.Member, self topology.NodeID) (next []topology.Member) {
	place := slices.IndexFunc(members, func(m topology.Member) bool { return m.ID == self })
	for i := range min(len(members)-1, maxWitnesses) {
		next = append(next, members[(place+1+i)%len(members)])
	}

	return next
}

// askMember is the question for a network that is known to work, so it dials once.
func (w *Watch) askMember(ctx context.Context, m topology.Member, since time.Time) testimony {
	options := w.p.Conn
	options.DialTimeout = witnessWait
	conn, err := respclient.Dial(ctx, m.Addr(), options)
	if err != nil {
		return placeUnknown
	}
	defer conn.Close()

	return w.askTenure(ctx, conn, since)
}

func (w *Watch) askTenure(ctx context.Context, conn *respclient.Conn, since time.Time) testimony {
	tenure, err := conn.Do(ctx, resp.AppendCommandStrings(nil, "RC.TENURE", strconv.FormatUint(w.p.Self.Boot, 10)))
	switch {
	case err != nil || tenure.Kind == resp.Error:
		return placeUnknown
	case tenure.Int <= w.now().Sub(since).Milliseconds():
		return placeTaken
	}

	return placeKept
}

// askAfterCut is the job of doAskWitness. The network may be about to return, so it dials again and again.
func (w *Watch) askAfterCut(ctx context.Context, e effect) {
	ctx, cancel := context.WithTimeout(ctx, slowWait) // without a deadline, a call would get the connection's short one
	defer cancel()

	says := placeUnknown
	dialling := membership.OnAccepted(ctx, func() { w.report(event{kind: evAccepted, job: e.job}) })
	if conn, err := w.dialWitness(dialling, e); err == nil {
		says = w.hearWitness(ctx, conn, e.member, e.since)
		conn.Close()
	}

	w.report(event{kind: evTestimony, job: e.job, says: says})
}

func (w *Watch) dialWitness(ctx context.Context, e effect) (*respclient.Conn, error) {
	if e.seldom {
		return w.p.Conns.DialEvery(ctx, e.member, timing.Beat)
	}

	return w.p.Conns.DialAnew(ctx, e.member)
}

// hearWitness allows that this node has dropped the witness, and that another process has taken its place.
func (w *Watch) hearWitness(ctx context.Context, conn *respclient.Conn, m topology.Member, since time.Time) testimony {
	switch says := w.askTenure(ctx, conn, since); {
	case says == placeUnknown:
		return placeUnknown
	case says == placeKept && w.tenures.metAfter(m.ID, since):
		// It was not there. If it objected to a recheck, the survivor of two would drop the copies that are about to take over.
		return placeUnknown
	case says == placeKept && w.hasKept(m, since):
		return placeKept
	case says == placeKept && isSameProcess(conn, m): // a later process knows nothing of the cut
		return stoodIn
	case isJoining(ctx, conn): // a process that has just started has served nothing
		return placeUnknown
	}

	return placeTaken
}

// hasKept tells whether a member has been in this node's View since a time. If not, this node has served in its place.
func (w *Watch) hasKept(m topology.Member, since time.Time) bool {
	_, member := w.view().Index(m.ID)
	now := w.now()

	return member && w.tenures.of(handoff.Peer{ID: m.ID, Boot: m.Boot}, now) > now.Sub(since).Milliseconds()
}

func isSameProcess(conn *respclient.Conn, m topology.Member) bool {
	boot, _ := conn.PeerInfo().Find("boot")

	return boot.Text() == strconv.FormatUint(m.Boot, 10)
}

// isJoining tells whether the process at the other end says so of itself.
func isJoining(ctx context.Context, conn *respclient.Conn) bool {
	reply, err := conn.Do(ctx, resp.AppendCommandStrings(nil, "RC.VIEW"))
	if err != nil {
		return false
	}

	_, members, _, err := topology.DecodeView(reply.Str)

	return err == nil && slices.ContainsFunc(members, func(m topology.Member) bool {
		return m.ID == conn.PeerID() && m.State == topology.Joining
	})
}
