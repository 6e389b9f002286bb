package upgrade

import "testing"

// This is the control of the trials with two releases: real processes of today's binary alone, with
// the README's settings. It needs no history, so make test runs it.
func TestClusterKeepsItsKeysThroughAJoinARestartAndACrash(t *testing.T) {
	t.Parallel() // most of it is waiting

	r := newCluster(t)
	r.start(0, current)
	r.start(1, current)
	r.healthy(0, 2)
	r.change(0)
	r.storeLogins()

	t.Log("join")
	r.start(2, current)
	r.healthy(0, 3)
	r.keptAll(2)

	t.Log("restart")
	r.replace(0, r.terminate)

	t.Log("crash")
	r.replace(1, r.crash)
}
