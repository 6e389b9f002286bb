package transfer

import (
	"testing"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
)

func TestKeeperThatHasLeftTheViewIsNoOrigin(t *testing.T) {
	giver := handoff.Peer{Boot: 1}
	backup := handoff.Peer{Boot: 2}

	tr := new(Transfer)
	tr.setOrigin(7, origin{Origin: handoff.Origin{Giver: giver, Backup: backup}})

	for _, step := range []struct {
		members       []handoff.Peer
		giver, backup bool
	}{
		{members: []handoff.Peer{giver, backup}, giver: true, backup: true},
		{members: []handoff.Peer{backup}, backup: true},
		{members: []handoff.Peer{giver, backup}, backup: true},
		{},
	} {
		tr.Adopted(&handoff.Targets{Members: step.members})

		if o := tr.OriginOf(7); (o.KeptBy(giver) != step.giver) || (o.KeptBy(backup) != step.backup) {
			t.Fatalf("with the members %v the origin is %+v, want the giver %v and the backup %v", step.members, o, step.giver, step.backup)
		}
	}
}
