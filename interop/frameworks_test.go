package interop

import (
	"context"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// Where a framework is tried.
const (
	atSingle    = "single"
	atProxy     = "proxy"
	atCluster   = "cluster"   // with its cluster client
	atMemcached = "memcached" // the proxy's second port
)

var (
	atOneAddress = []string{atSingle, atProxy}
	atAnyAddress = []string{atSingle, atProxy, atCluster}
)

// framework is a driver in testdata/frameworks. It takes a host and a port, and exits with 0 if the
// framework has worked.
type framework struct {
	name    string
	command string // before the host; it may begin with variables
	after   string // behind the port
	at      []string
	quick   bool // it installs within seconds, so that every run of the tests has it
}

const debianPython = "/usr/bin/python3 -B " // which sees the packages of Debian

// Those that are not tried at the cluster have no client for it, or fail on Redis Cluster too.
var frameworks = []framework{
	// These two come first, while the nodes still follow every key that misses.
	{name: "Django advice", command: debianPython + "django_advice.py", at: atOneAddress},
	{name: "Laravel advice", command: "php laravel_advice.php", at: atOneAddress},
	{name: "Symfony cache", command: "php symfony_cache.php", at: atAnyAddress, quick: true},
	{name: "Symfony Redis tags", command: "php symfony_redis_tags.php", at: atAnyAddress, quick: true},
	{name: "Symfony Lock", command: "php symfony_lock.php", at: atAnyAddress, quick: true},
	{name: "django-redis", command: debianPython + "django_redis_site.py", at: atOneAddress, quick: true},
	{name: "django-cacheops", command: "TAG=1 " + debianPython + "django_cacheops.py", at: atOneAddress},
	{name: "Flask-Caching", command: debianPython + "flask_cache.py", at: atOneAddress},
	{name: "limits", command: debianPython + "limits_windows.py", at: atAnyAddress},
	{name: "limits moving window", command: "MOVING=1 " + debianPython + "limits_windows.py", at: atAnyAddress},
	{name: "Laravel cache", command: "TAG=1 php laravel_cache.php", at: atAnyAddress},
	{name: "Laravel tags", command: "php laravel_tags.php", at: atAnyAddress},
	{name: "Laravel tags in one slot", command: "TAG=1 php laravel_tags.php", at: atAnyAddress},
	{name: "Laravel throttle", command: "php laravel_throttle.php", at: atAnyAddress},
	{name: "PHP sessions", command: "TEXT=1 php php_memcached_session.php", at: []string{atMemcached}},
	{name: "MediaWiki", command: "bash mediawiki.sh", at: atOneAddress},
	{name: "MediaWiki", command: "bash mediawiki.sh", after: "memcached", at: []string{atMemcached}},
	{name: "Rails", command: "ruby rails_site.rb", at: atOneAddress},
	{name: "Apollo and Keyv", command: "node apollo.mjs", at: atAnyAddress},
	{name: "BentoCache", command: "node bentocache.mjs", at: atOneAddress},
	{name: "Next.js", command: "node nextjs.mjs", at: atOneAddress},
	{name: "go-zero and gin", command: "go run -C go ./gozero", at: atAnyAddress},
	{name: "rueidis", command: "go run -C go ./rueidis", at: atAnyAddress},
	{name: "Gitea", command: "bash gitea.sh", at: atAnyAddress},
	{name: "Gitea", command: "ADAPTER=memcache bash gitea.sh", at: []string{atMemcached}},
	{name: "oauth2-proxy", command: "bash oauth2_proxy.sh", at: atAnyAddress},
	{name: "spymemcached", command: "java -cp /usr/share/java/spymemcached.jar Spy.java", at: []string{atMemcached}},
	{name: "Outage", command: debianPython + "outage.py", at: []string{atProxy}},
}

// TestFrameworks runs real frameworks with the settings of docs/reference/clients.md. `make
// frameworks` installs and runs all of them. In the unsharded cluster none gets a hash tag.
func TestFrameworks(t *testing.T) {
	t.Parallel()
	const policy = "volatile-lru" // Symfony's tags insist on one that spares keys without a TTL
	single := newCluster(t, "").add("--single", "--policy", policy).Addr
	sharded := startEntrances(t, "--policy", policy)
	unsharded := startEntrances(t, append([]string{"--policy", policy}, unshardedFlags...)...)
	if out, err := exec.Command(binary, "cluster", "max-value", "1mb", "--addr", sharded[atCluster]).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}

	for _, f := range frameworks {
		if !f.quick && os.Getenv("FRAMEWORKS") == "" {
			continue
		}

		untagged := f
		untagged.command = strings.TrimPrefix(f.command, "TAG=1 ")
		for _, place := range f.at {
			if place == atSingle {
				t.Run(f.name+"/"+place, func(t *testing.T) { f.try(t, place, single, single) })
				continue
			}

			t.Run(f.name+"/"+place, func(t *testing.T) { f.try(t, place, sharded[place], sharded[atCluster]) })
			t.Run(f.name+"/unsharded "+place, func(t *testing.T) { untagged.try(t, place, unsharded[place], unsharded[atCluster]) })
		}
	}
	if os.Getenv("FRAMEWORKS") != "" {
		t.Run("Logins", tryLogins)
	}
}

// startEntrances runs three nodes and a proxy, and returns an address for each place but atSingle.
func startEntrances(t *testing.T, flags ...string) map[string]string {
	nodes := startCluster(t, 3, flags...)
	memcached := freeAddr(t)
	proxy := startProxy(t, freeAddr(t), nodes, "--timeout", "1m", "--memcached-addr", memcached)

	return map[string]string{atProxy: proxy.Addr, atCluster: nodes.addrs()[0], atMemcached: memcached}
}

func (f framework) try(t *testing.T, place, addr, node string) {
	host, port, _ := net.SplitHostPort(addr)
	_, web, _ := net.SplitHostPort(freeAddr(t))
	args := slices.Concat([]string{"WEB=" + web, "RINGCACHE=" + binary, "NODE=" + node}, strings.Fields(f.command), []string{host, port}, strings.Fields(f.after))
	if place == atCluster {
		args = append(args, "cluster")
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*waitLimit) // a Go driver is compiled first
	defer cancel()
	cmd := exec.CommandContext(ctx, "env", args...)
	cmd.Dir = "testdata/frameworks"
	out, err := cmd.CombinedOutput()
	if err != nil && !strings.Contains(string(out), "FAIL ") && f.quick && !quickOnesInstalled() {
		t.Skip("Symfony or django-redis is not installed; see scripts/setup.sh")
	}
	if err != nil {
		t.Errorf("%s: %v\n%s", strings.Join(args, " "), err, out)
	} else {
		t.Logf("%s", out)
	}
}

func quickOnesInstalled() bool {
	const symfony = `require "Symfony/Component/Cache/autoload.php"; require "Symfony/Component/Lock/autoload.php"; new Redis;`
	return exec.Command("php", "-r", symfony).Run() == nil && exec.Command("/usr/bin/python3", "-c", "import django_redis").Run() == nil
}
