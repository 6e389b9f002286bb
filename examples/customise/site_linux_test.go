//go:build integration

package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/internal/lab/proc"
)

const (
	password = "the password of the example's test"
	// patience is for what never happens, not for what a busy machine delays.
	patience = 5 * time.Minute
	// nodeMiB is the memory of each node.
	nodeMiB = 64
)

// site is nodes of the example that run from the production file.
type site struct {
	t      *testing.T
	binary string
	flags  []string // of all nodes

	group proc.Group
	nodes []*member
}

// member is a node through its restarts.
type member struct {
	*proc.Process
	addr, zone, dir string
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// build compiles a program into a temporary folder.
func build(t *testing.T, dir string) string {
	binary := filepath.Join(t.TempDir(), "customise")
	if out, err := exec.CommandContext(t.Context(), "go", "build", "-o", binary, dir).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}

	return binary
}

func newSite(t *testing.T, binary string, flags ...string) *site {
	s := &site{t: t, binary: binary, flags: flags}
	t.Cleanup(s.group.Close)

	return s
}

func (s *site) freeAddr() string {
	addr, err := proc.FreeAddr("127.0.0.1")
	must(s.t, err)

	return addr
}

// add starts a node in a zone, and waits until the cluster is whole.
func (s *site) add(zone string) *member {
	m := &member{addr: s.freeAddr(), zone: zone, dir: s.t.TempDir()}
	s.nodes = append(s.nodes, m)
	s.start(m)
	s.awaitWhole()

	return m
}

// start overrides only what the nodes of a test cannot take from the file, since they share a machine.
func (s *site) start(m *member) {
	args := []string{"serve", "--config", "../../deploy/production/ringcache.yaml", "--addr", m.addr, "--seeds", s.addrs(),
		"--admin", s.freeAddr(), "--data-dir", m.dir, "--max-memory", fmt.Sprint(nodeMiB, "mb"), "--zone", m.zone}
	env := []string{"RINGCACHE_PASSWORD=" + password, "RINGCACHE_CLUSTER_SECRET=" + strings.Repeat("ab", 32)}

	var err error
	m.Process, err = s.group.Start(s.t.Context(), proc.Spec{Binary: s.binary, Args: append(args, s.flags...), Env: env, Addr: m.addr})
	must(s.t, err)
}

func (s *site) kill(m *member) {
	m.Kill()
	s.nodes = slices.DeleteFunc(s.nodes, func(other *member) bool { return other == m })

	s.await("the takeover", func() error {
		out, err := s.try("cluster", "nodes")
		if err == nil && strings.Contains(out, m.addr) {
			return fmt.Errorf("it is still listed: %s", out)
		}
		return err
	})
	s.run("cluster", "wait", "--nodes", fmt.Sprint(len(s.nodes)), "--healthy", "--timeout", patience.String())
}

func (s *site) addrs() string {
	var all []string
	for _, m := range s.nodes {
		all = append(all, m.addr)
	}

	return strings.Join(all, ",")
}

// try runs an operator's command of the example's program.
func (s *site) try(args ...string) (string, error) {
	out, err := proc.Output(s.t.Context(), s.binary, append(args, "--addr", s.addrs(), "--password", password)...)

	return string(out), err
}

func (s *site) run(args ...string) string {
	s.t.Helper()

	out, err := s.try(args...)
	if err != nil {
		s.t.Fatalf("%q: %v: %s", args, err, out)
	}

	return out
}

func (s *site) await(what string, check func() error) {
	s.t.Helper()

	err := proc.PollEach(s.t.Context(), 200*time.Millisecond, patience, func(context.Context) error { return check() })
	if err != nil {
		s.t.Fatalf("waiting for %s: %v", what, err)
	}
}

func (s *site) awaitWhole() {
	s.t.Helper()

	// A node that has only just opened its port may not answer operators yet.
	s.await("the cluster", func() error {
		out, err := s.try("cluster", "wait", "--nodes", fmt.Sprint(len(s.nodes)), "--replicated", "--verified", "--timeout", "30s")
		if err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	})
}

// client returns a new one, which knows the present members.
func (s *site) client() *client.Client { return s.clientOf(strings.Split(s.addrs(), ",")...) }

func (s *site) clientOf(seeds ...string) *client.Client {
	o := client.Options{Seeds: seeds, Password: password, Timeout: time.Minute, Near: client.NearOff}
	c, err := client.Open(s.t.Context(), o)
	must(s.t, err)
	s.t.Cleanup(func() { _ = c.Close() })

	return c
}

// store writes keys with a prefix and the numbers below count.
func (s *site) store(prefix string, count, size int) {
	const batch = 50
	c := s.client()
	value := make([]byte, size)

	for first := 0; first < count; first += batch {
		items := map[string][]byte{}
		for i := first; i < min(first+batch, count); i++ {
			items[fmt.Sprint(prefix, i)] = value
		}
		must(s.t, c.SetMany(s.t.Context(), items, time.Hour))
	}
}

// present counts those keys of store that are left. It does not read them, which would make them stay.
func (s *site) present(prefix string, count int) (left int) {
	var commands [][]any
	for i := range count {
		commands = append(commands, []any{"EXISTS", fmt.Sprint(prefix, i)})
	}

	for _, reply := range s.client().DoAll(s.t.Context(), commands...) {
		exists, err := reply.Value.Int()
		must(s.t, errors.Join(reply.Err, err))
		left += int(exists)
	}

	return left
}
