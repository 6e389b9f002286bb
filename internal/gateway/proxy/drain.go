package proxy

import (
	"context"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
)

const (
	// quietFor is how long a draining proxy must see no command to stop early.
	quietFor = time.Second
	// quietShare makes that longer, as a divisor of the grace, while nobody else takes new connections. An
	// application that needs long to finish also pauses longer between its commands.
	quietShare = 5
	drainPoll  = quietFor / 20
	// partingFor is the end of the grace, in which busy clients are closed with their next reply.
	partingFor = quietFor / 4
)

// Unready makes Ready fail from now on. Nothing else changes.
func (p *Proxy) Unready() { p.draining.Store(true) }

// Drain serves the clients until they have fallen silent, for at most grace. Then it answers what it has
// read, and closes.
//
// New connections go to a successor as soon as one shares the port. Without one they would be refused, so
// the proxy takes them for as long as it runs, unless it was told that they have somewhere else to go.
func (p *Proxy) Drain(grace time.Duration) {
	p.Unready()
	succeeded := p.serveOut(grace - min(partingFor, grace/2))

	// A supervisor starts the next process only after this one, so nothing slow may follow the closing of the port.
	answered := true
	if !succeeded {
		p.within(p.nodeWait+quietFor, func(ctx context.Context) { answered = p.srv.EndStalled(ctx, 2*drainPoll) })
	}
	p.within(min(partingFor, grace/2), p.srv.Part)
	if !succeeded && p.srv.HasSuccessor() {
		p.srv.StopAccepting()
	}

	p.within(p.nodeWait+quietFor, func(ctx context.Context) { answered = p.srv.Drain(ctx) == nil && answered })
	if !answered {
		p.log.Warn("clients that did not read their replies were cut off")
	}
	p.Close()
}

func (p *Proxy) within(limit time.Duration, step func(context.Context)) {
	ctx, cancel := context.WithTimeout(p.ctx, limit)
	defer cancel()

	step(ctx)
}

// use is the counters of the server, and since when they have not changed.
type use struct {
	commands, connections uint64
	at                    time.Time
}

// noteUse returns since when the proxy has had neither a command nor a new connection.
func (p *Proxy) noteUse(commands, connections uint64) (since time.Time) {
	last := p.lastUse.Load()
	if last.commands != commands || last.connections != connections {
		last = &use{commands, connections, time.Now()}
		p.lastUse.Store(last)
	}

	return last.at
}

// serveOut returns at the end of the grace or of the traffic, and reports whether new connections go elsewhere.
func (p *Proxy) serveOut(grace time.Duration) (succeeded bool) {
	ctx, cancel := context.WithTimeout(p.ctx, grace)
	defer cancel()

	var commands uint64
	active := time.Now()
	quiet := max(quietFor, grace/quietShare)

	for {
		if !succeeded && (p.o.ClosePortFirst || p.srv.HasSuccessor()) {
			p.srv.StopAccepting()
			succeeded = true
			quiet = quietFor
		}

		st := p.srv.Stats()
		if st.Commands != commands {
			commands = st.Commands
			active = time.Now()
		}

		// An application that connects for each request has no connection between two of them.
		unused := st.Total == 0 || time.Since(p.noteUse(st.Commands, st.Total)) >= quiet
		deserted := st.Connected == 0 && (succeeded || unused)
		if deserted || time.Since(active) >= quiet || !await.Sleep(ctx, drainPoll) {
			return succeeded
		}
	}
}

// EndSessions answers what was read and closes the sessions. Unlike Drain it leaves the listening
// sockets fit for a successor that has duplicates of them.
func (p *Proxy) EndSessions(ctx context.Context) error { return p.srv.Drain(ctx) }
