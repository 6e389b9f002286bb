//go:build integration

package upgrade

import (
	"bufio"
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

// serveUnsharded returns a primary, and the address of its complete replica.
func serveUnsharded(t *testing.T) (primary *proc.Process, replica string) {
	t.Helper()

	first := freeAddr(t)
	replica = freeAddr(t)
	flags := strings.Fields("--placement unsharded --replicas 1 --after-crash keep --seeds " + first)

	primary = serve(t, current, first, flags...)
	cluster(t, current, first, "wait", "--timeout", limit.String())
	serve(t, current, replica, flags...)
	cluster(t, current, first, "wait", "--replicated", "--nodes", "2", "--timeout", limit.String())

	return primary, replica
}

// awaitInfo waits for a line in a node's INFO.
func awaitInfo(t *testing.T, addr, line string) {
	t.Helper()

	must(t, proc.Poll(t.Context(), limit, func(context.Context) error {
		if !strings.Contains(reply(t, addr, "INFO").Text(), line+"\r\n") {
			return fmt.Errorf("want %s in the INFO of %s", line, addr)
		}

		return nil
	}))
}

func TestSDKsOfBothReleasesFollowAnUnshardedFailover(t *testing.T) {
	t.Parallel() // most of it is waiting

	t.Run("current", func(t *testing.T) { failOverUnderSDK(t, moduleRoot(t)) })
	t.Run("last", func(t *testing.T) { failOverUnderSDK(t, sourceOf(t, latest(t))) })
}

// failOverUnderSDK runs testdata/unsharded with the SDK of a source tree.
func failOverUnderSDK(t *testing.T, source string) {
	program, err := filepath.Abs("testdata/unsharded/main.go")
	must(t, err)
	binary := filepath.Join(t.TempDir(), "application")
	run(t, nil, "go", "build", "-C", source, "-buildvcs=false", "-ldflags=-s", "-o", binary, program)

	primary, replica := serveUnsharded(t)

	var stderr strings.Builder
	application := exec.CommandContext(t.Context(), binary, primary.Addr, password)
	application.Stderr = &stderr
	input, err := application.StdinPipe()
	must(t, err)
	output, err := application.StdoutPipe()
	must(t, err)
	must(t, application.Start())

	lines := bufio.NewScanner(output)
	expect := func(line string) {
		if !lines.Scan() || (lines.Text() != line) {
			t.Fatalf("want the application to say %q; it has ended with %v:\n%s", line, application.Wait(), &stderr)
		}
	}
	expect("stored")

	awaitInfo(t, primary.Addr, "ringcache_replica_lag_keys:0")
	primary.Kill()
	awaitInfo(t, replica, "role:master")

	fmt.Fprintln(input)
	expect("ok")
	must(t, application.Wait())
}
