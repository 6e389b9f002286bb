package deploy

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

const (
	oldPassword = "the-old-password"
	newPassword = "the-new-password"
)

// passwordStep is a row of the table in docs/operate/security.md.
type passwordStep struct{ password, users string }

// changePassword takes the manual's three steps. An application uses each password for as long as that is valid.
func changePassword(start func(password string) (end func()), rollOut func(passwordStep)) {
	const both = "default on >" + oldPassword + " >" + newPassword + " ~* &* +@all"

	endOld := start(oldPassword)
	rollOut(passwordStep{oldPassword, both})

	endNew := start(newPassword)
	rollOut(passwordStep{newPassword, both})
	endOld()

	rollOut(passwordStep{newPassword, ""})
	endNew()
}

func TestRolloutsThatChangeThePasswordFailNoCall(t *testing.T) {
	needs(t, "umoci", "ip", "docker-compose")
	image := imageInPrivateNetwork(t)

	t.Run("hosts", func(t *testing.T) { rollOutHosts(t, image+"/ringcache") })
	t.Run("compose", func(t *testing.T) { rollOutCompose(t, image) })
}

// rollOutHosts runs the production files: three nodes, and a proxy beside the application.
func rollOutHosts(t *testing.T, binary string) {
	const seeds = "127.0.0.11:7001,127.0.0.12:7001,127.0.0.13:7001"

	var processes proc.Group
	t.Cleanup(processes.Close)
	dir := t.TempDir()

	start := func(step passwordStep, addr, line string, more ...string) *proc.Process {
		env := append(more, "RINGCACHE_PASSWORD="+step.password, "RINGCACHE_USERS="+step.users)
		p, err := processes.Start(t.Context(), proc.Spec{Binary: binary, Args: strings.Fields(line + " --addr " + addr), Addr: addr, Env: env})
		check(t, err)
		return p
	}
	startNode := func(step passwordStep, addr string) *proc.Process {
		host, _, _ := strings.Cut(addr, ":")
		line := fmt.Sprintf("serve --config production/ringcache.yaml --seeds %s --max-memory 256mb --data-dir %s/%s --admin %[3]s:8500", seeds, dir, host)
		return start(step, addr, line, "RINGCACHE_CLUSTER_SECRET=sixteen-bytes-or-more")
	}
	startProxy := func(step passwordStep) *proc.Process {
		p := start(step, "127.0.0.1:6379", "proxy --config production/proxy.yaml --upstream "+seeds, "RINGCACHE_UPSTREAM_PASSWORD="+step.password)
		eventually(t, "the proxy serves", func() bool { return strings.Contains(p.Log(), "proxy serving") })
		return p
	}
	wait := func(step passwordStep, addr string) {
		sh(t, "%s cluster wait --replicated --nodes 3 --timeout 5m --addr %s --password %s", binary, addr, step.password)
	}

	addrs := strings.Split(seeds, ",")
	before := passwordStep{password: oldPassword}
	nodes := map[string]*proc.Process{}
	for _, addr := range addrs {
		nodes[addr] = startNode(before, addr)
	}
	wait(before, addrs[0])
	proxy := startProxy(before)

	beside := func(password string) func() { return application(t, nil, "127.0.0.1", password) }
	changePassword(beside, func(step passwordStep) {
		for _, addr := range addrs {
			check(t, nodes[addr].Term(t.Context(), 5*time.Minute))
			nodes[addr] = startNode(step, addr)
			wait(step, addr)
		}

		next := startProxy(step)
		check(t, proxy.Term(t.Context(), time.Minute))
		proxy = next
	})

	if _, err := shell("%s redis-cli -e -a %s ping", binary, oldPassword); err == nil {
		t.Error("the old password must be refused at the end")
	}
}
