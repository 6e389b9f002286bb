package respclient

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// tellOwners gives each node a View in which some nodes, such as "12", share the slots. "-" makes it fail, and "z" silent.
func tellOwners(c *fakeCluster, views string) {
	for i, view := range strings.Fields(views) {
		n := c.nodes[i]

		switch view {
		case "-":
			refuseCluster(n, "ERR it is gone")
		case "z":
			tablesTake(time.Hour, n)
		default:
			n.set(func() {
				n.owners = func(slot uint16) string { return "n" + string(view[int(slot)*len(view)/16384]) + ":1" }
			})
		}
	}
}

func ownersOf(r *Router) string {
	return strings.NewReplacer("n", "", ":1", "").Replace(strings.Join(r.Nodes(), ""))
}

func TestRouterKeepsToTheSideOnWhichMoreMembersAnswer(t *testing.T) {
	for name, tc := range map[string]struct{ views, want string }{
		"two against one":                      {"12 12 3", "12"},
		"the minority has not noticed":         {"12 12 123", "12"},
		"the majority has not noticed":         {"123 123 3", "123"},
		"a tie":                                {"12 12 34 34", "1234"},
		"a tie of two":                         {"1 2", "12"},
		"a tie, and a third node is dead":      {"1 2 -", "1"},
		"only the minority is within reach":    {"- - 3", "3"},
		"a table lists nodes that are far off": {"123 - - 45 45", "45"},
		"a node has drained":                   {"12 12 12", "12"},
	} {
		t.Run(name, func(t *testing.T) {
			for range 10 { // the nodes are asked in random order
				synctest.Test(t, func(t *testing.T) {
					c := newFakeCluster(t, len(strings.Fields(tc.views)))
					defer c.close()

					r := c.router(func(*RouterOptions) {})
					defer r.Close()
					learnTable(t, r)

					tellOwners(c, tc.views)
					seen := map[string]bool{ownersOf(r): true, tc.want: true}
					for range 30 {
						learnTable(t, r)
						if !seen[ownersOf(r)] {
							t.Fatalf("it has followed the owners %s, want none but %v", ownersOf(r), seen)
						}
					}

					if got := ownersOf(r); got != tc.want {
						t.Errorf("the owners are %s, want %s", got, tc.want)
					}
				})
			}
		})
	}
}

func TestSlowMajorityOutvotesAQuickMinority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFakeCluster(t, 3)
		defer c.close()

		r := c.router(func(*RouterOptions) {})
		defer r.Close()
		learnTable(t, r)

		tellOwners(c, "12 12 3")
		tablesTake(300*time.Millisecond, c.nodes[:2]...)
		learnTable(t, r)
		wantOwners(t, r, "n1:1", "n2:1")
	})
}

func TestFailoverDoesNotWaitForTheVoteOfASilentNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFakeCluster(t, 3)
		defer c.close()

		r := c.router(func(*RouterOptions) {})
		defer r.Close()
		learnTable(t, r)

		tellOwners(c, "12 12 z")
		time.Sleep(time.Second)

		began := time.Now()
		learnTable(t, r)
		wantOwners(t, r, "n1:1", "n2:1")
		if took := time.Since(began); took > refreshStagger {
			t.Errorf("the refresh took %v, want at most the %v for which the silent node may be asked first", took, refreshStagger)
		}
	})
}
