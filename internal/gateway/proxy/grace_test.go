package proxy

import (
	"bufio"
	"strings"
	"testing"
	"time"
)

// outage lets values of up to five seconds expire, and fails three reloads on the owner of a hash tag.
func (c *conn) outage(tag string) {
	keys := []string{"{" + tag + "}:1", "{" + tag + "}:2", "{" + tag + "}:3"}
	for _, key := range keys {
		c.want("GET "+key+"; SET "+key+" old EX 1", "nil; OK")
	}

	<-time.After(6 * time.Second)
	c.want("MGET "+strings.Join(keys, " "), "[nil nil nil]")
	<-time.After(600 * time.Millisecond)
}

func TestGraceReachesClientsOfTheProxy(t *testing.T) {
	withFreezer(t, Options{NearBytes: 1 << 20}, func(f *freezer) {
		check(f.t, f.sim.Do("a", "RING", "PROTECT", "SET", "* collapse=500ms grace=1m").Err())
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
