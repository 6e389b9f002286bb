package cli

import (
	"fmt"
	"path/filepath"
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
			nodes = append(nodes, start(t, command(t, nil, "serve", "--addr", addrs[i], "--seeds", strings.Join(addrs, ","),
				"--max-memory", "16mb", "--data-dir", filepath.Join(dir, fmt.Sprint(i)))))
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
	down("kept the entries", "stop", "--keep")
	if got := up(2, 0, 1); got != keys {
		t.Errorf("%d of %d keys are back", got, keys)
	}
	down("no entries are kept", "stop")
}
