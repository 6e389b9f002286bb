package proxy

import (
	"fmt"
	"strings"
	"testing"
)

func TestAnOvertakenStoreAnsweredReadsAtTheProxy(t *testing.T) {
	t.Parallel()
	p := startProxy(t, Options{}, ruledRing(t, 1)[0].Addr)
	old := dial(t, p.Addr())
	writer := dial(t, p.Addr())
	later := dial(t, p.Addr())

	old.want("GET page:1", "nil")
	writer.want("DEL page:1; GET page:1", "0; nil")
	later.send("GET page:1")
	p.awaitWaiting(t, 1)

	// The owner cannot tell whose store is which, so the reader loads for itself.
	writer.want("SET page:1 new", "OK")
	old.want("SET page:1 old", "OK")
	later.expect(1, "nil")
}

func TestMissingRowsStalledAClientOfTheProxy(t *testing.T) {
	t.Parallel()
	node := addNode(t)
	admin := dial(t, node.Addr)
	admin.protect("page:* collapse=300ms")
	p := startProxy(t, Options{}, node.Addr)
	shared := dial(t, p.Addr())
	read := func(id int) { shared.want(strings.Repeat(fmt.Sprint("GET page:", id, ";"), 3), "nil; nil; nil") }
	for id := range 5 {
		read(id)
	}

	admin.protect("page:* collapse=30s")
	shared.send("GET page:x; GET page:x")
	eventually(t, "both misses", func() bool {
		if p.parkedLines() > 0 {
			t.Fatal("a read waits")
		}
		return strings.Contains(admin.do("INFO protect"), "ringcache_protect_misses:17")
	})
	shared.expect(2, "nil; nil")
}

func (p *Proxy) parkedLines() (n int) {
	for _, l := range p.loops {
		l.Lock()
		n += len(l.lines)
		l.Unlock()
	}
	return n
}

func TestADeleteStoodBehindTheWaitsForItsKey(t *testing.T) {
	t.Parallel()
	p := startProxy(t, Options{}, ruledRing(t, 1)[0].Addr)
	shared := dial(t, p.Addr())
	shared.send(strings.Repeat("GET page:1;", 4))
	p.awaitWaiting(t, 3)

	shared.send("DEL page:1")
	p.awaitWaiting(t, 0)
	shared.expect(5, "nil; nil; nil; nil; 0")
}

func TestALoaderOfTheProxyStoodBehindTheWaitsForASlowKey(t *testing.T) {
	t.Parallel()
	node := ruledRing(t, 1)[0]
	admin := dial(t, node.Addr)
	admin.protect("slow:* collapse=1s slow=30s")
	admin.want("SET slow:1 v; DEL slow:1", "OK; 1")
	p := startProxy(t, Options{}, node.Addr)
	eventually(t, "the proxy to know of rules", p.protect.ruled.Load)

	shared := dial(t, p.Addr())
	shared.send(strings.Repeat("GET slow:1;", 50) + "GET page:1; GET page:1")
	shared.expect(51, strings.Repeat("nil; ", 50)+"nil")
	shared.send("SET page:1 v")
	shared.expect(2, "v; OK")
}
