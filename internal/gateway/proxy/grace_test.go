package proxy

import (
	"bufio"
	"testing"
	"time"
)

// outage lets values of up to five seconds expire, declares an outage, and takes the probe of the owner of a hash tag.
func (c *conn) outage(tag string) {
	key := "{" + tag + "}:1"
	c.want("SET "+key+" old EX 1", "OK")

	<-time.After(6 * time.Second)
	c.want("RING OUTAGE FOR 1m; GET "+key, "[...]; nil")
}

func TestGraceReachesClientsOfTheProxy(t *testing.T) {
	withFreezer(t, Options{NearBytes: 1 << 20}, func(f *freezer) {
		check(f.t, f.sim.Do("a", "RING", "PROTECT", "SET", "* collapse=500ms grace=1m when=outage").Err())
		<-time.After(5 * time.Second)

		socket, err := f.sim.Net.Dialer("client")(f.t.Context(), f.proxy.MemcachedAddr())
		check(f.t, err)
		defer socket.Close()

		// Python's clients mark numbers with the flag 2.
		text := &textConn{f.t, socket, bufio.NewReader(socket), "1"}
		text.want("get {hot}:4 {hot}:5;set {hot}:4 7 2 3;row;set {hot}:5 2 2 1;1", "END;STORED;STORED")

		c := f.dial()
		c.want("GET hot; SET hot old EX 5", "nil; OK")
		c.warm(f.proxy)
		c.outage("hot")

		text.want("get {hot}:4 {hot}:5", "VALUE {hot}:4 7 3;row;END")
		text.want("delete {hot}:4;get {hot}:4", "NOT_FOUND;END")
		c.want(f.keys.Replace("MGET $a hot $b; GET hot; GET hot; TTL hot"), "[A old B]; old; old; -2")

		// No invalidation follows the delete of an expired key, so the near cache must not have kept it.
		for _, name := range []string{"a", "b", "c"} {
			f.sim.Do(name, "DEL", "hot")
		}
		c.want("GET hot", "nil")
	})
}
