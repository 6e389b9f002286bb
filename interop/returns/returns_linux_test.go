package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/redis/go-redis/v9/logging"
	"github.com/ringcache/ringcache/internal/testkit/binarytest"
	"github.com/ringcache/ringcache/internal/testkit/machines"
	"github.com/ringcache/ringcache/internal/testkit/redistest"
)

// TestMain is also the program that drill starts in a namespace.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == insideArg {
		main()
		return
	}

	logging.Disable()
	m.Run()
}

// This is the short run of the gate. A node that falls silent twice stays without slots for a minute, so the
// other kinds of fault take that time on a second site.
func TestAMachineComesBackWithoutHarm(t *testing.T) {
	binary := binarytest.Path(t)
	t.Setenv("PATH", os.Getenv("PATH")+":/usr/sbin:/sbin")
	t.Setenv("PATH", redistest.PathWith(t, "ip", "unshare", "nsenter"))

	// scripts/skips.txt does not list this skip, so it fails the gate.
	if _, err := machines.Isolated(t.Context(), binary); err != nil {
		t.Skip(err)
	}

	// t.Parallel would run them in turn on one processor.
	var sites sync.WaitGroup
	for name, script := range map[string]string{
		"twice":  "freeze:2:14s,unplug:2:9s",
		"others": "crash:1:100ms,restart:2:3s,drop:3:14s,power-loss:1:9s,freeze:4:3s@join:4:30ms",
	} {
		sites.Go(func() {
			t.Run(name, func(t *testing.T) { runScript(t, binary, name, script) })
		})
	}
	sites.Wait()
}

func runScript(t *testing.T, binary, name, script string) {
	// The histories and logs outlast the test.
	dir := filepath.Join(filepath.Dir(binary), "returns-"+name)
	args := []string{"-ringcache", binary, "-files", "../../deploy/production", "-dir", dir, "-sessions", "750", "-script", script}

	total, err := drill(t.Context(), args, t.Output())
	if err != nil {
		logFirstHistories(t, dir)
		t.Fatal(err)
	}

	// A drill whose faults had no effect would pass too.
	if total.Faults != strings.Count(script, ",")+1 || total.Replaced == 0 || total.Failed == 0 || total.Answered < total.Failed {
		t.Errorf("the faults have not had their usual effect: %+v", total)
	}
}

// logFirstHistories shows one key of each fault with findings, since CI keeps only the output of the tests.
// A history ends with its finding, because the summary of a failure has only the last lines.
func logFirstHistories(t *testing.T, dir string) {
	reports, _ := filepath.Glob(filepath.Join(dir, "*", "fault-??.txt"))
	for _, name := range reports {
		text, err := os.ReadFile(name)
		must(t, err)

		sections := strings.Split(string(text), "\n== ")
		if i := slices.IndexFunc(sections, func(s string) bool { return strings.Contains(s, "<====") }); i >= 0 {
			history, _, _ := strings.Cut(sections[i], "<====")
			t.Logf("%s: %s<====", name, history)
		}
	}
}
