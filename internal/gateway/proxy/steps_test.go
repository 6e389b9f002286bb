package proxy

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/transport/respclient"
)

func TestLargeCacheCouldNotBeCleared(t *testing.T) {
	if testing.Short() {
		t.Skip("slow with the race detector")
	}

	t.Parallel()
	const n = maxParts + 9000
	c := dial(t, startProxy(t, Options{}, startRing(t, 3)[0].Addr).Addr())
	keys := numbered(" k%d", n)
	fill := func() { c.want(fmt.Sprintf("MSET k0 v k9000 v k%d v stays v", n-1), "OK") }

	fill()
	c.want("EXISTS"+keys+"; DEL"+keys+fmt.Sprintf(" k0; GET k%d; SET k0 new; DBSIZE", n-1), "3; 3; nil; OK; 2")
	fill()
	c.exec("UNLINK"+keys+"; SET k0 new", "[3 OK]")
	c.want("MGET k0 k9000 stays", "[new nil v]")
}

func TestLargeDeleteOfOneSlotStaysOneCommand(t *testing.T) {
	t.Parallel()
	addr := addNode(t).Addr
	dial(t, startProxy(t, Options{}, addr).Addr()).want("SET {a}7 v; DEL"+numbered(" {a}%d", 3*sweepKeys), "OK; 1")
	dial(t, addr).want("INFO commandstats", "...cmdstat_del:calls=1,...")
}

func TestFailedBatchOfADeleteIsAnErrorAndTheOthersRun(t *testing.T) {
	withSite(t, nil, func(t *testing.T, s *site) {
		p := s.proxy("proxy", Options{})
		c := s.dial(p.Addr())
		last := keyAt(p, "b")
		c.want("SET "+last+" v", "OK")

		s.Net.Pause("a", true)
		defer s.Net.Pause("a", false)
		began := time.Now()
		c.want("DEL"+numbered(" other%d", 4*sweepKeys)+" "+last+"; GET "+last, "-RCUNAVAILABLE a:7001...only some of its keys; nil")
		if took := time.Since(began); took >= 2*p.o.Timeout {
			t.Errorf("it has waited for %v", took)
		}
	})
}

func TestLargeDeleteIsBookedByItsBatch(t *testing.T) {
	t.Parallel()
	var o Options
	o.Server.BufferLimit = 48 << 20
	c := dial(t, startProxy(t, o, addNode(t).Addr).Addr())

	c.want("DEL"+numbered(" %d", 200_000)+"; SET large "+strings.Repeat("v", 100_000)+"; STRLEN large", "0; OK; 100000")
}

func TestKeysOfALargeCacheRanIntoTheTimeout(t *testing.T) {
	withSite(t, nil, func(t *testing.T, s *site) {
		p := s.proxy("proxy", Options{})
		c := s.dial(p.Addr())
		c.want("MSET"+numbered(" k%d v", 30), "OK")

		// Only the connections of KEYS are slow, as if the nodes were busy with it.
		slow := p.sides[New].connOptions(nil, 2)
		slow.Dialer = s.Net.Dialer("slow")
		slow.DialTimeout = time.Minute
		slow.StallAfter = time.Minute
		listers, err := respclient.NewPeers(slow)
		check(t, err)
		p.own.listers[New] = listers
		s.Net.Distance("slow", "a", 2*time.Second)
		c.want("KEYS k29", "[k29]")

		s.Net.Pause("a", true)
		defer s.Net.Pause("a", false)
		began := time.Now()
		c.want("KEYS k29", "-RCUNAVAILABLE a:7001...")
		if took := time.Since(began); took > p.o.Timeout*11/10 {
			t.Errorf("a silent node was waited for %v", took)
		}
	})
}
