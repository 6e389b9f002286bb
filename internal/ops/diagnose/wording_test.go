package diagnose

import (
	"slices"
	"strings"
	"testing"

	h "github.com/ringcache/ringcache/internal/ops/history"
	"github.com/ringcache/ringcache/internal/protocol/event"
)

func TestJournalctlIsGivenAPasswordAndFlags(t *testing.T) {
	a := Access{Password: true, Flags: []Flag{{Name: "user", Value: "li"}}}

	for command, want := range map[string]bool{"journalctl -u ringcache": false, "ss -tn": false, "ringcache top": true, "redis-cli PING": true} {
		if (a.Complete(command) != command) != want || (a.PasswordNote(command).EN != "") != want {
			t.Errorf("%s: %s", a.Complete(command), a.PasswordNote(command).EN)
		}
	}
}

func TestSystemctlIsAdvisedWithoutSystemd(t *testing.T) {
	c := newCluster(1)
	c.NoSystemd = true
	c.run(20, nil)
	c.kill(event.CauseRefused)

	if f := c.ClusterReport(c.State).TopFinding; f.Rule != "out" || f.Steps[0].Command != "" {
		t.Errorf("%+v", f)
	}
}

func TestBothOfTwoNodesAreUnlike(t *testing.T) {
	c := newCluster(1)
	c.Members = c.Members[:2]

	for memory, want := range map[int64][]string{2 << 30: {"errors"}, 1 << 20: nil} {
		c.run(3, func(v *h.Values) {
			v[h.Errors] = 1000
			v[h.Memory] = memory
		})

		if m := c.ClusterReport(c.State).Members; m[0].Unlike != nil || !slices.Equal(m[1].Unlike, want) {
			t.Errorf("with %d bytes: %v and %v", memory, m[0].Unlike, m[1].Unlike)
		}
	}
}

func TestOneOfSeveralFullNodesIsNamed(t *testing.T) {
	for full, want := range map[int]string{1: victim + " is full", 3: "3 of 4 nodes are full", 4: "Every node is full"} {
		c := newCluster(1)
		c.run(20, nil)
		c.record(event.New(event.MemoryFull))
		for _, id := range []string{victim, "n0:7001", "n2:7001", "n3:7001"}[:full] {
			row := h.Row{At: c.AtMS + offsets[id], Span: second, V: h.Values{h.Evicted: 5, h.Memory: 4 << 30, h.MemoryLimit: 4 << 30}}
			c.Add(source(id), slices.Values([]*h.Row{&row}), nil, 0)
		}
		c.AtMS += second

		p := c.ClusterReport(c.State)
		if !strings.HasPrefix(p.Capacity.Text.EN, want) || strings.HasPrefix(p.TopFinding.Title.EN, "Every node is full") != (full == 4) {
			t.Errorf("%d are full: %q, %q", full, p.Capacity.Text.EN, p.TopFinding.Title.EN)
		}
	}
}

func TestUptimeIsCorrectedForTheMembersClock(t *testing.T) {
	c := newCluster(1)
	c.SetStatus(source(victim), Status{StartedMS: c.AtMS + offsets[victim]})
	c.run(20, nil)

	if m := c.ClusterReport(c.State).Members; m[0].UptimeS != 0 || m[1].UptimeS != 20 {
		t.Errorf("%d s and %d s", m[0].UptimeS, m[1].UptimeS)
	}
}

func TestAJoinLastsUntilItsNodeServesSlots(t *testing.T) {
	c := newCluster(1)
	c.Members[1].Weight = 1
	withoutSlots := func(v *h.Values) { v[h.Slots] = 0 }
	c.record(event.New(event.Joined, "active"))

	c.run(8, withoutSlots)
	if r := c.ClusterReport(c.State).Summaries[0]; r.EndedMS != 0 {
		t.Errorf("want a join that is under way while the others have not agreed, got %s", r.Text.EN)
	}

	c.run(2, func(v *h.Values) { v[h.MovedKeys] = 500 })
	c.run(10, nil)
	if r := c.ClusterReport(c.State).Summaries[0]; r.Slots != 4096 || r.Keys != 1000 || r.EndedMS == 0 {
		t.Errorf("want a finished join of 4,096 slots and 1,000 keys, got %s", r.Text.EN)
	}
}

func TestAJoinIsNotSummedUpWithoutTheRowsOfItsNode(t *testing.T) {
	c := newCluster(1)
	c.Members[1].Health = Silent
	c.record(event.New(event.Joined, "active"))
	c.run(10, nil)

	if all := c.ClusterReport(c.State).Summaries; len(all) > 0 {
		t.Errorf("want no summary, got %s", all[0].Text.EN)
	}
}

func TestADeadNodeIsDismissedOnceItIsForgotten(t *testing.T) {
	c := newCluster(1)
	c.run(20, nil)
	c.kill(event.CauseRefused)
	if m := c.ClusterReport(c.State).Members[1]; m.Health != Out || m.Dismissed {
		t.Errorf("want it out and awaited, got %+v", m)
	}

	c.run(1, nil)
	c.record(event.New(event.Forgotten).By("chen"))
	if m := c.ClusterReport(c.State).Members[1]; m.Health != Out || !m.Dismissed {
		t.Errorf("want it out and dismissed, got %+v", m)
	}
}
