package interop

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/testkit/redistest"
)

// ioredisVersion is what the test installs; a newer one is another test.
const ioredisVersion = "6.2.0"

func ioredis(t *testing.T) string { return npmModule(t, "ioredis", ioredisVersion) }

// installing keeps parallel tests from using a package that is half installed.
var installing sync.Mutex

// npmModule returns where a package is: in the user's cache, installed there by npm
// once. The test is skipped where that is not possible.
func npmModule(t *testing.T, name, version string) string {
	t.Helper()
	for _, tool := range []string{"node", "npm"} {
		if _, err := exec.LookPath(tool); err != nil {
			t.Skipf("%s is not installed: %s was not tested", tool, name)
		}
	}
	installing.Lock()
	defer installing.Unlock()
	cache, err := os.UserCacheDir()
	if err != nil {
		cache = os.TempDir()
	}
	dir := filepath.Join(cache, "ringcache-interop", name+"-"+version)
	module := filepath.Join(dir, "node_modules", name)
	if _, err := os.Stat(filepath.Join(module, "package.json")); err == nil {
		return module
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	out, err := exec.CommandContext(ctx, "npm", "install", "--silent", "--no-audit", "--no-fund", "--ignore-scripts", "--prefix", dir, name+"@"+version).CombinedOutput()
	if err != nil {
		t.Skipf("npm cannot install %s, which was not tested: %v\n%s", name, err, out)
	}
	return module
}

// needs skips the test unless a command succeeds, such as one that loads a client library.
func needs(t *testing.T, name string, args ...string) {
	t.Helper()

	if exec.Command(redistest.Program(t, name), args...).Run() != nil {
		t.Skipf("a library is not installed: %s %q fails", name, args)
	}
}

// drive runs a script that ends with the line "fine".
func drive(t *testing.T, name string, args ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*waitLimit)
	defer cancel()
	out, err := exec.CommandContext(ctx, name, args...).CombinedOutput()
	if err != nil || strings.TrimSpace(string(out)) != "fine" {
		t.Errorf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
	}
}

func TestIORedis(t *testing.T) {
	t.Parallel()
	module := ioredis(t)
	for _, version := range versions {
		t.Run(version, func(t *testing.T) {
			f := startCluster(t, 2, "--redis-version", version)
			drive(t, "node", append([]string{"testdata/ioredis.js", module}, f.addrs()...)...)
		})
	}
}

func TestRedisPy(t *testing.T) {
	t.Parallel()
	const python = "/usr/bin/python3" // which sees the packages of Debian
	if out, err := exec.Command(python, "-c", "import redis.cluster").CombinedOutput(); err != nil {
		t.Skipf("python3-redis is not installed, redis-py was not tested: %v\n%s", err, out)
	}
	for _, version := range versions {
		t.Run(version, func(t *testing.T) {
			f := startCluster(t, 2, "--redis-version", version)
			drive(t, python, "testdata/redis_py.py", f.addrs()[0])
		})
	}
}
