package redistest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/ringcache/ringcache/internal/testkit/binarytest"
)

// Program returns the path of a program, or skips the test if it is not installed. Valkey's programs
// stand in for those of Redis, since some of its packages install only the names valkey-*.
func Program(tb testing.TB, name string) string {
	tb.Helper()
	binarytest.NoCache()

	// Else a test without its tag would pass here, and be skipped on a machine that has only Go.
	if os.Getenv("TESTS_WITHOUT_PROGRAMS") != "" {
		tb.Fatalf("make test must not need %s; move this test to a file with the build tag integration", name)
	}

	path, err := lookPath(name)
	if err != nil {
		tb.Skipf("%s is not installed", name)
	}

	return path
}

// PathWith is Program for shell scripts. It returns a PATH on which the programs have the given names.
func PathWith(tb testing.TB, names ...string) string {
	tb.Helper()

	dir := tb.TempDir()
	for _, name := range names {
		if err := os.Symlink(Program(tb, name), filepath.Join(dir, name)); err != nil {
			tb.Fatal(err)
		}
	}

	return os.Getenv("PATH") + string(os.PathListSeparator) + dir
}

func lookPath(name string) (string, error) {
	path, err := exec.LookPath(name)
	if tool, ofRedis := strings.CutPrefix(name, "redis-"); err != nil && ofRedis {
		return exec.LookPath("valkey-" + tool)
	}

	return path, err
}

// Later reports whether StartRedis starts a later Redis than 7.0, or Valkey. Where those disagree with
// 7.0, as in the words of errors, a node answers as 7.0 does, so a comparison must leave that out.
func Later() bool { return later() }

var later = sync.OnceValue(func() bool {
	server, err := lookPath("redis-server")
	if err != nil {
		return false
	}

	version, err := exec.Command(server, "--version").Output()
	return err == nil && !strings.Contains(string(version), " v=7.0.")
})
