//go:build integration

package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/ops/diagnose"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/testkit/binarytest"
	"github.com/ringcache/ringcache/placement"
)

const (
	logins   = 3000
	reports  = 1500
	itemSize = 1000
	pageSize = 16 << 10

	loginClass = "logins high login:*"
)

func TestCustomProgram(t *testing.T) {
	binarytest.NoCache()
	binary := build(t, ".")

	for name, test := range map[string]func(*testing.T, string){
		"full cluster": testFullCluster,
		"changed rule": testChangedRule,
		"tools":        testTools,
	} {
		t.Run(name, func(t *testing.T) { test(t, binary) })
	}
}

// fill stores the keys that the policy keeps, and then one and a half times the cluster's memory in pages.
func (s *site) fill() {
	s.store("login:", logins, itemSize)
	s.store("report:", reports, itemSize)
	s.store("page:", len(s.nodes)*nodeMiB<<20/pageSize*3/2, pageSize)
	s.awaitWhole()
}

func testFullCluster(t *testing.T, binary string) {
	control := newSite(t, binary, "--key-classes", loginClass, "--policy", "lru")
	control.add("eu")
	control.fill()
	if left := control.present("report:", reports); left > reports/2 {
		t.Fatalf("without the policy, %d of %d reports outlast the pages", left, reports)
	}
	control.group.Close()

	s := newSite(t, binary, "--key-classes", loginClass, "--policy", "costly-last", "--placement", "eu-tenants-1")
	first := s.add("eu")
	s.add("us")
	s.add("us")
	s.fill()
	if left := s.present("report:", reports); left != reports {
		t.Errorf("with the policy, %d of %d reports outlast the pages", left, reports)
	}
	if strings.Contains(first.Log(), node.CustomPolicyNotice) {
		t.Error("a node with a class for its logins is warned of a crash")
	}

	check := func(event string) {
		t.Helper()
		if left := s.present("login:", logins); left != logins {
			t.Errorf("after %s, %d of %d logins are left", event, left, logins)
		}
		s.checkTenants(event)
	}
	check("the fill")
	s.checkNames()
	s.checkPlan(first)

	s.add("eu")
	check("a join")

	s.run("cluster", "restart", "--timeout", patience.String())
	s.awaitWhole()
	check("a restart in place")

	s.store("later:", len(s.nodes)*nodeMiB<<20/pageSize/2, pageSize)
	s.awaitWhole()
	s.kill(first)
	check("a kill")
}

// checkTenants asks the nodes in the zone whether they have the tenants' slots.
func (s *site) checkTenants(event string) {
	c := s.client()
	for _, tag := range tenants {
		serves := func(m *member) bool {
			_, err := c.DoNode(s.t.Context(), m.addr, "EXISTS", tag+":page:1")
			return err == nil && m.zone == "eu"
		}
		if !slices.ContainsFunc(s.nodes, serves) {
			s.t.Errorf("after %s, no node in the zone serves %s", event, tag)
		}
	}
}

// checkNames reads the report that top and the console show.
func (s *site) checkNames() {
	s.await("the names in the report", func() error {
		var report struct{ Members []diagnose.Member }
		out := s.run("top", "--once", "-o", "json")
		must(s.t, json.Unmarshal([]byte(out), &report))

		unnamed := func(m diagnose.Member) bool { return m.Policy != "costly-last" || m.Placement != "eu-tenants-1" }
		if len(report.Members) != len(s.nodes) || slices.ContainsFunc(report.Members, unnamed) {
			return fmt.Errorf("%+v", report.Members)
		}
		return nil
	})
}

// checkPlan shows that plans follow the rule: the only node in the zone keeps its tenants at any weight.
func (s *site) checkPlan(inZone *member) {
	slotsAfter := func(args ...string) int {
		var plan controlapi.Plan
		must(s.t, json.Unmarshal([]byte(s.run(append([]string{"cluster", "plan", "-o", "json"}, args...)...)), &plan))

		i := slices.IndexFunc(plan.Nodes, func(n controlapi.PlanNode) bool { return n.Addr == inZone.addr })
		return plan.Nodes[i].SlotsAfter
	}

	// With so little weight, the ring gives it at most one slot.
	if slots := slotsAfter("weight", inZone.addr, "0.000001"); slots < len(tenants) || slots > len(tenants)+1 {
		s.t.Errorf("the plan leaves the only node in the zone %d slots, want those of its %d tenants", slots, len(tenants))
	}
	if slots := slotsAfter("add", "--zone", "eu"); slots > placement.Slots/3 {
		s.t.Errorf("the plan leaves it %d slots beside a fourth node", slots)
	}
}

// A rule has a new name when it changes, so the ring stands for the rule before.
func testChangedRule(t *testing.T, binary string) {
	s := newSite(t, binary, "--policy", "costly-last")
	s.add("eu")
	s.add("us")
	last := s.add("us")
	s.store("report:", reports, itemSize)
	s.store("{acme}:", 10, itemSize)
	if count := strings.Count(last.Log(), node.CustomPolicyNotice); count != 1 {
		t.Errorf("a node without a class of its own is warned of a crash %d times", count)
	}

	s.flags = append(s.flags, "--placement", "eu-tenants-1")
	newcomer := &member{addr: s.freeAddr(), zone: "eu", dir: t.TempDir()}
	out, err := proc.Output(t.Context(), binary, "serve", "--addr", newcomer.addr, "--seeds", s.addrs(), "--placement", "eu-tenants-1",
		"--cluster-secret", strings.Repeat("ab", 32), "--password", password)
	if err == nil || !strings.Contains(fmt.Sprint(err, string(out)), "eu-tenants-1") {
		t.Errorf("a node with another rule joins, or does not say why not: %v: %s", err, out)
	}

	s.run("cluster", "stop", "--keep")
	for _, m := range s.nodes {
		_ = m.Wait(t.Context()) // what counts is that the keys are back
	}
	for _, m := range s.nodes {
		s.start(m)
	}
	s.awaitWhole()

	s.checkTenants("a start of all with the new rule")
	if left := s.present("report:", reports) + s.present("{acme}:", 10); left != reports+10 {
		t.Errorf("%d of %d keys are left", left, reports+10)
	}
}

func testTools(t *testing.T, binary string) {
	file := filepath.Join(t.TempDir(), "ring.yaml")
	trace := filepath.Join(t.TempDir(), "trace.txt")
	must(t, os.WriteFile(file, []byte("policy: costly\nplacement: eu\n"), 0o600))
	must(t, os.WriteFile(trace, []byte(strings.Repeat("1\n2\n3\n", 100)), 0o600))

	for line, wanted := range map[string][]string{
		"config check " + file:                       {"s3fifo, ", "costly-last", "ring, ", "eu-tenants-1"},
		"config show --policy Costly-Last":           {"costly-last"},
		"placement --nodes 3 --sets 2 --zones eu,us": {"ring-unbounded", "eu-tenants-1"},
		"replay --policy costly --capacity 1mb":      {"--policy", "costly-last"},
		"replay --policy lru,costly-last --capacity 3mb --nodes 1 --timeout 1m --format ids --trace " + trace: {"ring-cache, lru", "ring-cache, costly-last", "99.00%"},
	} {
		out, err := proc.Output(t.Context(), binary, strings.Fields(line)...)
		for _, text := range wanted {
			if !strings.Contains(fmt.Sprint(err, string(out)), text) {
				t.Errorf("%s does not say %q: %v: %s", line, text, err, out)
			}
		}
	}
}
