package peer

import (
	"context"
	"fmt"
	"slices"

	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// checkPassword keeps a node without a password out of a cluster that has one. Members prove only the cluster secret to
// each other, so such a node would get its share of the keys, and show them to whoever reaches it.
//
// A cluster gets its first password node by node. So a starting node that has one may join nodes that have none, and
// those that are members already go on contacting each other. All other pairs that differ are refused. That includes a
// running member whose seed has started alone without the password.
//
// Without a cluster secret there is nothing to check: the password is then what the nodes prove.
func (l *Conns) checkPassword(ctx context.Context, seed *respclient.Conn) error {
	if (l.o.Open == nil) || !l.o.Secrets.Configured() || l.isSelf(seed) {
		return nil
	}

	open := l.o.Open()
	if l.o.Self().State == topology.Joining {
		if !open || l.o.Resumes {
			return nil
		}
	} else if slices.ContainsFunc(l.o.Members(), func(m membership.Peer) bool { return m.ID == seed.PeerID() }) {
		return nil
	}

	user, err := seed.Do(ctx, resp.AppendCommandStrings(nil, "ACL", "GETUSER", "default"))
	if err != nil {
		return err
	}

	flags, tells := user.Find("flags") // not if its redis.conf has disabled ACL
	has := func(flag string) bool {
		return slices.ContainsFunc(flags.Elems, func(v resp.Value) bool { return v.Text() == flag })
	}

	switch seedOpen := has("on") && has("nopass"); {
	case !tells || (seedOpen == open):
		return nil
	case open:
		return fmt.Errorf("%w: the node at %s has a password, and this node has none; give it the same password, users or aclfile, "+
			"for example by RINGCACHE_PASSWORD", errs.ErrAuth, seed.Addr())
	}

	return fmt.Errorf("%w: this node has a password, and the node at %s has none; restart that one with the same password, users or aclfile",
		errs.ErrAuth, seed.Addr())
}
