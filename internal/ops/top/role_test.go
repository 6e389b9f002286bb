package top

import (
	"regexp"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/ops/diagnose"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

func TestRolesShowOnlyInAnUnshardedCluster(t *testing.T) {
	snapshot := incident(0, 9, 0, 0, -1)
	if text := (Options{}).Text(snapshot); strings.Contains(text, "ROLE") {
		t.Errorf("want no column for roles in\n%s", text)
	}

	for i, state := range []string{diagnose.ReplicaComplete, "", diagnose.ReplicaFilling, diagnose.ReplicaNone} {
		snapshot.Members[i].Role = controlapi.RoleReplica
		snapshot.Members[i].Replica = state
	}
	snapshot.Members[1].Role = controlapi.RolePrimary

	want := `STATE +ROLE.* n4 +out +- .* n0 +ok +replica .* n1 +ok +primary .* n2 +ok +filling .* n3 +ok +spare `
	if text := (Options{Sort: "health"}).Text(snapshot); !regexp.MustCompile("(?s)" + want).MatchString(text) {
		t.Errorf("want %s in\n%s", want, text)
	}

	if got := (Options{Filter: "primary"}).Select(*snapshot).Members; (len(got) != 1) || (got[0].Addr != "n1") {
		t.Errorf("want the filter to find the primary, got %+v", got)
	}
}
