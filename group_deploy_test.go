package ringcache

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"
)

var errDatabase = errors.New("password refused")

// rows adds a group whose loader takes 10 ms, and returns its node's name or a fault.
func (c *groupCluster) rows(node string, fault *error, o GroupOptions) *Group {
	n := c.sim.Get(node)
	c.Cleanup(func() { n.Node.CloseGroups() })

	g, err := NewGroupWith(NodeOf(n), "rows", func(context.Context, string) ([]byte, error) {
		c.loads.Add(1)
		<-time.After(10 * time.Millisecond)
		return []byte(node), *fault
	}, o)
	c.ok(err)

	return g
}

func TestInstanceWithoutItsDatabaseFailedTheReadsOfOthers(t *testing.T) {
	withGroups(t, func(c *groupCluster) {
		var fault error
		healthy := c.rows("a", &fault, GroupOptions{})
		c.rows("b", &errDatabase, GroupOptions{})
		for i := range 300 {
			c.gets(healthy, fmt.Sprint(i), "a")
		}

		onB := "{g:" + c.key("k", "b") + "}"
		fault = errDatabase
		c.gets(healthy, onB, "refused")

		fault = nil
		<-time.After(time.Second)
		c.gets(healthy, onB, "a")
	})
}

// Without back-off, the owner alone would make one query in each round.
func TestDatabaseThatIsDownForAllIsNotAskedByEveryNode(t *testing.T) {
	const rounds = 50

	withGroups(t, func(c *groupCluster) {
		var groups []*Group
		for _, node := range []string{"a", "b", "c"} {
			groups = append(groups, c.rows(node, &errDatabase, GroupOptions{NoBackoff: true}))
		}

		for range rounds {
			var wg sync.WaitGroup
			for _, g := range groups {
				wg.Go(func() { c.gets(g, "k", "refused") })
			}
			wg.Wait()
			<-time.After(200 * time.Millisecond)
		}

		if n := c.loads.Load(); n > rounds*5/4 {
			c.Errorf("%d queries in %d rounds", n, rounds)
		}
	})
}

func TestNewReleaseReadTheRowsOfTheOldOne(t *testing.T) {
	withGroups(t, func(c *groupCluster) {
		old := c.rows("a", new(error), GroupOptions{})
		next := c.rows("b", new(error), GroupOptions{Version: "2"})
		for i := range 30 {
			key := fmt.Sprint(i)
			if i%2 == 0 {
				c.gets(old, key, "a")
			}
			c.gets(next, key, "b")
			c.gets(old, key, "a")

			before := c.loads.Load()
			c.ok(old.Invalidate(c.Context(), key))
			c.gets(next, key, "b")
			if c.loads.Load() != before+1 {
				c.Errorf("the old release's invalidation of %s has not reached the new one", key)
			}
		}

		c.rows("c", new(error), GroupOptions{Version: "2"})
		c.gets(next, "{g:"+c.key("k", "c")+"}", "c")
	})
}
