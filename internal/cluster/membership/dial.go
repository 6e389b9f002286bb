package membership

import (
	"context"
	"net/http/httptrace"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

const (
	// maxPatient is how many dials of one peer may wait on after they were reported as silent.
	// One is not enough, because it may be
	// waiting on a connection that a firewall has forgotten.
	maxPatient = 2
	// congestedTimeouts is how many timeouts a dial lasts in a congested cluster before it counts as silent.
	congestedTimeouts = 8
)

// dial probes a peer's data port. Unless the cluster is congested, the detector hears of it within the timeout,
// so that a dead peer is found on time. It hears again if the answer comes after all.
func (m *Membership) dial(a action) {
	ctx, cancel := context.WithTimeout(m.ctx, max(timing.Patience, m.o.dialTimeout()))
	defer cancel()

	started := m.o.Now()
	answer := make(chan error, 1)
	m.wg.Go(func() { answer <- m.o.Prober.Probe(ctx, a.member) }) // ends with ctx

	// A silent dial is repeated on a new connection, and its hints make eight others dial. Where everybody is
	// slow, those handshakes would take all the CPU that is left.
	for range congestedTimeouts {
		select {
		case err := <-answer:
			m.reportDial(a, started, err)
			return
		case <-time.After(m.o.dialTimeout()):
		}

		if !m.congested(a.member) {
			break
		}
	}
	m.reportDial(a, started, context.DeadlineExceeded)

	defer a.patient.Add(-1)
	if a.patient.Add(1) > maxPatient {
		return
	}

	// A late failure adds nothing: newer dials are under way.
	if <-answer == nil {
		m.in.put(event{kind: evLate, name: a.name, started: started, rtt: m.o.Now().Sub(started)})
	}
}

func (m *Membership) reportDial(a action, started time.Time, err error) {
	if m.ctx.Err() != nil {
		return
	}
	if err != nil {
		m.log.Debug("peer's data port did not answer", "addr", a.member.Addr(), "error", err)
	}

	ev := event{kind: evDial, name: a.name, started: started, result: classify(err), rtt: m.o.Now().Sub(started)}
	ev.congested = ev.result == dialSilent && m.congested(a.member)
	if a.dead && ev.result == dialSilent && m.othersReach(a.member) {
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
