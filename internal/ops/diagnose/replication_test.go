package diagnose

import (
	"strings"
	"testing"

	h "github.com/ringcache/ringcache/internal/ops/history"
)

// differ gives the victim other settings than the rest.
func (c *cluster) differ(usual, odd Status) {
	for _, m := range c.Members {
		c.SetStatus(source(m.ID), usual)
	}
	c.SetStatus(source(victim), odd)
}

func TestNodeWithoutReplicasWentUnnoticed(t *testing.T) {
	c := newCluster(1)
	c.run(60, func(v *h.Values) { v[h.Keys] = 1000 })

	c.differ(Status{Replicas: new(1), AfterCrash: "keep"}, Status{Replicas: new(0), AfterCrash: "fade"})
	r := c.ClusterReport(c.State)
	if f := r.TopFinding; f.Rule != "replicas" || f.Node != victim || !strings.Contains(f.Steps[0].Text.EN, "--replicas 1 --after-crash keep") {
		t.Errorf("%+v", f)
	}
	if got := r.Total.Copies.MeasuredKeys; got != 1000 {
		t.Errorf("%d of its 1000 keys count", got)
	}

	for name, statuses := range map[string][2]Status{
		"nobody has replicas": {{Replicas: new(0)}, {Replicas: new(0)}},
		"an earlier release":  {{Replicas: new(1)}, {}},
	} {
		c.differ(statuses[0], statuses[1])
		if r := c.ClusterReport(c.State); r.TopFinding.Rule == "replicas" || r.Total.Copies.MeasuredKeys > 0 {
			t.Errorf("%s: %+v, %+v", name, r.TopFinding, r.Total.Copies)
		}
	}
}

func TestLoneNodeWasToldToFindTheMemberThatIsBehind(t *testing.T) {
	for members, want := range map[int]string{1: "Add a node", 3: "See which member"} {
		c := newCluster(1)
		c.Members = c.Members[1 : 1+members]
		c.Members[0].Self = true
		c.run(60, func(v *h.Values) { v[h.MeasuredKeys] = 1000 })

		if f := c.ClusterReport(c.State).TopFinding; f.Rule != "uncopied" || !strings.HasPrefix(f.Steps[0].Text.EN, want) {
			t.Errorf("%d members: %+v", members, f)
		}
	}
}
