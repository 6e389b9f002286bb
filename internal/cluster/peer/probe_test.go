package peer

import (
	"bufio"
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// answerPings serves a connection until it is closed, but leaves out one reply if omit is set.
func answerPings(c net.Conn, omit *atomic.Bool) {
	for lines := bufio.NewScanner(c); lines.Scan(); {
		if strings.HasSuffix(lines.Text(), "PING") && !omit.Swap(false) {
			c.Write([]byte("+PONG\r\n"))
		}
	}
}

func TestAConnectionThatLacksAReplyDoesNotKeepAMemberUnreached(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var omit atomic.Bool
		var dials atomic.Int32
		dialer := func(context.Context, string) (net.Conn, error) {
			dials.Add(1)
			near, far := net.Pipe()
			go answerPings(far, &omit)

			return near, nil
		}

		l, err := Open(t.Context(), Options{Conn: respclient.Options{Dialer: dialer, Proto: 2}, Speeds: timing.NewPeers(),
			View: func() *topology.View { return new(topology.View) }})
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()

		for i, want := range []bool{true, true, false, true, true} {
			omit.Store(!want)

			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			if got := l.answersPing(ctx, "member:7001"); got != want {
				t.Errorf("ping %d is answered: %v, want %v", i, got, want)
			}
			cancel()
		}

		if got := dials.Load(); got != 2 {
			t.Errorf("%d connections, want 2", got)
		}
	})
}
