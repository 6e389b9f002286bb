package node

import (
	"context"

	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/cluster/peer"
)

// This file connects the node with peer.Secrets.

func (n *Node) newSecrets() *peer.Secrets {
	return peer.NewSecrets(peer.SecretOptions{Cluster: n.o.ClusterName, Secret: n.o.ClusterSecret,
		Accepted: n.o.AcceptedSecrets, Standalone: n.o.Standalone})
}

// knownMembers is empty while membership does not run.
func (n *Node) knownMembers() []membership.Peer {
	if mem := n.membership(); mem != nil {
		return mem.Snapshot().Members
	}
	return nil
}

// askSeeds is one round over the seeds. After it the node knows which secret the cluster uses.
func (n *Node) askSeeds(ctx context.Context) (int, error) {
	defer n.secrets.Decided()
	return n.membership().Join(ctx)
}
