package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

func TestClusterStopAndStart(t *testing.T) {
	base, dir := freePorts(t, 3), t.TempDir()
	addrs := []string{devAddr(base), devAddr(base + 1), devAddr(base + 2)}
	var nodes []*process
	up := func(order ...int) (keys int64) {
		nodes = nil
		for _, i := range order {
			nodes = append(nodes, serveIn(t, dir, "--addr", addrs[i], "--seeds", strings.Join(addrs, ",")))
		}
		return clusterJSON[controlapi.Status](t, addrs[0], "wait", "--healthy", "--nodes", "3").Keys
	}
	down := func(logged string, args ...string) {
		contains(t, clusterCmd(t, addrs[1], args...), "3 members have stopped")
		for _, p := range nodes {
			<-p.rest
			if err := p.cmd.Wait(); err != nil {
				t.Fatal(err, p.stderr.String())
			}
			contains(t, p.stderr.String(), logged)
		}
	}
	up(0, 1, 2)
	const keys = 200
	for i := range keys {
		for _, addr := range addrs { // two of them redirect
			call(t, addr, fmt.Sprintf("SET key%d v", i))
		}
	}
	for _, stop := range [][]string{{"stop"}, {"stop", "--keep"}} {
		down("kept the entries", stop...)
		if got := up(2, 0, 1); got != keys {
			t.Errorf("want all %d keys back after %q, got %d", keys, stop, got)
		}
	}

	down("no entries are kept", "stop", "--discard")
	if got := up(0, 1, 2); got != 0 {
		t.Errorf("want no keys after --discard, got %d", got)
	}
}
