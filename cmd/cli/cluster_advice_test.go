package cli

import (
	"errors"
	"strings"
	"syscall"
	"testing"
)

func TestOperatorHadToGuessHowANodeStaysAway(t *testing.T) {
	base := freePorts(t, 3)
	addr := devAddr(base)
	var nodes []*process
	for i := range 3 {
		nodes = append(nodes, start(t, command(t, nil, "serve", "--addr", devAddr(base+i), "--seeds", addr, "--max-memory", "16mb")))
	}
	clusterCmd(t, addr, "wait", "--healthy", "--nodes", "3")

	_, advice := runTo(t, exitOK, command(t, nil, "cluster", "drain", devAddr(base+2), "--addr", addr))
	contains(t, advice, "systemctl disable ringcache")

	stopped := devAddr(base + 1)
	nodes[1].stop(t, syscall.SIGTERM)
	until(t, "the node has left", func() bool { return !strings.Contains(clusterCmd(t, addr, "nodes"), stopped) })
	_, advice = runTo(t, exitFailed, command(t, nil, "cluster", "drain", stopped, "--addr", addr))
	contains(t, advice, "cluster forget")

	contains(t, clusterCmd(t, addr, "forget", stopped), "no longer expected")
	if _, warning := runTo(t, exitOK, command(t, nil, "cluster", "wait", "--addr", addr)); strings.Contains(warning, stopped) {
		t.Errorf("it is still awaited: %s", warning)
	}
}

func TestRefusalAtTheDefaultAddressGaveNoHint(t *testing.T) {
	refused := errors.New(defaultNodeAddr + ": no connection: connection refused")
	cmd := newClusterStatus()
	contains(t, adviseAddress(refused, cmd, []string{defaultNodeAddr}).Error(), "--addr", "--config")

	if err := cmd.Flags().Set("addr", defaultNodeAddr); err != nil {
		t.Fatal(err)
	}
	if got := adviseAddress(refused, cmd, []string{defaultNodeAddr}); got.Error() != refused.Error() {
		t.Errorf("the address was given: %v", got)
	}
}
