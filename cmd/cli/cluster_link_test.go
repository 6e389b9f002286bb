package cli

import (
	"slices"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

func TestClusterLink(t *testing.T) {
	base := freePorts(t, 2)
	east, west := devAddr(base), devAddr(base+1)
	for _, addr := range []string{east, west} {
		start(t, command(t, nil, "serve", "--addr", addr, "--max-memory", "16mb", "--link-secret", "between-east-and-west"))
	}
	_, stderr := runTo(t, exitUsage, command(t, nil, "cluster", "link", "add", "west", west, "--addr", east))
	contains(t, stderr, "--skip none")
	contains(t, clusterCmd(t, east, "link", "add", "west", west, "--skip", "lock:,limit:", "--skip", "seq:"), "link west is added")
	contains(t, clusterCmd(t, east, "link", "pause", "west"), "is paused")
	contains(t, shape(clusterCmd(t, east, "link", "status")), "link west (ADDR)", ", paused", "owed 0 keys", "here ADDR")
	clusterCmd(t, east, "link", "resume", "west")
	if l := clusterJSON[[]controlapi.Link](t, east, "link", "status", "west"); len(l) != 1 || l[0].Paused || len(l[0].Skip) != 3 || !slices.Equal(l[0].Addrs, []string{west}) {
		t.Errorf("%+v", l)
	}
	names, _ := runTo(t, exitOK, command(t, nil, "__complete", "cluster", "link", "remove", "--addr", east, ""))
	contains(t, names, "west\n")
	clusterCmd(t, east, "link", "remove", "west")
	contains(t, clusterCmd(t, east, "link", "status"), "no links")
	runTo(t, exitFailed, command(t, nil, "cluster", "link", "pause", "west", "--addr", east))
}
