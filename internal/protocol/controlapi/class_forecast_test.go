package controlapi

import (
	"strings"
	"testing"
)

// sessionNodes have the profile's quotas for a memory of 1000, and use so many bytes of them. Slots go by the bytes.
func sessionNodes(change func(*ClassUse), bytes ...int64) []Node {
	nodes := nodesWith(make([]Figures, len(bytes))...)
	for i := range nodes {
		use := ClassUse{Name: "sessions", Bytes: bytes[i], Quota: 150, UsualQuota: 150, MostQuota: 600, ReplicaQuota: 187, UsualReplicaQuota: 187, MostReplicaQuota: 237}
		change(&use)
		nodes[i].Slots = int(bytes[i])
		nodes[i].Figures = Figures{Replicas: 1, Classes: []ClassUse{use}}
	}

	return nodes
}

func TestStatusWarnsOnlyWhereAQuotaCannotGrowEnough(t *testing.T) {
	profile := func(*ClassUse) {}
	large := func(u *ClassUse) {
		*u = ClassUse{Name: u.Name, Bytes: u.Bytes, Quota: 500, UsualQuota: 500, MostQuota: 600}
	}
	wide := func(u *ClassUse) { u.Quota, u.UsualQuota = 200, 200 }

	for name, c := range map[string]struct {
		nodes []Node
		want  string
	}{
		"one node":               {sessionNodes(profile, 140), ""},
		"two at 95 %":            {sessionNodes(profile, 142, 142), ""},
		"three at 95 %":          {sessionNodes(profile, 142, 142, 142), ""},
		"five beyond the quota":  {sessionNodes(profile, 400, 400, 400, 400, 400), ""},
		"a large quota":          {sessionNodes(large, 350, 350), "while a is away: b would need 117% of the room that it can give to its keys"},
		"the same with three":    {sessionNodes(large, 350, 350, 350), ""},
		"no room for replicas":   {sessionNodes(wide, 170, 170, 170), "its replicas, and could evict the rest; raise replica-memory"},
		"a heavy and two lights": {sessionNodes(large, 440, 220, 110), "while b is away: a would need"},
	} {
		s := Status{Classes: ClassesOf(c.nodes).Classes}
		s.NoteClasses()

		if notes := strings.Join(s.Notes, "\n"); !strings.Contains(notes, c.want) || (notes == "") != (c.want == "") {
			t.Errorf("%s: %q, want %q", name, notes, c.want)
		}

		warned := false
		for _, n := range c.nodes {
			warned = warned || len(AbsenceWarnings(c.nodes, n.Addr)) > 0
		}
		if warned != (c.want != "") {
			t.Errorf("%s: the check of a restart warns: %v", name, warned)
		}
	}
}

func TestMovingSlotsGiveNoForecast(t *testing.T) {
	nodes := sessionNodes(func(u *ClassUse) { u.MostQuota = 150 }, 140, 140, 1)
	nodes[2].State = "warming"

	if short := ClassesOf(nodes).Classes[0].WithoutOne; short != (Shortage{}) {
		t.Errorf("%+v", short)
	}
}

func TestKeysOfAClassWithNoQuotaLeftAreAtTheirQuota(t *testing.T) {
	squeezed := func(u *ClassUse) { *u = ClassUse{Name: u.Name, Bytes: u.Bytes} }

	if c := ClassesOf(sessionNodes(squeezed, 100)).Classes[0]; !c.AtQuota {
		t.Errorf("a class with keys and no quota is not reported: %+v", c)
	}
	if c := ClassesOf(sessionNodes(squeezed, 0)).Classes[0]; c.AtQuota {
		t.Errorf("a class without keys is reported: %+v", c)
	}
}
