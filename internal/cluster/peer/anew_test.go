package peer

import (
	"context"
	"errors"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// The network returns after the first dial has begun. The member's port then refuses, which is an answer.
func TestDialAnewNoticesANetworkThatReturns(t *testing.T) {
	const returnsAfter = 350 * time.Millisecond

	for name, before := range map[string]func(context.Context) error{
		"there is no route": func(context.Context) error { return syscall.ENETUNREACH },
		"packets are lost": func(ctx context.Context) error {
			<-ctx.Done()
			return ctx.Err()
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			dialer := func(ctx context.Context, _ string) (net.Conn, error) {
				if time.Since(began) < returnsAfter {
					return nil, before(ctx)
				}
				return nil, syscall.ECONNREFUSED
			}
			l := Conns{o: Options{Conn: respclient.Options{Dialer: dialer}}}

			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			_, err := l.DialAnew(ctx, topology.Member{Host: "a", Port: 7001})
			if took := time.Since(began); !errors.Is(err, errGone) || took > returnsAfter+redialGap {
				t.Errorf("%s: %v after %v", name, err, took)
			}
		})
	}
}
