package cli

import (
	"strings"
	"syscall"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

// The first node stops before the second, which never comes back.
func TestClusterTrustServesWhatWaitsForALostNode(t *testing.T) {
	base, dirs := freePorts(t, 2), []string{t.TempDir(), t.TempDir()}
	addr := devAddr(base)
	serve := func(i int) *process {
		return start(t, command(t, nil, "serve", "--addr", devAddr(base+i), "--seeds", addr, "--max-memory", "16mb", "--data-dir", dirs[i]))
	}
	first, second := serve(0), serve(1)
	clusterCmd(t, addr, "wait", "--healthy", "--nodes", "2")
	clusterCmd(t, addr, "pin", "0-16383", addr)
	until(t, "the first node has the keys", func() bool { // before that it may forward them
		return call(t, addr, "MSET {k}kept v {k}deleted v") == "+OK" && call(t, addr, "DBSIZE") == ":2"
	})
	ask(t, addr, "SHUTDOWN SAVE")
	<-first.rest
	_ = second.cmd.Process.Signal(syscall.SIGKILL)
	<-second.rest

	serve(0)
	withheld := func() int { return clusterJSON[controlapi.Status](t, addr, "status").Fading.WithheldSlots }
	until(t, "status counts the slot", func() bool { return withheld() == 1 })
	contains(t, clusterCmd(t, addr, "status"), "withheld  1 slots", "ringcache cluster trust")
	contains(t, clusterCmd(t, addr, "status"), "about 2 saved keys (100.0% of all)", "waiting helps if "+devAddr(base+1)+" returns")
	until(t, "a finding says so", func() bool {
		return strings.Contains(clusterCmd(t, addr, "status"), "100% of the keys are withheld until "+devAddr(base+1))
	})

	serve(1) // it has crashed, so it has no file
	until(t, "status gives up", func() bool {
		return strings.Contains(clusterCmd(t, addr, "status"), "warning: 100% of the keys are withheld, and waiting cannot help")
	})
	_, warning := runTo(t, exitOK, command(t, nil, "cluster", "wait", "--healthy", "--addr", addr))
	contains(t, warning, "warning: withheld: 1 slots", devAddr(base+1)+" is back without its warm file")
	_, reason := runTo(t, exitFailed, command(t, nil, "cluster", "wait", "--verified", "--timeout", "2s", "--addr", addr))
	contains(t, reason, "waiting cannot help")

	why, _ := runTo(t, exitOK, command(t, nil, "why", "{k}kept", "--addr", addr))
	contains(t, why, "withheld (certain)")
	if got := call(t, addr, "EXISTS {k}kept") + call(t, addr, "DEL {k}deleted") + call(t, addr, "RANDOMKEY"); got != ":0:0$-1" {
		t.Errorf("withheld keys answer %s", got)
	}

	contains(t, clusterCmd(t, addr, "trust"), "1 slots serve their saved entries again")
	if got := call(t, addr, "EXISTS {k}kept") + call(t, addr, "EXISTS {k}deleted"); got != ":1:0" {
		t.Errorf("the kept and the deleted key answer %s", got)
	}
	until(t, "status counts no slot", func() bool { return withheld() == 0 })
	clusterCmd(t, addr, "wait", "--verified")
	if again := clusterCmd(t, addr, "trust"); !strings.HasPrefix(again, "0 slots") {
		t.Errorf("a second time: %s", again)
	}
}
