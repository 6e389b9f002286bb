package replacement

import (
	"context"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/membership"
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

type answer struct {
	from topology.NodeID
	says testimony
}

// Report is what the witnesses have said so far about the time since the start of an absence.
type Report struct {
	Since time.Time

	asked   int
	answers []answer
}

// Replaced tells whether a witness has done without this node.
func (r *Report) Replaced() bool { return r.count(placeTaken) > 0 }

// Kept tells whether more than half of the members, with this node, have had it all the time, and none has objected.
func (r *Report) Kept() bool {
	return (r.asked > 0) && (2*r.count(placeKept) >= r.asked) && !r.Replaced()
}

// open counts the witnesses that may still answer.
func (r *Report) open() int { return r.asked - len(r.answers) }

func (r *Report) count(says testimony) (n int) {
	for _, a := range r.answers {
		if a.says == says {
			n++
		}
	}

	return n
}

// reached returns the witnesses that have had something to say.
func (r *Report) reached() (ids []topology.NodeID) {
	for _, a := range r.answers {
		if a.says != placeUnknown {
			ids = append(ids, a.from)
		}
	}

	return ids
}

// poll is one question to all witnesses at once. It belongs to one goroutine, which adds the arrivals to the Report.
type poll struct {
	Report
	arrivals chan answer // one for each witness

	cancel context.CancelFunc
	calls  sync.WaitGroup
}

// question puts it to one witness. It returns when ctx ends.
type question func(ctx context.Context, m topology.Member, since time.Time) testimony

func beginPoll(ctx context.Context, limit time.Duration, since time.Time, witnesses []topology.Member, ask question) *poll {
	p := &poll{Report: Report{Since: since, asked: len(witnesses)}, arrivals: make(chan answer, len(witnesses))}
	ctx, p.cancel = context.WithTimeout(ctx, limit)

	for _, m := range witnesses {
		p.calls.Go(func() { p.arrivals <- answer{m.ID, ask(ctx, m, since)} }) // ends with ctx
	}

	return p
}

func (p *poll) end() {
	p.cancel()
	p.calls.Wait()
}

// Ask returns as soon as one member has done without this node since a time, or a majority has not, and else
// within five seconds. Members that this node has dropped are not asked: see SplitSince.
func (w *Watch) Ask(ctx context.Context, since time.Time) *Report {
	p := beginPoll(ctx, witnessWait, since, w.successors(), w.askMember)
	defer p.end()

	for (p.open() > 0) && !p.Replaced() && !p.Kept() {
		p.answers = append(p.answers, <-p.arrivals)
	}

	return &p.Report
}

// successors returns the members that follow this node in its View.
func (w *Watch) successors() (members []topology.Member) {
	v := w.view()
	self, _ := v.Index(w.p.Self.ID)
	for i := range min(v.Len()-1, maxWitnesses) {
		members = append(members, *v.Member((self + 1 + i) % v.Len()))
	}

	return members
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

// askUnlessSilent is the question after a cut, and gives a witness CheckWait to answer. One that answers the probes of
// membership is only slow, or this node is, so it has until ctx ends: giving up on it would release commands to entries that may be old.
// One that has only probed this node, or whose machine has accepted again, has until rejoinLimit, since the link may work just one way.
func (w *Watch) askUnlessSilent(ctx context.Context, m topology.Member, since time.Time) testimony {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	giveUp := func() {
		if w.gate.Silent() || !w.seesAlive(m.ID) {
			cancel()
		}
	}

	// The probe may come while the question is under way.
	soon := time.AfterFunc(CheckWait, func() {
		if !w.gate.isolation.isThere(m.ID) {
			giveUp()
		}
	})
	defer soon.Stop()

	late := time.AfterFunc(rejoinLimit, func() {
		if w.gate.isolation.isThere(m.ID) {
			giveUp()
		}
	})
	defer late.Stop()

	return w.askAfterCut(ctx, m, since)
}

// seesAlive asks membership itself, since the View may lag behind it.
func (w *Watch) seesAlive(id topology.NodeID) bool {
	return slices.ContainsFunc(w.p.Membership().Snapshot().Members, func(p membership.Peer) bool {
		return p.ID == id && p.Health == membership.Alive
	})
}

// askAfterCut is the question for a network that may be about to return.
func (w *Watch) askAfterCut(ctx context.Context, m topology.Member, since time.Time) testimony {
	conn, err := w.p.Conns.DialAnew(ctx, m)
	if err != nil {
		return placeUnknown
	}
	defer conn.Close()

	return w.hearWitness(ctx, conn, m, since)
}

// askEvery is askAfterCut with a time between its dials.
func (w *Watch) askEvery(gap time.Duration) question {
	return func(ctx context.Context, m topology.Member, since time.Time) testimony {
		conn, err := w.p.Conns.DialEvery(ctx, m, gap)
		if err != nil {
			return placeUnknown
		}
		defer conn.Close()

		return w.hearWitness(ctx, conn, m, since)
	}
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
