package node

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/transport/respclient"
	"github.com/ringcache/ringcache/internal/transport/server"
)

// checkReshard refuses a warm file of the other kind of cluster, unless it has the whole cache and nothing in it is in doubt.
// What other members have changed, and what has yet to fade, is known only by slots, and those would be other ones.
func checkReshard(file string, wanted ring.Sharding, encodedNote []byte) error {
	var note warmNote
	if json.Unmarshal(encodedNote, &note) != nil {
		return nil // its entries will be dropped, as those of any node that cannot be named
	}

	mismatch := "this node has placement unsharded, but " + file + " is from a sharded cluster"
	if wanted == ring.Sharded {
		mismatch = file + " is from a cluster with placement unsharded, but this node has another placement"
	}

	if len(note.Addrs)+len(note.Members) > 0 {
		return fmt.Errorf("%s, which had other members; to keep the keys, start with the earlier placement and drain the others first; "+
			"or remove the file to start empty", mismatch)
	}

	report, err := note.decodeReport()
	inDoubt := func(c reconcile.Copy) bool { return (c.Entries > 0) && (reconcile.FadeOf(c.History, 0).Due != 0) }
	if (err == nil) && report.Any(inDoubt) {
		return fmt.Errorf("%s, and some of its keys may be out of date; start with the earlier placement and wait until `cluster status` "+
			"shows none that fade or are withheld; or remove the file to start empty", mismatch)
	}

	return nil
}

// checkWelcome asks the seeds whether they would let the node in. A conversion cannot wait for the join, and cannot be taken
// back, since a file in memory is given up as it is read. So a wrong placement has to show before it.
func checkWelcome(o *Options, id topology.NodeID) error {
	if (o.Discovery == nil) || o.Standalone || (o.Port == 0) {
		return nil
	}

	ctx, cancel := context.WithTimeout(context.Background(), o.JoinTimeout)
	defer cancel()

	self := topology.Member{ID: id, Boot: 1, Sequence: 1, State: topology.Joining, Host: o.Host, Port: o.Port}
	conns, err := openTrialConns(ctx, o, self)
	if err != nil {
		return err
	}
	defer conns.Close()

	if err := membership.Refusal(ctx, self, o.Discovery, conns); err != nil {
		return fmt.Errorf("cannot join cluster %q, so %s is not converted to the new placement: %w", o.ClusterName, o.Engine.File, err)
	}

	return nil
}

// openTrialConns is openConns for a node that has neither an engine nor a server yet. They can only contact seeds.
func openTrialConns(ctx context.Context, o *Options, self topology.Member) (*peer.Conns, error) {
	alone, err := topology.NewView(topology.Params{}.WithDefaults(), nil, []topology.Member{self}, nil)
	if err != nil {
		return nil, err
	}

	users, err := server.Rehearse(server.Options{Password: o.Password, Users: o.Users, ACLFile: o.ACLFile})
	if err != nil {
		return nil, err
	}
	secrets := o.newSecrets()
	secrets.Begin(users.Credentials())

	auth := &respclient.PeerAuth{Cluster: o.ClusterName, Ring: secrets.Ring, Self: self.ID}

	return peer.Open(ctx, peer.Options{
		Conn:    respclient.Options{Dialer: o.Dialer, Peer: auth, Proto: 2},
		Params:  o.params(),
		Self:    func() topology.Member { return self },
		View:    func() *topology.View { return alone },
		Speeds:  timing.NewPeers(),
		Secrets: secrets,
		Guard:   users.Guard,
		Logger:  o.Logger,
	})
}
