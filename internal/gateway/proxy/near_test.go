package proxy

import (
	"strings"
	"testing"
)

// warm reads the key "hot" until the near cache answers.
func (c *conn) warm(p *Proxy) {
	c.t.Helper()
	hits := p.metric("near_hits_total")
	eventually(c.t, "a hit", func() bool {
		c.do(strings.Repeat("GET hot;", 500))
		return p.metric("near_hits_total") > hits
	})
}

func TestNearCache(t *testing.T) {
	t.Parallel()
	addr := startRing(t, 1)[0].Addr
	p := startProxy(t, Options{NearBytes: 1 << 20}, addr)
	c, other, node := dial(t, p.Addr()), dial(t, p.Addr()), dial(t, addr)
	node.want("SET hot 0; SET cold c", "OK; OK")
	c.warm(p)
	c.want("MGET cold hot none", "[c 0 nil]")
	for _, step := range [][2]string{{"INCR hot", "1"}, {"MSET cold c hot 2", "2"}, {"MULTI; INCR hot; EXEC", "3"}, {"WATCH hot; MULTI; INCR hot; EXEC", "4"},
		{"EVAL redis.call('incr',KEYS[1]) 1 hot", "5"}, {"RING META hot ms 6", "6"}, {"FLUSHALL", "nil"}} {
		c.warm(p)
		c.want(step[0]+"; GET hot", "...; "+step[1])
		other.want("GET hot", step[1])
	}
	c.warm(p)
	node.want("SET hot direct", "OK")
	c.want("WATCH hot; GET hot; UNWATCH", "OK; direct; OK")
	c.until("GET hot", "direct")
}
