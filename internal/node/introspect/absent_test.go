package introspect

import (
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/absence"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

func TestNodeThatMayReturnStaysListed(t *testing.T) {
	self := member(1, "10.0.0.1", topology.Active)
	active := member(2, "10.0.0.2", topology.Active)
	joining := member(2, "10.0.0.2", topology.Joining)
	renamed := active
	renamed.ID[1] = 1
	newcomer := member(3, "10.0.0.3", topology.Active)

	now := time.Unix(1e6, 0)
	stopped := func(*topology.Member) absence.Reason { return absence.Stopped }
	var record absence.Record
	record.Follow(publish(t, self, active).view, now, stopped)

	for _, step := range []struct {
		name  string
		after time.Duration
		other *topology.Member
		flags string // of the second node's address
	}{
		{"it stops", 0, nil, "master,fail"},
		{"it joins again", time.Minute, &joining, "master,fail"},
		{"it waits for its turn", time.Hour, &joining, "master,fail"},
		{"it is back", 0, &active, "master"},
		{"it restarts between two Views", 0, &joining, "master,fail"},
		{"it returns with another ID", 0, &renamed, "master"},
		{"another address takes its place", 0, &newcomer, "master,fail"},
		{"a minute later", time.Minute, &newcomer, ""},
	} {
		now = now.Add(step.after)
		p := publish(t, self)
		if step.other != nil {
			p = publish(t, self, *step.other)
		}
		p.ListAbsent(record.Follow(p.view, now, stopped), now)

		flags := ""
		for line := range strings.Lines(p.nodesText()) {
			if strings.Contains(line, " 10.0.0.2:") {
				flags += strings.Fields(line)[2]
			}
		}
		if flags != step.flags {
			t.Errorf("%s: listed as %q, want %q", step.name, flags, step.flags)
		}
	}
}
