package respclient

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// afterTakeover is a router that has seen n3 replaced. That node is a seed, and has kept a View of its own.
func afterTakeover(t *testing.T, c *fakeCluster, ownView func(uint16) string) *Router {
	r := c.router(func(o *RouterOptions) { o.Seeds = []string{"n3:1"} })
	learnTable(t, r)

	refuseCluster(c.nodes[2], "ERR it is cut off")
	for _, n := range c.nodes[:2] {
		n.set(func() { n.owners = func(slot uint16) string { return c.nodes[slot/8192].addr } })
	}
	learnTable(t, r)
	wantOwners(t, r, "n1:1", "n2:1")

	old := c.nodes[2]
	old.set(func() {
		old.script = nil
		old.owners = ownView
	})

	return r
}

func wantOwners(t *testing.T, r *Router, want ...string) {
	t.Helper()

	if owners := r.Nodes(); !slices.Equal(owners, want) {
		t.Errorf("the owners are %v, want %v", owners, want)
	}
}

// tablesTake makes nodes answer CLUSTER SLOTS only after a time.
func tablesTake(delay time.Duration, nodes ...*fakeNode) {
	for _, n := range nodes {
		n.set(func() {
			n.script = func(args []string) *act {
				if args[0] == "READONLY" { // it goes first
					return &act{reply: "+OK\r\n", delay: delay}
				}
				return nil
			}
		})
	}
}

func aloneWithAll(uint16) string { return "n3:1" }

func TestReplacedNodeBroughtItsOldViewBackWhileMembersWereSlow(t *testing.T) {
	for _, alone := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := newFakeCluster(t, 3)
			defer c.close()
			view := c.even
			if alone {
				view = aloneWithAll
			}
			r := afterTakeover(t, c, view)
			defer r.Close()

			tablesTake(700*time.Millisecond, c.nodes[:2]...)
			learnTable(t, r)
			wantOwners(t, r, "n1:1", "n2:1")
		})
	}
}

// The members have taken n3 back, which has not heard of that yet.
func TestReturnedNodeTookAllSlotsFromTheMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFakeCluster(t, 3)
		defer c.close()
		r := afterTakeover(t, c, aloneWithAll)
		defer r.Close()

		for _, n := range c.nodes[:2] {
			n.set(func() { n.owners = c.even })
		}
		for range 30 { // they are asked in random order
			learnTable(t, r)
			wantOwners(t, r, "n1:1", "n2:1", "n3:1")
		}

		// After a while its word is as good as any, and so the two others outvote it.
		<-time.After(2 * distrustedFor)
		tablesTake(700*time.Millisecond, c.nodes[:2]...)
		learnTable(t, r)
		wantOwners(t, r, "n1:1", "n2:1", "n3:1")
	})
}

func TestReplacedNodeIsBelievedAsTheLastSurvivor(t *testing.T) {
	for name, end := range map[string]struct {
		members func(...*fakeNode)
		within  time.Duration
	}{
		"their ports refuse": {stopAll, refreshStagger},
		"they are silent":    {func(nodes ...*fakeNode) { tablesTake(time.Hour, nodes...) }, membersWait + refreshStagger},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newFakeCluster(t, 3)
				defer c.close()
				r := afterTakeover(t, c, aloneWithAll)
				defer r.Close()
				end.members(c.nodes[:2]...)

				for _, within := range []time.Duration{end.within, refreshStagger} { // it waits only once
					<-time.After(time.Second)
					began := time.Now()
					learnTable(t, r)
					wantOwners(t, r, "n3:1")
					if took := time.Since(began); took >= within {
						t.Errorf("the table has taken %v", took)
					}
				}
			})
		})
	}
}

func TestFailoverToAReturnedNodeIsNotDelayed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFakeCluster(t, 3)
		defer c.close()
		r := afterTakeover(t, c, c.even)
		defer r.Close()
		for _, n := range c.nodes[:2] {
			n.set(func() { n.owners = c.even })
		}
		learnTable(t, r)

		for _, n := range c.nodes[:2] {
			if _, err := r.DoNode(t.Context(), n.addr, encode("PING")); err != nil { // only a node that is asked can be missed
				t.Fatal(err)
			}
			n.set(func() { n.script = func([]string) *act { return &act{hang: true} } })
		}
		for range 30 { // as while calls time out
			learnTable(t, r)
		}

		survivor := c.nodes[2]
		survivor.set(func() { survivor.owners = aloneWithAll })
		began := time.Now()
		learnTable(t, r)
		wantOwners(t, r, "n3:1")
		if took := time.Since(began); took > 4*refreshStagger {
			t.Errorf("the table has taken %v", took)
		}
	})
}

// A seed may be a name that leads to any node. What it says of new addresses is no old View.
func TestSeedIsBelievedAtOnceAboutNewNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFakeCluster(t, 3)
		defer c.close()
		r := afterTakeover(t, c, func(slot uint16) string { return []string{"n1:1", "n2:1", "new:1"}[slot%3] })
		defer r.Close()

		tablesTake(700*time.Millisecond, c.nodes[:2]...)
		learnTable(t, r)
		wantOwners(t, r, "n1:1", "n2:1", "new:1")
	})
}

func stopAll(nodes ...*fakeNode) {
	for _, n := range nodes {
		n.stop()
	}
}
