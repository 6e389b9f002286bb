package main

import (
	"os"
	"regexp"
	"sync"
	"testing"

	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/testkit/binarytest"
	"github.com/ringcache/ringcache/internal/testkit/machines"
	"github.com/ringcache/ringcache/internal/testkit/redistest"
)

// TestMain is also the program, which starts itself again in a namespace.
func TestMain(m *testing.M) {
	if (len(os.Args) > 1) && (os.Args[1] == "-systems") {
		main()
		return
	}

	m.Run()
}

// A primary that is back before the Sentinels act empties its replica, so this event also shows that losses are seen.
func TestACrashThatIsBackAtOnceCostsOnlySentinelItsSessions(t *testing.T) {
	binary := binarytest.Path(t)
	server := redistest.Program(t, "redis-server")
	t.Setenv("PATH", os.Getenv("PATH")+":/usr/sbin:/sbin")
	t.Setenv("PATH", redistest.PathWith(t, "ip", "unshare", "nsenter"))

	// scripts/skips.txt does not list this skip, so it fails the gate.
	if _, err := machines.Isolated(t.Context(), binary); err != nil {
		t.Skip(err)
	}

	// A login may be on its way to the replica in the crash. With 50 requests a second, few are.
	var sites sync.WaitGroup
	for system, lost := range map[string]string{ringcache: `\d\.\d\d \| \d`, valkey: `100\.00 \| [1-5]\d\d`} {
		sites.Go(func() {
			out, err := proc.Output(t.Context(), os.Args[0], "-systems", system, "-ringcache", binary, "-valkey", server,
				"-files", "../../deploy/production", "-dir", t.TempDir(), "-memory", "32", "-values", "4000",
				"-events", "respawn", "-rate", "50", "-sessions", "500", "-down-after", "1m")

			want := `\n\| crash, back at once \| ` + system + ` \| \d+ \| \d+ \| [\d.]+ \| ` + lost + ` \|`
			if (err != nil) || !regexp.MustCompile(want).Match(out) {
				t.Errorf("want a row like %s, got %v:\n%s", want, err, out)
			}
		})
	}
	sites.Wait()
}
