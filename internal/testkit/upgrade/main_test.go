package upgrade

import (
	"bytes"
	"flag"
	"log"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/testkit/binarytest"
)

const (
	password = "of this test"
	limit    = 3 * time.Minute // of every wait
)

// current is the binary of the working tree.
var current string

func TestMain(m *testing.M) {
	flag.Parse()
	if testing.Short() {
		log.Print("skipped: these tests build programs, which -short does not")
		return
	}

	var err error
	if current, err = binarytest.Build(); err != nil {
		log.Fatal(err)
	}

	m.Run()
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// run returns the output of a program that gets env instead of the caller's RINGCACHE_ variables.
func run(t *testing.T, env []string, program string, args ...string) string {
	t.Helper()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Env = append(slices.DeleteFunc(os.Environ(), func(s string) bool { return strings.HasPrefix(s, "RINGCACHE_") }), env...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s%s", filepath.Base(program), strings.Join(args, " "), err, out, &stderr)
	}
	return string(out)
}

// cluster runs a subcommand of "ringcache cluster" against the node at addr.
func cluster(t *testing.T, binary, addr string, args ...string) string {
	t.Helper()
	return run(t, []string{"RINGCACHE_PASSWORD=" + password}, binary, slices.Concat([]string{"cluster"}, args, []string{"--addr", addr})...)
}

func freeAddr(t *testing.T) string {
	t.Helper()
	addr, err := proc.FreeAddr("127.0.0.1")
	must(t, err)
	return addr
}

// serve starts a node that ends with the test.
func serve(t *testing.T, binary, addr string, flags ...string) *proc.Process {
	t.Helper()
	dir := t.TempDir()
	var g proc.Group
	t.Cleanup(g.Close)
	args := append([]string{"serve", "--addr", addr, "--password", password, "--max-memory", "16mb"}, flags...)
	p, err := g.Start(t.Context(), proc.Spec{Binary: binary, Addr: addr, Args: args, Dir: dir})
	must(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("%s at %s:\n%s", filepath.Base(binary), addr, p.Log())
		}
	})
	return p
}

func connect(t *testing.T, addr string) *client.Client {
	t.Helper()
	c, err := client.Open(t.Context(), client.Options{Seeds: []string{addr}, Password: password, Timeout: time.Minute})
	must(t, err)
	t.Cleanup(func() { c.Close() })
	return c
}

// holds checks every value; a nil value stands for a key that must be missing.
func holds(t *testing.T, c *client.Client, want map[string][]byte) {
	t.Helper()
	got, err := c.GetMany(t.Context(), slices.Collect(maps.Keys(want)))
	must(t, err)
	for key, value := range want {
		if v, found := got[key]; found != (value != nil) || !bytes.Equal(v, value) {
			t.Fatalf("%s is %.40q (found: %v), want %.40q; %d keys were found", key, v, found, value, len(got))
		}
	}
}
