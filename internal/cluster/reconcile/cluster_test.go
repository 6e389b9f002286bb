package reconcile

import (
	"testing"
)

// founded returns the roster of the node id, which has founded the cluster id at a time.
func founded(id uint64, at int64) *Roster {
	return &Roster{ClusterNodes: []uint64{id}, Cluster: Cluster{ID: id, Founded: at, Dated: at, Members: 1}}
}

// TestWhichClusterIsTheHost: cluster 1 is younger than cluster 2. Both must come to the same result.
func TestWhichClusterIsTheHost(t *testing.T) {
	for _, tc := range []struct {
		name string
		edit func(young, old *Cluster)
		host uint64
	}{
		{"the older", func(_, _ *Cluster) {}, 2},
		{"however small", func(y, _ *Cluster) { y.Members, y.Complete = 5, true }, 2},
		{"also if it is back from an outage, and new nodes have been waiting for it", func(y, o *Cluster) { y.Members, o.Private = 5, true }, 2},
		{"but not if it was restarted to join one that has met its seeds", func(y, o *Cluster) { y.Complete, o.Private = true, true }, 1},
		{"or has run for long", func(y, o *Cluster) { y.Proven, o.Private = true, true }, 1},
		{"unless that is smaller", func(y, o *Cluster) { y.Complete, o.Private, o.Members = true, true, 2 }, 2},
		{"ages that a round trip may have swapped", func(y, o *Cluster) { y.Founded = o.Founded - 10 }, 2},
		{"a larger one that seems young because a clock was set back in its outage", func(_, o *Cluster) { o.Founded, o.Members = 80_000, 2 }, 2},
		{"an earlier decision", func(y, _ *Cluster) { y.Newcomers = []Newcomer{{2, 5}} }, 1},
		{"two that contradict each other", func(y, o *Cluster) { y.Newcomers, o.Newcomers = []Newcomer{{2, 5}}, []Newcomer{{1, 5}} }, 1},
	} {
		young, old := founded(1, 50_000), founded(2, 10_000)
		tc.edit(&young.Cluster, &old.Cluster)
		for own, other := range map[*Roster]*Roster{young: old, old: young} {
			next, joined := own.Meeting(other, 90_000)
			got := next.Cluster
			if got.ID != tc.host || joined != (own.Cluster.ID != tc.host) || len(got.Newcomers) != 1 || got.Newcomers[0].ID != 3-tc.host {
				t.Errorf("%s: %d has %+v, joined: %v", tc.name, own.Cluster.ID, got, joined)
			}
		}
	}
}

func TestClusterWithItsClockSetBackPassedForNew(t *testing.T) {
	for _, tc := range []struct {
		nodes, host uint64
		dated       int64
	}{{1, 2, 10_000}, {1, 1, 50_000}, {2, 2, 50_000}} {
		stopped, waiting := founded(2, 80_000), founded(1, 50_000)
		stopped.Cluster.Dated, stopped.Cluster.Members, waiting.Cluster.Members = tc.dated, tc.nodes, 4
		if next, _ := stopped.AfterUnknownStop().Meeting(waiting, 90_000); next.Cluster.ID != tc.host {
			t.Errorf("%+v: %+v", tc, next.Cluster)
		}
	}
}

// TestTriedNodeWithoutADirectoryMadeTwoClustersPassForOne: node 3 was tried out with node 1, and has joined first.
func TestTriedNodeWithoutADirectoryMadeTwoClustersPassForOne(t *testing.T) {
	tried, cluster := founded(1, 50_000).WithClusterNodes(3), founded(2, 10_000).WithClusterNodes(3)
	tried.Cluster.Private = true
	if next, joined := tried.Meeting(cluster, 90_000); !joined || next.Cluster.ID != 2 {
		t.Errorf("%+v", next.Cluster)
	}
	if next, _ := cluster.Meeting(tried, 90_000); len(next.Cluster.Newcomers) != 1 {
		t.Errorf("%+v", next.Cluster)
	}
}

func TestMemberThatLostItsMemoryIsNoNewcomer(t *testing.T) {
	cluster, reborn := founded(5, 10_000).WithClusterNodes(2), founded(2, 50_000)
	for own, other := range map[*Roster]*Roster{cluster: reborn, reborn: cluster} {
		if next, joined := own.Meeting(other, 90_000); joined || next.Cluster.ID != 2 || next.Cluster.Founded != 10_000 || next.Cluster.Newcomers != nil {
			t.Errorf("%+v, joined: %v", next.Cluster, joined)
		}
	}
}

// TestStartingNodeMadeTwoClustersPassForOne: it hears both before they hear each other, and so knows the nodes of both.
func TestStartingNodeMadeTwoClustersPassForOne(t *testing.T) {
	cluster, late := founded(1, 10_000), founded(2, 50_000)
	starting, _ := new(Roster).WithClusterNodes(3).Meeting(late, 90_000)
	starting, _ = starting.Meeting(cluster, 90_001)
	if next, joined := late.Meeting(starting, 90_002); !joined || next.Cluster.ID != 1 {
		t.Errorf("%+v, joined: %v", next.Cluster, joined)
	}
	cluster, _ = cluster.Meeting(starting, 90_003)
	if n, _ := cluster.Cluster.Newcomer(2); n.Met != 90_001 {
		t.Errorf("%+v", cluster.Cluster)
	}
}

func TestNewcomersAreBounded(t *testing.T) {
	r := founded(1, 1)
	for id := range uint64(2 * maxNewcomers) {
		r, _ = r.Meeting(founded(id+2, 50_000), 90_000)
	}
	if _, latest := r.Cluster.Newcomer(2*maxNewcomers + 1); !latest || len(r.Cluster.Newcomers) != maxNewcomers {
		t.Errorf("%+v", r.Cluster)
	}
}
