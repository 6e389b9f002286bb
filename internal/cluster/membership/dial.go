package membership

import (
	"context"
	"net/http/httptrace"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/topology"
)

const (
	// DialPatience is how long a dial that has been reported as silent still waits for its answer.
	DialPatience = 20 * time.Second
	// maxPatient is how many dials of one peer may do so. One is not enough, because it may be
	// waiting on a connection that a firewall has forgotten.
	maxPatient = 2
	// congestedTimeouts is how many timeouts a dial lasts in a congested cluster before it counts as silent.
	congestedTimeouts = 8
)

// patientDials counts the dials that may outlast their timeout, by the name of their peer.
type patientDials struct {
	mu    sync.Mutex
	count map[string]int
}

// begin reports whether there is room for another one. If so, end must follow.
func (d *patientDials) begin(name string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()

	if d.count[name] == maxPatient {
		return false
	}
	d.count[name]++

	return true
}

func (d *patientDials) end(name string) {
	d.mu.Lock()
	defer d.mu.Unlock()

	d.count[name]--
	if d.count[name] == 0 {
		delete(d.count, name)
	}
}

// dial probes a peer's data port. Unless the cluster is congested, the detector hears of it within the timeout,
// so that a dead peer is found on time. It hears again if the answer comes after all.
func (m *Membership) dial(name string, peer topology.Member, dead bool) {
	ctx, cancel := context.WithTimeout(m.ctx, max(DialPatience, m.o.dialTimeout()))
	defer cancel()

	started := m.o.Now()
	answer := make(chan error, 1)
	m.wg.Go(func() { answer <- m.o.Prober.Probe(ctx, peer) }) // ends with ctx

	// A silent dial is repeated on a new connection, and its hints make eight others dial. Where everybody is
	// slow, those handshakes would take all the CPU that is left.
	for range congestedTimeouts {
		select {
		case err := <-answer:
			m.reportDial(name, peer, dead, started, err)
			return
		case <-time.After(m.o.dialTimeout()):
		}

		if !m.congested(peer) {
			break
		}
	}
	m.reportDial(name, peer, dead, started, context.DeadlineExceeded)

	if !m.patient.begin(name) {
		return
	}
	defer m.patient.end(name)

	// A late failure adds nothing: newer dials are under way.
	if <-answer == nil {
		m.in.put(event{kind: evLate, name: name, started: started, rtt: m.o.Now().Sub(started)})
	}
}

func (m *Membership) reportDial(name string, peer topology.Member, dead bool, started time.Time, err error) {
	if m.ctx.Err() != nil {
		return
	}
	if err != nil {
		m.log.Debug("peer's data port did not answer", "addr", peer.Addr(), "error", err)
	}

	ev := event{kind: evDial, name: name, started: started, result: classify(err), rtt: m.o.Now().Sub(started)}
	ev.congested = ev.result == dialSilent && m.congested(peer)
	if dead && ev.result == dialSilent && m.othersReach(peer) {
		ev.result = dialOK // only our own way to it is broken, and calls can go through a third
	}
	m.in.put(ev)
}

func (m *Membership) congested(peer topology.Member) bool {
	return m.o.Congested != nil && m.o.Congested(peer.Addr())
}

func (m *Membership) othersReach(peer topology.Member) bool {
	ctx, cancel := context.WithTimeout(m.ctx, m.o.dialTimeout())
	defer cancel()

	return m.o.OthersReach != nil && m.o.OthersReach(ctx, peer)
}

// OnAccepted has fn called when a machine accepts a TCP connection that is dialled with the result. That tells a slow
// process from a cut, long before a dialer has made its handshakes and returns. Package net has no other hook for it.
func OnAccepted(ctx context.Context, fn func()) context.Context {
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{ConnectDone: func(_, _ string, err error) {
		if err == nil {
			fn()
		}
	}})
}
