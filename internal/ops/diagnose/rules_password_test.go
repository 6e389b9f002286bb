package diagnose

import (
	"slices"
	"strings"
	"testing"

	h "github.com/ringcache/ringcache/internal/ops/history"
	"github.com/ringcache/ringcache/internal/protocol/event"
)

func refusalBy(addr string) event.Event {
	return event.New(event.ProxyPassword, 3, "[::]:6379", addr, "WRONGPASS invalid")
}

func TestMemberWithTheOddPasswordIsNamedUntilItRestarts(t *testing.T) {
	c := newCluster(1)
	c.run(120, nil)
	set(h.Values{}, refusalBy("n0:7001"), refusalBy(victim), refusalBy("n2:7001"))(c)
	set(h.Values{}, refusalBy(victim))(c)

	f := c.ClusterReport(c.State).TopFinding
	if (f.Level != Critical) || !slices.Equal(f.Addrs, []string{victim, "n0:7001", "n2:7001"}) || !strings.Contains(f.Details[0].EN, "WRONGPASS") {
		t.Errorf("want a critical finding that names %s first and quotes its answer, got %+v", victim, f)
	}

	for _, m := range c.Members {
		c.SetStatus(source(m.ID), Status{StartedMS: c.AtMS + offsets[m.ID]})
	}
	if f := c.ClusterReport(c.State).TopFinding; f.Incident() {
		t.Errorf("want no alert once the members have restarted, got %q", f.Title.EN)
	}
}

func TestOpenMemberIsNoFindingUnlessOthersHaveAPassword(t *testing.T) {
	for _, others := range []string{LoginOpen, ""} {
		c := newCluster(1)
		c.run(20, nil)
		c.differ(Status{Login: others}, Status{Login: LoginOpen})

		if f := c.ClusterReport(c.State).TopFinding; f.Incident() {
			t.Errorf("the others' login is %q: want no alert, got %q", others, f.Title.EN)
		}
	}
}

func TestFindingOnFailedRequestsQuotesTheLastError(t *testing.T) {
	c := newCluster(1)
	c.run(20, nil)
	set(h.Values{}, event.New(event.ProxyFailed, 20, "10.0.0.9:6379", "the first"))(c)
	set(h.Values{}, event.New(event.ProxyFailed, 20, "10.0.0.9:6379", "n1:7001: connection refused"))(c)

	if f := c.ClusterReport(c.State).TopFinding; (f.Rule != "proxy_failed") || !strings.HasSuffix(f.Details[0].EN, "n1:7001: connection refused") {
		t.Errorf("want the last error in the details, got %+v", f)
	}
}
