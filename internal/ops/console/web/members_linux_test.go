package web

import (
	"bytes"
	"encoding/gob"
	"flag"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/lib/textfile"
	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/node/control"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/ops/adminhttp"
	"github.com/ringcache/ringcache/internal/ops/console"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/testkit/clustertest"
	"github.com/ringcache/ringcache/internal/transport/server"
)

const members = 100

var hosting = flag.String("host", "", "for TestCost's own use: how many members to run, and an address for the first one's console")

// roster stands in for gossip: a node is alone, and then learns of all members at once.
// Joining one by one would take a small machine many minutes.
type roster struct {
	node.Members
	all      *atomic.Pointer[membership.Snapshot]
	onChange func(membership.Snapshot)
}

func (r *roster) Snapshot() membership.Snapshot {
	if all := r.all.Load(); all != nil {
		return *all
	}
	return r.Members.Snapshot()
}

// TestHostMembers is a process of TestCost. Its nodes are real and talk over TCP. They find
// those of other processes by files in the working directory.
func TestHostMembers(t *testing.T) {
	var count int
	var adminAddr string
	if _, err := fmt.Sscan(*hosting, &count, &adminAddr); err != nil {
		t.Skip("started by TestCost")
	}
	ops, err := adminhttp.Start(adminhttp.Options{Addr: adminAddr})
	check(t, err)
	var all atomic.Pointer[membership.Snapshot]
	rosters := make([]roster, count)
	for i := range rosters {
		rosters[i].all = &all
		parts := startMember(t, &rosters[i], count == 1)
		parts.Control.SetListener(control.Listener{Addr: adminAddr})
		if i == 0 {
			ops.AttachCluster(adminhttp.Cluster{Console: console.New(parts.Local, console.Options{Cluster: "shop", Addr: parts.Control.Admin().Addr, ClusterReport: parts.Node.Collector().ClusterReport})})
		}
		for rosters[i].Snapshot().Members[0].State != topology.Active {
			check(t, proc.Pause(t.Context(), time.Millisecond))
		}
		var self bytes.Buffer
		check(t, gob.NewEncoder(&self).Encode(rosters[i].Snapshot().Members[0].Member))
		check(t, textfile.Replace(parts.Node.ID().String()+".gob", self.Bytes()))
	}
	var files []string
	for ; len(files) < members; files, _ = filepath.Glob("*.gob") {
		check(t, proc.Pause(t.Context(), 100*time.Millisecond))
	}
	snapshot := rosters[0].Snapshot()
	snapshot.Members = make([]membership.Peer, members)
	for i, file := range files {
		check(t, gob.NewDecoder(strings.NewReader(readFile(t, file))).Decode(&snapshot.Members[i].Member))
	}
	snapshot.Version += 1000 // above that of any node
	all.Store(&snapshot)
	for _, r := range rosters {
		r.onChange(snapshot)
	}
	check(t, proc.Pause(t.Context(), 10*time.Minute))
}

// startMember gives slots to one member only, which spares a merge of a hundred clusters.
func startMember(t *testing.T, r *roster, owner bool) (parts node.Parts) {
	weight := -1.0
	if owner {
		weight = 1
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	log := slog.New(slog.DiscardHandler)
	n, err := node.Open(node.Options{Values: setting.Values{ClusterName: "shop", Weight: weight, MaxMemory: 64 << 20, Logger: log},
		Host: "127.0.0.1", Port: uint16(ln.Addr().(*net.TCPAddr).Port),
		StartMembership: func(o membership.Options) (_ node.Members, err error) {
			r.onChange = o.OnChange
			o.OnChange = func(s membership.Snapshot) {
				if r.all.Load() == nil {
					r.onChange(s)
				}
			}
			r.Members, err = clustertest.NewRumours().Start(o)
			return r, err
		}})
	check(t, err)
	srv, err := server.New(server.Options{Listener: ln, Handler: n, Logger: log, Loops: 1, IO: server.IOEpoll})
	check(t, err)
	n.Attach(srv)
	parts = n.PartsWith(srv)
	check(t, srv.Start())
	check(t, n.Start(t.Context()))
	return parts
}
