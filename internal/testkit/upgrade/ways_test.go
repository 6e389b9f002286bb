//go:build integration

package upgrade

import (
	"fmt"
	"strings"
	"testing"
)

func (r *replicated) startAll(binary string) {
	for i := range r.nodes {
		r.start(i, binary)
	}
	r.complete()
}

// complete waits until all three nodes serve their files, and have their replicas.
func (r *replicated) complete() {
	cluster(r.t, current, r.addrs[0], "wait", "--replicated", "--verified", "--nodes", "3", "--timeout", limit.String())
}

// use stores strings, hashes and sessions.
func (r *replicated) use() *application {
	r.change(0)
	r.storeLogins()

	app := logIn(r.t, r.addrs[0])
	app.visit(r.addrs[0], "at first")

	return app
}

func stopTogether(r *replicated, _ *application) {
	cluster(r.t, current, r.addrs[0], "stop", "--keep") // the package has replaced the command already

	for i := range r.nodes {
		r.exited(i)
	}
}

func stopOneByOne(r *replicated, app *application) {
	for i, addr := range r.addrs {
		r.healthy(i, len(r.nodes)-i)
		r.change(i)
		app.visit(addr, fmt.Sprintf("before node %d stops", i))
		r.terminate(i)
	}
}

func TestUpgradeByAStopOfAllKeepsEveryKeyAndRevivesNone(t *testing.T) {
	t.Parallel() // most of it is waiting

	old := oldBinary(t)
	for name, c := range map[string]struct {
		stop     func(*replicated, *application)
		defaults bool
	}{
		"together":                      {stopTogether, false},
		"one by one":                    {stopOneByOne, false},
		"one by one, with the defaults": {stopOneByOne, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			r := newCluster(t)
			r.defaults = c.defaults
			r.startAll(old)
			app := r.use()

			c.stop(r, app)
			r.startAll(current)

			r.keptAll(0)
			app.visit(r.addrs[0], "after the upgrade")
		})
	}
}

// The steps are those of docs/operate/moving-in.md.
func TestUpgradeByImportKeepsEveryKeyAndRevivesNone(t *testing.T) {
	t.Parallel() // most of it is waiting

	from := newCluster(t)
	from.startAll(oldBinary(t))
	app := from.use()

	to := newCluster(t)
	to.want = from.want
	to.startAll(current)

	proxy := freeAddr(t)
	startProxy(t, current, proxy, "proxy", "--addr", proxy, "--password", password, "--timeout", "1m", "--step", "0",
		"--upstream", to.addrs[0], "--upstream-password", password, "--old", from.addrs[0], "--old-password", password)

	atProxy := " --proxy " + proxy
	between := " --addr " + to.addrs[0] + " --from " + from.addrs[0]
	env := []string{"RINGCACHE_PASSWORD=" + password, "RINGCACHE_OLD_PASSWORD=" + password}
	for _, act := range []string{
		"step 1" + atProxy,
		"step 2" + atProxy,
		"step 3" + atProxy,
		"window --addr " + to.addrs[0],
		"copy" + between + atProxy,
		"verify" + between,
		"step 4" + atProxy,
		"step 5" + atProxy,
		"window --close --addr " + to.addrs[0],
	} {
		app.visit(proxy, "before import "+act)
		run(t, env, current, strings.Fields("import "+act)...)
	}

	for _, node := range from.nodes {
		node.Kill()
	}
	to.keptAll(0)
	app.visit(to.addrs[0], "without the old cluster")
}
