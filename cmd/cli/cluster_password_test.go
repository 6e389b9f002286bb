package cli

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

func TestMemberWithAnotherPasswordOrNoneIsCritical(t *testing.T) {
	for password, rule := range map[string]string{"another-password": "password_refused", "": "no_password"} {
		t.Run(rule, func(t *testing.T) {
			base := freePorts(t, 3)
			usual := devAddr(base)
			odd := devAddr(base + 1)
			proxy := devAddr(base + 2)

			const secret = "RINGCACHE_CLUSTER_SECRET=sixteen-bytes-or-more"
			login := []string{secret, "RINGCACHE_PASSWORD=the-usual-password"}
			run := func(line string) (stdout, stderr string) {
				return runTo(t, exitOK, command(t, login, strings.Fields(line)...))
			}

			start(t, command(t, login, "serve", "--addr", usual, "--max-memory", "16mb", "--proxy-addr", proxy))
			start(t, command(t, []string{secret, "RINGCACHE_PASSWORD=another-password"}, "serve", "--addr", odd, "--max-memory", "16mb", "--seeds", usual))
			if password == "" { // it could not have joined without one
				runTo(t, exitOK, command(t, nil, "redis-cli", "-u", "redis://default:another-password@"+odd, "config", "set", "requirepass", ""))
			}

			_, stderr := run("cluster wait --healthy --nodes 2 --addr " + usual)
			contains(t, stderr, "warning:", "password")

			var finding controlapi.Finding
			until(t, "the finding "+rule, func() bool {
				_ = command(t, login, "redis-cli", "-u", "redis://default:the-usual-password@"+proxy, "dbsize").Run() // it asks every node, and fails

				stdout, _ := run("cluster status -o json --addr " + usual)
				var status controlapi.Status
				if err := json.Unmarshal([]byte(stdout), &status); err != nil {
					t.Fatal(err)
				}

				finding = status.Finding
				return finding.Rule == rule
			})
			if (finding.Level != "critical") || !strings.HasPrefix(finding.Title, odd) {
				t.Errorf("want a critical finding about %s, got %+v", odd, finding)
			}
		})
	}
}

func TestNodeWithoutThePasswordIsToldWhatToDo(t *testing.T) {
	base := freePorts(t, 2)
	const secret = "RINGCACHE_CLUSTER_SECRET=sixteen-bytes-or-more"

	start(t, command(t, []string{secret, "RINGCACHE_PASSWORD=the-password"}, "serve", "--addr", devAddr(base), "--max-memory", "16mb"))

	_, stderr := runTo(t, exitStart, command(t, []string{secret}, "serve", "--addr", devAddr(base+1), "--max-memory", "16mb", "--seeds", devAddr(base)))
	contains(t, stderr, devAddr(base)+" has a password, and this node has none", "RINGCACHE_PASSWORD")
}
