package console

import (
	"encoding/json"
	"net/netip"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/ops/diagnose"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// slowNode counts commands, each of which takes a while.
type slowNode struct {
	Source
	calls atomic.Int32
}

func (n *slowNode) Ring(netip.AddrPort, string, ...string) (resp.Value, error) {
	n.calls.Add(1)
	<-time.After(800 * time.Millisecond)
	return resp.Value{Kind: resp.Array}, nil
}

func TestPagesShareOneCommandAndAreBounded(t *testing.T) {
	real := newSite(t)
	synctest.Test(t, func(t *testing.T) {
		n := &slowNode{Source: real.node}
		s := site{t: t, Console: New(n, real.o)}
		var pages sync.WaitGroup
		for range maxRequests {
			pages.Go(func() { s.expect(200, request(nil, "view", nil)) })
		}
		synctest.Wait()
		if s.expect(503, request(nil, "view", nil)).Header().Get("Retry-After") == "" {
			t.Error("a refusal does not say when to come again")
		}
		pages.Wait()
		began := <-time.After(time.Second)
		s.expect(200, request(nil, "view", nil))
		if time.Since(began) > patience {
			t.Errorf("a silent member delayed an open page by %v", time.Since(began))
		}
		<-time.After(time.Hour)
		if n.calls.Load() != 2 {
			t.Errorf("%d commands, want 2", n.calls.Load())
		}
		for range maxSessions {
			s.as("op")
		}
		s.expect(503, request(nil, "login", object{"ticket": s.Ticket("op")}))
		<-time.After(seatTime)
		s.as("op")
	})
}

func TestAHugeClusterKeepsItsTroubledMembers(t *testing.T) {
	p := diagnose.ClusterReport{AtMS: 300_000, Curves: []diagnose.Curve{{StepMS: 1000, Values: make([]float64, 300)}}}
	for range 3000 {
		p.Members = append(p.Members, diagnose.Member{Health: "alive", State: "active"})
	}
	p.Members[2999].Health = diagnose.Out
	a, err := news(&p)
	if err != nil {
		t.Fatal(err)
	}
	var news clusterReport
	if err := json.Unmarshal(a.body, &news); err != nil || len(a.body) > maxAnswer || news.Members[0].Health != diagnose.Out || len(news.Members)+news.Omitted != 3000 {
		t.Errorf("%d bytes, %d members, %d omitted: %v", len(a.body), len(news.Members), news.Omitted, err)
	}
	if p.Members[2999].Health != diagnose.Out || len(p.Curves[0].Values) != 300 {
		t.Error("the node's picture was changed")
	}
	if len(news.Curves[0].Values) != 25 || news.Skipped[0] != 275 {
		t.Errorf("the news have %d values after %v", len(news.Curves[0].Values), news.Skipped)
	}
}

func TestSize(t *testing.T) {
	total := 0
	for _, a := range loadAssets() {
		total += len(a.zipped())
	}
	t.Logf("%d bytes with gzip", total)
	if total > 62_000 {
		t.Error("more than 62 KB")
	}
}

func TestTheManualGivesTheRoles(t *testing.T) {
	text, err := os.ReadFile("../../../docs/reference/console.md")
	if err != nil || !strings.Contains(string(text), Viewer) || !strings.Contains(string(text), Operator) {
		t.Errorf("docs/reference/console.md lacks the rules of a role: %v", err)
	}
}
