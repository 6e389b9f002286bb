package server

import (
	"strings"
	"testing"
	"time"
)

func TestIoredisRepeatedWritesThatHadWaited(t *testing.T) {
	const writes = 3000 // far more than one read or one pass takes

	eachTransport(t, func(t *testing.T) {
		node := newAbsentNode(true)
		srv, _ := start(t, Options{Handler: node})
		named := func(library string) *peerConn {
			c := dial(t, srv)
			c.ask("CLIENT SETINFO LIB-NAME "+library, "OK")
			return c
		}
		ioredis := named("ioredis(app)")
		idle := named("ioredis")
		other := named("node-redis")

		srv.StoodStill(time.Minute)
		ioredis.send(strings.Repeat("SET key late\r\n", writes))
		other.send("SET key late\r\n")
		close(node.knows)

		for i := range writes {
			if v, err := ioredis.value(); err != nil || v.Text() != RefusedForGood {
				t.Fatalf("write %d: %q, %v", i, v.Text(), err)
			}
		}
		ioredis.ended()
		idle.ended()
		wantRefusedLate(other, "another client")
	})
}
