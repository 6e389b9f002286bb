package server

import (
	"sync/atomic"
	"testing"
)

// strictGuard counts the commands on keys. While closed it holds them, and refuses those that cannot be patient.
type strictGuard struct {
	closed, refusesAll atomic.Bool
	asked              atomic.Int32
}

func (g *strictGuard) AdmitKeys() bool {
	g.asked.Add(1)

	return !g.closed.Load()
}

func (g *strictGuard) AwaitKeys(patient bool) bool { return patient && !g.refusesAll.Load() }

func TestKeyGuardHearsOnlyOfCommandsOnKeys(t *testing.T) {
	eachTransport(t, func(t *testing.T) {
		g := new(strictGuard)
		srv, _ := start(t, Options{KeyGuard: g})
		c := dial(t, srv)

		c.ask("PING\r\nECHO a\r\nMULTI\r\nPING\r\nDISCARD", "PONG", "a", "OK", "QUEUED", "OK")
		if asked := g.asked.Load(); asked != 0 {
			t.Errorf("it has heard of %d", asked)
		}

		c.ask("SET a 1\r\nGET a", "OK", "1")
		if asked := g.asked.Load(); asked != 2 {
			t.Errorf("it has heard of %d of 2", asked)
		}
	})
}

func TestKeyGuardHoldsAndRefuses(t *testing.T) {
	const refusal = "-TRYAGAIN slot 15495 is changing its owner; repeat the command"

	eachTransport(t, func(t *testing.T) {
		g := new(strictGuard)
		srv, _ := start(t, Options{KeyGuard: g})
		c := dial(t, srv)
		g.closed.Store(true)
		c.ask("SET a 1\r\nGET a\r\nPING", "OK", "1", "PONG")

		// A proxy's later command must not overtake the refused one, even if the guard has opened meanwhile.
		proxy := dial(t, srv)
		proxy.ask("CLIENT CAPA tryagain ordered\r\nSET a 2", "OK", refusal)
		g.closed.Store(false)
		proxy.ask("SET a 3", "-TRYAGAIN slot 15495 had an earlier command refused; repeat them in order")

		g.closed.Store(true)
		g.refusesAll.Store(true)
		c.ask("MULTI\r\nPING\r\nSET a 4\r\nEXEC\r\nEXEC", "OK", "QUEUED", "QUEUED", refusal, "-ERR EXEC without MULTI")
		c.ask("FLUSHALL", "-TRYAGAIN this node was cut off, and is still catching up with the others; repeat the command")

		member := dial(t, srv)
		member.ask("RC.AUTH ok\r\nRC.PING", "OK", "PONG")
		member.ask("GET a\r\nRC.FORWARD view GET a", refusal, "-RCNOTSERVING"+refusedLate)

		g.closed.Store(false)
		c.ask("GET a", "1")
	})
}
