//go:build integration

package proxy

import (
	"testing"
)

func TestNearCacheInFrontOfRedis(t *testing.T) {
	t.Parallel()
	addr := startRedis(t)
	p := startProxy(t, Options{NearBytes: 1 << 20}, addr)
	c := dial(t, p.Addr())
	c.warm(p)
	dial(t, addr).want("SET hot direct", "OK")
	c.until("GET hot", "direct")
	c.want("DEL hot; HSET hot f v; GET hot", "1; 1; -WRONGTYPE...")
}
