package node

import (
	"context"

	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/cluster/peer"
)

// This file connects the node with peer.Secrets.

func (o *Options) newSecrets() *peer.Secrets {
	return peer.NewSecrets(peer.SecretOptions{Cluster: o.ClusterName, Secret: o.ClusterSecret,
		Accepted: o.AcceptedSecrets, Standalone: o.Standalone})
}

// knownMembers is empty while membership does not run.
func (n *Node) knownMembers() []membership.Peer {
	if mem := n.membership(); mem != nil {
		return mem.Snapshot().Members
	}
	return nil
}

// SeedWatch hears why a starting node has reached no seed, after each attempt. rejected says that one has
// answered with an error, which waiting seldom mends.
type SeedWatch func(why error, rejected bool)

// askSeeds is one round over the seeds. After it the node knows which secret the cluster uses.
func (n *Node) askSeeds(ctx context.Context) (int, error) {
	defer n.secrets.Decided()

	reached, err := n.membership().Join(ctx)
	n.watch.TriedSeeds(err != nil)
	if n.o.SeedWatch != nil && err != nil {
		n.o.SeedWatch(err, membership.Rejected(err))
	}

	return reached, err
}
