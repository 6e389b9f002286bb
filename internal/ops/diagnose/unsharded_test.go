package diagnose

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	h "github.com/ringcache/ringcache/internal/ops/history"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// runUnsharded lets seconds pass in which all members are full and evict.
func (c *cluster) runUnsharded(primary string, seconds int) {
	c.Unsharded = true

	for range seconds {
		for _, m := range c.Members {
			r := h.Row{At: c.AtMS + offsets[m.ID], Span: second, V: h.Values{h.Memory: 4 << 30, h.MemoryLimit: 4 << 30, h.Evicted: 10}}
			if m.ID == primary {
				r.V[h.Slots] = ring.Slots
				r.V[h.Keys] = 1000
			}
			if m.Health != Silent {
				c.Add(source(m.ID), slices.Values([]*h.Row{&r}), nil, 0)
			}
		}
		c.AtMS += second
	}
}

// lackReplica makes the victim a primary that has had no complete replica for so many seconds.
func (c *cluster) lackReplica(seconds, replicas int, filling ...string) {
	told := &Standbys{Filling: filling, LackingSinceMS: c.AtMS + offsets[victim]}
	c.SetStatus(source(victim), Status{Replicas: &replicas, Standbys: told})
	c.runUnsharded(victim, seconds)
}

func TestReportHasOnePrimaryAndItsCapacity(t *testing.T) {
	c := newCluster(1)
	c.SetStatus(source(victim), Status{Standbys: &Standbys{Complete: []string{"n0:7001"}, Filling: []string{"n2:7001"}}})
	c.runUnsharded(victim, 600)
	r := c.ClusterReport(c.State)

	var roles []string
	for _, m := range r.Members {
		roles = append(roles, m.Role+" "+m.Replica)
	}
	if want := []string{"replica complete", "primary ", "replica filling", "replica none"}; !slices.Equal(roles, want) {
		t.Errorf("want the roles %q, got %q", want, roles)
	}

	if (r.Total.MemoryLimit != 4<<30) || (r.Total.Evicted != 10) || !strings.HasPrefix(r.Capacity.Text.EN, victim+" is full") {
		t.Errorf("want the memory and the evictions of the primary alone, got %+v and %+v", r.Total, r.Capacity)
	}
	if r.TopFinding.Level != OK {
		t.Errorf("want all to be well, got %+v", r.TopFinding)
	}
}

func TestShardedMembersHaveNoRoles(t *testing.T) {
	c := newCluster(1)
	c.run(10, func(v *h.Values) { v[h.Slots] = 0 })

	for _, m := range c.ClusterReport(c.State).Members {
		if m.Role != "" {
			t.Errorf("want no role for %s, got %s", m.Addr, m.Role)
		}
	}
}

func TestAPrimaryWithoutAReplicaIsAWarningOnceARestartWouldBeOver(t *testing.T) {
	for _, tc := range []struct {
		seconds, replicas int
		filling           []string
		advice            string // "": no finding
	}{
		{50, 1, nil, ""},
		{70, 1, nil, "Start another node"},
		{70, 0, nil, "Set replicas"},
		{280, 1, []string{"n2:7001"}, ""},
		{310, 1, []string{"n2:7001"}, "how far n2:7001 is"},
	} {
		c := newCluster(1)
		c.lackReplica(tc.seconds, tc.replicas, tc.filling...)

		f := c.ClusterReport(c.State).TopFinding
		if warns := (f.Rule == noReplicaRule) && f.Incident(); (warns != (tc.advice != "")) || !strings.Contains(fmt.Sprint(f.Steps), tc.advice) {
			t.Errorf("want the advice of %+v, got %+v", tc, f)
		}
	}
}

func TestOnlyTheLossOfThePrimaryIsCritical(t *testing.T) {
	for primary, want := range map[string]string{victim: Critical, "n0:7001": Warning} {
		c := newCluster(1)
		c.runUnsharded(primary, 120)

		judge := func(rule string) {
			f := c.ClusterReport(c.State).TopFinding
			if (f.Rule != rule) || (f.Level != want) || (strings.Contains(fmt.Sprint(f.Details), "a replica") != (want == Warning)) {
				t.Errorf("with the primary %s, want %s to be %s, got %+v", primary, rule, want, f)
			}
		}

		c.Members[1].Health = Silent
		c.runUnsharded(primary, 6)
		judge("silent")

		c.record(event.New(event.Dead).Because(event.CauseSilent))
		c.Members = slices.Delete(c.Members, 1, 2)
		c.runUnsharded("n0:7001", 2)
		judge("out")
	}
}

func TestAFullPrimaryIsNotToldToAddANode(t *testing.T) {
	c := newCluster(1)
	c.runUnsharded(victim, 60)
	c.record(event.New(event.MemoryFull))
	c.runUnsharded(victim, 2)

	f := c.ClusterReport(c.State).TopFinding
	if steps := fmt.Sprint(f.Steps); (f.Addr != victim) || strings.Contains(steps, "plan add") || !strings.Contains(steps, "shard the cluster") {
		t.Errorf("want the primary to be named, with the advice to grow or shard, got %+v", f)
	}
}

func TestTheJoinOfAReplicaEndsWithoutSlots(t *testing.T) {
	c := newCluster(1)
	c.runUnsharded("n0:7001", 60)
	c.record(event.New(event.Joined, "joining"))
	c.runUnsharded("n0:7001", 2)
	c.record(event.New(event.State, "active", "joining"))
	c.runUnsharded("n0:7001", 15)

	if got := c.ClusterReport(c.State).Summaries; (len(got) != 1) || (got[0].EndedMS == 0) {
		t.Errorf("want one join that has ended, got %+v", got)
	}
}

func TestCurvesOfTheClusterCountAMembersMemoryOnlyWhileItIsThePrimary(t *testing.T) {
	rows := []*h.Row{{V: h.Values{h.Memory: 7, h.Commands: 1}}, {V: h.Values{h.Memory: 7, h.Commands: 1, h.Slots: ring.Slots}}}

	var got []int64
	for r := range ForUnshardedSum(slices.Values(rows)) {
		got = append(got, r.V[h.Memory], r.V[h.Commands])
	}

	if want := []int64{0, 1, 7, 1}; !slices.Equal(got, want) || (rows[0].V[h.Memory] != 7) {
		t.Errorf("want memory and commands of %v from unchanged rows, got %v", want, got)
	}
}
