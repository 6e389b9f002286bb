package simulator

import (
	"context"
	"net"
	"time"

	"github.com/ringcache/ringcache/internal/node"
)

// restartInPlace does to each node what `ringcache cluster restart` does, and waits until it serves.
func (w *world) restartInPlace(a Act) (done bool) {
	for _, p := range w.responsive(a.Words) {
		inherited := w.stopInPlace(p, a.Options["handover"] == "yes")
		if inherited == nil {
			continue
		}

		pass(w.duration(a.Options["pause"], time.Second))
		next := w.openWith(p.machine, inherited)
		w.await(startWait, func() bool { return next.started || next.ending != "" })
		done = true
	}
	return done
}

// stopInPlace ends a process and keeps its port open. It returns nil if the process cannot restart.
func (w *world) stopInPlace(p *process, handOver bool) *node.Inherited {
	w.mu.Lock()
	possible := p.dir != "" && p.started && p.ending == "" && !p.diskFull && p.machine.host == p.host
	if possible {
		p.ending = endSave // the guarantees are the same
		if handOver {
			p.ending = endTerm
		}
		p.told = time.Now()
		w.noteMove(p)
	}
	w.mu.Unlock()
	if !possible {
		return nil
	}

	p.cancel()
	if handOver {
		p.node.HandOverForRestart()
	} else {
		w.must(p.node.PrepareRestart(context.Background()))
	}

	// Dials wait at this listener until the next process accepts them.
	inherited := &node.Inherited{Listener: w.net.Listen(p.host, p.addr()), HandedOver: handOver}
	p.keepsPort.Store(true)
	for _, m := range p.node.View().Members() {
		if m.ID != p.node.ID() {
			inherited.Members = append(inherited.Members, m.Addr())
		}
	}

	w.drainSessions(p)
	if w.beginClose(p) {
		w.endOf(p, p.node.Close())
	}
	return inherited
}

func (w *world) listenerOf(p *process, inherited *node.Inherited) net.Listener {
	if inherited != nil {
		return inherited.Listener
	}
	return w.net.Listen(p.host, p.addr())
}
