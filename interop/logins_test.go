package interop

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
)

const siteUsers = 900

// tryLogins is the part of TestFrameworks that needs clusters of its own.
func tryLogins(t *testing.T) {
	for name, site := range map[string]struct {
		driver string
		flags  []string
	}{
		"Django":  {driver: debianPython + "logins_django.py"},
		"Laravel": {"php logins_laravel.php", []string{"--key-classes", `sessions high db2:""*`}},
	} {
		t.Run(name, func(t *testing.T) {
			if kept := loginsAfterCrash(t, site.driver, site.flags...); kept != siteUsers {
				t.Errorf("%d of %d logins are left", kept, siteUsers)
			}
		})
		t.Run(name+" unsharded", func(t *testing.T) {
			if kept := loginsAfterCrash(t, site.driver, slices.Concat(site.flags, unshardedFlags)...); kept != siteUsers {
				t.Errorf("%d of %d logins are left", kept, siteUsers)
			}
		})
		t.Run(name+" control", func(t *testing.T) {
			if loginsAfterCrash(t, site.driver, "--key-classes=sessions off", "--policy", "lru") == siteUsers {
				t.Error("the trial is too easy: LRU keeps every login without a class")
			}
		})
	}
}

// loginsAfterCrash returns how many idle users are still logged in when the memory has turned over,
// a node has been killed, and the memory has turned over again.
func loginsAfterCrash(t *testing.T, driver string, flags ...string) int {
	f := startCluster(t, 3, append([]string{"--max-memory", "16mb"}, flags...)...)
	proxy := startProxy(t, freeAddr(t), f, "--timeout", "1m").Addr

	turnOver(t, proxy, "before")
	cookies := runSite(t, fmt.Sprintf("LOG_IN=%d %s", siteUsers, driver), proxy, "")
	turnOver(t, proxy, "idle")

	f.kill(f.ownerOfSlot(0))
	f.settled()
	turnOver(t, proxy, "after")

	kept := len(strings.Fields(runSite(t, driver, proxy, cookies)))
	t.Logf("%d of %d logins are kept", kept, siteUsers)

	return kept
}

func runSite(t *testing.T, command, addr, input string) string {
	host, port, _ := net.SplitHostPort(addr)
	cmd := exec.CommandContext(t.Context(), "env", append(strings.Fields(command), host, port)...)
	cmd.Dir = "testdata/frameworks"
	cmd.Stdin = strings.NewReader(input)
	cmd.Stderr = os.Stderr

	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", command, err, out)
	}

	return string(out)
}

// turnOver caches twice the cluster's memory in pages of 100 bytes to 12 KB, and reads each.
func turnOver(t *testing.T, addr, name string) {
	c := redis.NewClient(&redis.Options{Addr: addr, DB: 1, ReadTimeout: waitLimit})
	defer c.Close()

	for batch := range 320 {
		p := c.Pipeline()
		for i := range 100 {
			key := fmt.Sprintf("page:%s:%d:%d", name, batch, i)
			p.Set(t.Context(), key, strings.Repeat("v", 100<<(i%8)), time.Hour)
			p.StrLen(t.Context(), key)
		}

		if _, err := p.Exec(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}
