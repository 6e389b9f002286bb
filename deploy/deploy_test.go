// Package deploy tests the chart, the alerts and the dashboard. Tests that need systemd, Kubernetes or
// Prometheus run only with -try: see make try-packages, make try-chart, make try-rollouts and make try-alerts.
package deploy

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

var try = flag.Bool("try", false, "run the tests that need systemd, Kubernetes or Prometheus")

func needs(t *testing.T, programs ...string) {
	t.Helper()
	if !*try {
		t.Skip("needs -try")
	}
	for _, p := range programs {
		if _, err := exec.LookPath(p); err != nil {
			t.Fatalf("%s is missing; this test needs %s", p, strings.Join(programs, ", "))
		}
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	check(t, err)
	return string(data)
}

// save replaces a file in one step, because other programs watch it.
func save(path, text string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	if err := os.WriteFile(path+"~", []byte(text), 0o644); err != nil {
		return err
	}
	return os.Rename(path+"~", path)
}

// shell runs a script and returns its standard output. An error includes the standard error.
func shell(format string, args ...any) (string, error) {
	var stderr bytes.Buffer
	script := fmt.Sprintf(format, args...)
	cmd := exec.Command("sh", "-ec", script)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s%s", script, err, out, &stderr)
	}
	return strings.TrimSpace(string(out)), err
}

func sh(t *testing.T, format string, args ...any) string {
	t.Helper()
	out, err := shell(format, args...)
	check(t, err)
	return out
}

// daemon runs a server until the test ends.
func daemon(t *testing.T, addr, format string, args ...any) *proc.Process {
	t.Helper()
	var g proc.Group
	t.Cleanup(g.Close)
	words := strings.Fields(fmt.Sprintf(format, args...))
	p, err := g.Start(t.Context(), proc.Spec{Binary: words[0], Args: words[1:], Addr: addr})
	check(t, err)
	t.Cleanup(func() {
		log := p.Log()
		if t.Failed() {
			t.Logf("%s:\n%s", words[0], log[max(0, len(log)-1000):])
		}
	})
	return p
}

func eventually(t *testing.T, what string, done func() bool) {
	t.Helper()
	check(t, proc.PollEach(t.Context(), 500*time.Millisecond, 4*time.Minute, func(context.Context) error {
		if !done() {
			return fmt.Errorf("waiting until %s", what)
		}
		return nil
	}))
}

// certificate makes tls.crt, tls.key and ca.crt, valid for two days.
func certificate(t *testing.T) (dir string) {
	dir = t.TempDir()
	sh(t, `cd %s; openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=test \
		-addext subjectAltName=IP:127.0.0.1 -keyout tls.key -out tls.crt; cp tls.crt ca.crt`, dir)
	return dir
}
