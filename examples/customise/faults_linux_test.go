//go:build integration

package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/testkit/binarytest"
	"github.com/ringcache/ringcache/internal/testkit/faulty"
	"github.com/ringcache/ringcache/placement"
)

const sessions = 2000

func TestFaultyProgram(t *testing.T) {
	binarytest.NoCache()
	binary := build(t, "./testdata/faulty")

	t.Run("policy", func(t *testing.T) { testFaultyPolicy(t, binary) })
	t.Run("tools", func(t *testing.T) { testFaultyTools(t, binary) })
	for bug, finding := range map[faulty.Placement]string{
		faulty.Panics: "panics, so all slots follow the default ring",
		faulty.Leaves: "so those follow the default ring",
	} {
		t.Run(bug.Name(), func(t *testing.T) { testZoneLeavesAndReturns(t, binary, bug, finding) })
	}
}

func testFaultyPolicy(t *testing.T, binary string) {
	s := newSite(t, binary, "--policy", "drafts")
	m := s.add("eu")
	s.store("page:", 100, itemSize)

	s.awaitText("has an eviction policy that panics", "cluster", "status")
	if stacks := strings.Count(m.Log(), "faulty.Policy.Class"); stacks != 1 {
		t.Errorf("the log has %d stacks of the policy, want that of its first panic:\n%s", stacks, m.Log())
	}

	info, err := s.client().DoNode(t.Context(), m.addr, "INFO", "stats")
	must(t, err)
	if text := fmt.Sprint(info); !strings.Contains(text, "ringcache_policy_faults:100") {
		t.Errorf("INFO does not count a panic for each of 100 writes: %s", text)
	}
}

func testFaultyTools(t *testing.T, binary string) {
	check := func(bug faulty.Placement) string {
		file := filepath.Join(t.TempDir(), "ring.yaml")
		must(t, os.WriteFile(file, []byte("zone: eu\nplacement: "+bug.Name()), 0o600))
		return "config check " + file
	}

	for line, want := range map[string]string{
		check(faulty.Panics):                      "the placement panics panics (runtime error: index out of range",
		check(faulty.Leaves):                      "gives 4096 of the slots no owner",
		"placement --nodes 3 --sets 2 --zones us": "warning: panics panics for some sets of nodes",
	} {
		out, err := exec.CommandContext(t.Context(), binary, strings.Fields(line)...).CombinedOutput()
		if err != nil || !strings.Contains(string(out), want) {
			t.Errorf("%s fails, or does not say %q: %v: %s", line, want, err, out)
		}
	}
}

// testZoneLeavesAndReturns has clients that connect before the fault, and must follow both moves by themselves.
func testZoneLeavesAndReturns(t *testing.T, binary string, bug faulty.Placement, finding string) {
	s := newSite(t, binary, "--placement", bug.Name())
	inZone := s.add(faulty.Zone)
	s.add("us")
	s.add("us")
	sdk := s.client()
	clients := map[string]*client.Client{"the SDK": sdk, "the proxy": s.proxy()}

	// check reads what the step before has written, and writes anew through the same clients.
	before := ""
	check := func(step string) {
		t.Helper()
		for name, c := range clients {
			for i := range sessions {
				key := fmt.Sprint("sess:", name, i)
				value, err := c.Get(t.Context(), key)
				if before != "" && (err != nil || string(value) != before) {
					t.Fatalf("%s, %s reads %q for %s: %v; want %q", step, name, value, key, err, before)
				}
				must(t, c.Set(t.Context(), key, []byte(step), patience))
			}
		}

		before = step
		s.awaitWhole()
	}
	check("at first")

	s.kill(inZone)
	s.awaitText(finding, "top", "--once", "-o", "json")
	check("without the zone")

	s.nodes = append(s.nodes, inZone)
	s.start(inZone)
	s.awaitWhole()
	check("with the zone back")

	_, err := sdk.DoNode(t.Context(), inZone.addr, "EXISTS", keyOfZone())
	must(t, err)
	s.await("the end of the finding", func() error {
		if out := s.run("top", "--once", "-o", "json"); strings.Contains(out, finding) {
			return errors.New(out)
		}
		return nil
	})
}

// keyOfZone returns a key that the faulty placements put into their zone.
func keyOfZone() string {
	for i := 0; ; i++ {
		if key := fmt.Sprint(i); placement.Slot(key) < faulty.ZoneSlots {
			return key
		}
	}
}

// proxy starts one from the production file, and returns a client that knows only its address.
func (s *site) proxy() *client.Client {
	addr := s.freeAddr()
	args := []string{"proxy", "--config", "../../deploy/production/proxy.yaml", "--addr", addr, "--upstream", s.addrs(),
		"--admin", s.freeAddr(), "--timeout", "1m"}
	env := []string{"RINGCACHE_PASSWORD=" + password, "RINGCACHE_UPSTREAM_PASSWORD=" + password}
	_, err := s.group.Start(s.t.Context(), proc.Spec{Binary: s.binary, Args: args, Env: env, Addr: addr})
	must(s.t, err)

	return s.clientOf(addr)
}

// awaitText repeats an operator's command until it prints a text.
func (s *site) awaitText(text string, args ...string) {
	s.t.Helper()

	s.await(text, func() error {
		if out, err := s.try(args...); !strings.Contains(out, text) {
			return errors.Join(err, errors.New(out))
		}
		return nil
	})
}
