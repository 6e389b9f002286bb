package interop

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/ringcache/ringcache/internal/testkit/published"
	"github.com/ringcache/ringcache/internal/testkit/redistest"
)

// crowd is what the programs testdata/crowd.* are asked to do. A load takes 50 ms.
type crowd struct {
	Addr, Key          string
	Cluster, Memcached bool
	Readers, TTL       int
	Millis             int    // 0: each reads a cold key once. Otherwise they read a warm one every 25 ms for so long
	Loader             string // "", or dies (the first one), nested (it reads another key), missing (it stores nothing)
}

// crowdResult is what they print. Times are in ms.
type crowdResult struct {
	Loads              int
	Longest, Unrelated float64
}

// program runs a script with the interpreter for its name, and returns its output.
func program(t *testing.T, path string, args ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*waitLimit)
	defer cancel()
	interpreter := map[string]string{".py": "/usr/bin/python3", ".js": "node", ".php": "php"}[filepath.Ext(path)]
	switch filepath.Ext(path) {
	case ".py":
		needs(t, interpreter, "-c", "import redis.cluster")
	case ".php":
		needs(t, interpreter, "--ri", "redis")
	}
	cmd := exec.CommandContext(ctx, interpreter, append([]string{path}, args...)...)
	if interpreter == "node" {
		cmd.Env = append(os.Environ(), "NODE_PATH="+filepath.Dir(ioredis(t)))
	}
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", path, err, out)
	}
	return strings.TrimSpace(string(out))
}

func (f *cluster) protect(rule string) {
	f.t.Helper()
	if out, err := exec.Command(binary, "protect", "rule", "set", rule, "--addr", f.addrs()[0]).CombinedOutput(); err != nil {
		f.t.Fatalf("%v: %s", err, out)
	}
}

// waited counts the reads that have waited for another's load.
func (f *cluster) waited() (sum int) {
	for _, addr := range f.addrs() {
		c := redis.NewClient(&redis.Options{Addr: addr, ReadTimeout: waitLimit})
		n, _ := strconv.Atoi(c.InfoMap(f.t.Context(), "protect").Item("Protect", "ringcache_protect_waited"))
		sum += n
		c.Close()
	}
	return sum
}

// The programs of the manual run as they stand, but for the port.
func TestExamplesOfProtectYourDatabase(t *testing.T) {
	t.Parallel()
	f := newCluster(t, "")
	_, port, _ := net.SplitHostPort(f.add("--single").Addr)
	f.protect("page:* collapse=30s early=on") // long enough for a busy machine
	for language, name := range map[string]string{"python": "example.py", "js": "example.js", "php": "example.php"} {
		t.Run(language, func(t *testing.T) {
			source, err := os.ReadFile("../examples/stampede/" + name)
			if err != nil {
				t.Fatal(err)
			}
			path, before := filepath.Join(t.TempDir(), name), f.waited()
			if err := os.WriteFile(path, []byte(strings.ReplaceAll(string(source), "6379", port)), 0o600); err != nil {
				t.Fatal(err)
			}
			if out := program(t, path); out != "loads: 1" || f.waited() == before {
				t.Errorf("%d readers waited, and it printed: %s", f.waited()-before, out)
			}
		})
	}
}

// TestCrowdsOfStockClients checks that 200 readers of a cold key cause one load or two, and 50 readers
// of an expiring key about one for each expiry.
// With RINGCACHE_LONG it also prints the figures of docs/performance/sdk.md, beside the redis-server in PATH.
func TestCrowdsOfStockClients(t *testing.T) {
	f, memcached := startCluster(t, 3), freeAddr(t)
	proxy := startProxy(t, freeAddr(t), f, "--timeout", "1m", "--memcached-addr", memcached).Addr
	f.protect("patient:* collapse=30s")
	f.protect("collapse:* collapse=1s")
	f.protect("early:* collapse=1s early=on")
	type target struct {
		name string
		crowd
	}
	targets := []target{{"cluster", crowd{Addr: f.addrs()[0], Cluster: true}}, {"proxy", crowd{Addr: proxy}}}
	long := scaled(false, true)
	if long {
		targets = append(targets, target{"redis", crowd{Addr: redistest.StartRedis(t).Addr}})
	}
	loads := &published.Table{Name: "rules", Title: "Database queries", Head: []string{"client, server"}}
	t.Cleanup(func() {
		if err := published.SaveRun(loads); err != nil {
			t.Error(err)
		}
	})
	keys := 0
	for _, client := range []struct {
		name, script string
		targets      []target
	}{
		{"redis-py", "crowd.py", targets}, {"ioredis", "crowd.js", targets}, {"phpredis", "crowd.php", targets},
		{"pymemcache", "crowd.py", []target{{"proxy", crowd{Addr: memcached, Memcached: true}}}},
	} {
		for _, to := range client.targets {
			t.Run(client.name+"/"+to.name, func(t *testing.T) {
				run := func(column, rule, loader string, readers, millis int) (r crowdResult) {
					keys++
					c, before := to.crowd, f.waited()
					c.Key, c.Loader, c.Readers, c.Millis, c.TTL = fmt.Sprint(rule, ":", keys), loader, readers, millis, 600
					if millis > 0 {
						c.TTL = 1
					}
					order, _ := json.Marshal(c)
					out := program(t, "testdata/"+client.script, string(order))
					if err := json.Unmarshal([]byte(out), &r); err != nil {
						t.Fatalf("%v: %s", err, out)
					}
					t.Logf("%-8s %-7s %3d readers %4d ms: %4d loads, %3d waited, longest read %4.0f ms, p99 of unrelated reads %4.0f ms",
						rule, loader, readers, millis, r.Loads, f.waited()-before, r.Longest, r.Unrelated)
					loads.Set(client.name+", "+to.name, column, "%d", r.Loads)
					return r
				}
				if to.name == "redis" {
					run("cold", "none", "", 200, 0)
					run("expiring", "none", "", 50, 6500)
					return
				}
				if r := run("cold", "patient", "", 200, 0); r.Loads < 1 || r.Loads > 2 {
					t.Errorf("%d loads", r.Loads)
				}

				// The key lives for a second after each store, so it expires at most once in each. The short
				// run has a rule that no busy machine outlasts.
				seconds := scaled(2, 6)
				expiring := run("expiring", scaled("patient", "collapse"), "", 50, seconds*1000+500)
				if expiring.Loads > seconds+2 {
					t.Errorf("%d loads for at most %d expiries", expiring.Loads, seconds)
				}

				if !long {
					return
				}
				run("early", "early", "", 50, 6500)
				for _, loader := range []string{"dies", "nested", "missing"} {
					run(loader, "collapse", loader, 50, 0)
				}
			})
		}
	}
}
