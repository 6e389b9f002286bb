package clustertest

import (
	"fmt"
	"testing"

	"github.com/ringcache/ringcache/internal/node"
)

// These commands look a key up first, and so find nothing to remove while it is withheld.
func TestRemovedValueReturnsWhenItsFileIsVerified(t *testing.T) {
	withSessions(t, func(o *node.Options) { o.AwaitMembers = -1 }, func(c *rebooted) {
		c.term("a", "b", "c")
		c.startApart(0, "a")

		removals := []string{"GETDEL sess:%d", "DELIFEQ sess:%d v", "RING META sess:%d md -"}
		for i := range savedSessions / 2 {
			c.do("a", fmt.Sprintf(removals[i%len(removals)], i))
			c.do("a", fmt.Sprintf("HDEL sess:h%d f", i))
		}

		c.startApart(0, "b", "c")
		c.rest()
		for i := range savedSessions {
			want := "v"
			if i < savedSessions/2 {
				want = "nil"
			}
			c.want("a", fmt.Sprintf("GET sess:%d", i), want)
			c.want("a", fmt.Sprintf("HGET sess:h%d f", i), want)
		}
	})
}
