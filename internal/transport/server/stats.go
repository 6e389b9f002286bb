package server

import (
	"net"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/transport/acl"
	"github.com/ringcache/ringcache/stats"
)

// counters are added to by all sessions.
type counters struct {
	lanes           []traffic
	total, rejected atomic.Int64
	largest         [2]recent // input, output
	outputLimit     atomic.Int64

	// Rates need no goroutine: the first pass of a second notes the sample.
	second atomic.Int64 // unix time of cur
	cur    atomic.Pointer[sample]
	prev   atomic.Pointer[sample]
}

// sharedLanes is how many lanes the sessions without an event loop are spread over.
const sharedLanes = 8

// traffic is what every request adds to. Each event loop has its own: see Session.Lane.
type traffic struct {
	commands, netIn, netOut, reads, writes atomic.Int64

	_ [128 - 5*8]byte // processors fetch cache lines in pairs
}

// Lane returns a number below MaxLoops, by which to choose among counters that every request
// changes. Sessions on different event loops have different ones.
func (s *Session) Lane() int { return int(s.lane) }

func (s *Session) traffic() *traffic { return &s.srv.counters.lanes[s.lane] }

// sum adds the lanes up.
func (c *counters) sum() (all stats.Sessions) {
	for i := range c.lanes {
		t := &c.lanes[i]
		all.Commands += uint64(t.commands.Load())
		all.NetIn += uint64(t.netIn.Load())
		all.NetOut += uint64(t.netOut.Load())
		all.Reads += uint64(t.reads.Load())
		all.Writes += uint64(t.writes.Load())
	}
	return all
}

// sample is the state of the counters when a second began.
type sample struct {
	at                      time.Time
	commands, netIn, netOut int64
}

// addCommands adds what one pass of a session did.
func (c *counters) addCommands(to *traffic, now time.Time, commands int64) {
	if commands > 0 {
		to.commands.Add(commands)
	}
	if sec := now.Unix(); sec != c.second.Load() {
		c.tick(sec, now)
	}
}

// recent is the greatest value of this second and of the one before.
type recent struct{ now, before atomic.Int64 }

func (r *recent) note(n int) {
	for was := r.now.Load(); int64(n) > was && !r.now.CompareAndSwap(was, int64(n)); was = r.now.Load() {
	}
}

func (r *recent) value() int64 { return max(r.now.Load(), r.before.Load()) }

// sent counts one write.
func (t *traffic) sent(n int) {
	t.netOut.Add(int64(n))
	t.writes.Add(1)
}

// tick notes a sample if sec is a new second. Of two that come at once, one does.
func (c *counters) tick(sec int64, now time.Time) {
	was := c.second.Load()
	if sec <= was || !c.second.CompareAndSwap(was, sec) {
		return
	}
	all := c.sum()
	s := &sample{at: now, commands: int64(all.Commands), netIn: int64(all.NetIn), netOut: int64(all.NetOut)}
	c.prev.Store(c.cur.Swap(s))
	for i := range c.largest {
		c.largest[i].before.Store(c.largest[i].now.Swap(0))
	}
}

// rates gives the rates between the last two samples; zero if the last one is
// too old to say anything about now.
func (c *counters) rates(now time.Time) (commands, in, out float64) {
	c.tick(now.Unix(), now)
	cur, prev := c.cur.Load(), c.prev.Load()
	if cur == nil || prev == nil {
		return 0, 0, 0
	}
	span := cur.at.Sub(prev.at).Seconds()
	if span <= 0 {
		return 0, 0, 0
	}
	rate := func(a, b int64) float64 { return max(float64(b-a)/span, 0) }
	return rate(prev.commands, cur.commands), rate(prev.netIn, cur.netIn), rate(prev.netOut, cur.netOut)
}

// Stats returns the counters.
func (s *Server) Stats() stats.Sessions {
	s.mu.Lock()
	peers, all := s.peers, len(s.sessions)-s.retired
	s.mu.Unlock()
	c := &s.counters
	sum := c.sum()
	st := stats.Sessions{
		Connected:      int64(all - peers),
		Peers:          int64(peers),
		Waiting:        s.pause.waiting.Load(),
		Total:          uint64(c.total.Load()),
		Rejected:       uint64(c.rejected.Load()),
		Commands:       sum.Commands,
		NetIn:          sum.NetIn,
		NetOut:         sum.NetOut,
		Reads:          sum.Reads,
		Writes:         sum.Writes,
		OutputLimit:    uint64(c.outputLimit.Load()),
		DeniedAuth:     s.users.Denials(acl.DeniedAuth),
		DeniedCommand:  s.users.Denials(acl.DeniedCommand) + s.users.Denials(acl.DeniedDatabase),
		DeniedKey:      s.users.Denials(acl.DeniedKey),
		DeniedChannel:  s.users.Denials(acl.DeniedChannel),
		BufferBytes:    s.budget.held.Load(),
		BufferLimit:    s.budget.limit,
		BufferRefusals: uint64(s.budget.refusals.Load()),
	}
	if s.o.TLS != nil {
		st.CertExpiry = s.o.TLS.Expiry().Unix()
	}
	st.Channels, st.ShardChannels, st.Patterns = s.hub.counts(nil)
	st.Listening = int(s.hub.listening.Load())
	st.CommandsPerSec, st.NetInPerSec, st.NetOutPerSec = c.rates(s.o.Now())
	st.RecentInput, st.RecentOutput = c.largest[0].value(), c.largest[1].value()
	return st
}

// ResetStats sets all counters to zero.
func (s *Server) ResetStats() {
	s.unsupported.reset()
	c := &s.counters
	for _, v := range []*atomic.Int64{&c.total, &c.rejected, &c.outputLimit, &s.budget.refusals} {
		v.Store(0)
	}
	for i := range c.lanes {
		t := &c.lanes[i]
		for _, v := range []*atomic.Int64{&t.commands, &t.netIn, &t.netOut, &t.reads, &t.writes} {
			v.Store(0)
		}
	}
	c.cur.Store(nil)
	c.prev.Store(nil)
}

// addrText is the text of an address that may be nil.
func addrText(a net.Addr) string {
	if a == nil {
		return ""
	}
	if isUnix(a) {
		return a.String() + ":0" // clients split the address at a colon
	}
	return a.String()
}
