package proxy

import (
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
)

func TestKEYSListsEveryKeyOnceWhileANodeJoins(t *testing.T) {
	const keys = 2000

	withSite(t, func(*node.Options) {}, func(t *testing.T, s *site) {
		c := s.dial(s.proxy("proxy", Options{}).Addr())
		c.want("MSET"+numbered(" k%d v", keys/2)+numbered(" {tag}%d v", keys/2), "OK")

		// For this time after each agreement, nobody serves its slots.
		for _, giver := range []string{"a", "b", "c"} {
			s.Net.Distance(giver, "d", 10*time.Millisecond)
		}
		joined := make(chan struct{})
		go func() {
			defer close(joined)
			s.Add("d", "a")
		}()

		for end := time.Now().Add(3 * time.Second); time.Now().Before(end); time.Sleep(7 * time.Millisecond) {
			if reply := c.do("KEYS *"); len(strings.Fields(reply)) != keys {
				t.Errorf("KEYS lists %d keys (%.80q), want %d", len(strings.Fields(reply)), reply, keys)
				break
			}
		}

		<-joined
		if got := s.dial("d:7001").do("DBSIZE"); got == "0" {
			t.Error("d has no keys, want some to have moved while they were listed")
		}
	})
}
