package diagnose

import (
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/event"
)

func TestRedirectedClientIsToldItsSetting(t *testing.T) {
	c := newCluster(1)
	c.run(120, nil)

	for library, want := range map[string]string{
		"Lettuce(spring-data-redis_v3.5)": "validateClusterNodeMembership(false)",
		"go-redis(,go1.26)":               "NewClusterClient",
		"redis-py":                        "reinitialize_steps",
		"?":                               "phpredis",
	} {
		c.record(event.New(event.Redirected, "10.0.0.9:4711", library))
		c.run(2, nil)
		f := c.ClusterReport(c.State).TopFinding
		if len(f.Steps) == 0 || !strings.Contains(f.Steps[0].Text.EN, want) || !strings.Contains(f.Steps[0].Text.ZH, want) {
			t.Errorf("%s: want %s in %+v", library, want, f)
		}
	}

	c.run(360, nil)
	if f := c.ClusterReport(c.State).TopFinding; f.Rule == "redirected" {
		t.Error("the finding outlasts the reports")
	}
}
