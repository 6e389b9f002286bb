package peer

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/transport/acl"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// checkPassword keeps a node without a password out of a cluster that has one. Members prove only the cluster secret to
// each other, so such a node would get its share of the keys, and show them to whoever reaches it. The same
// holds for a node whose user "default" may do everything, among nodes that restrict it.
//
// A cluster gets its first password node by node. So a starting node may join nodes that are less strict, and those
// that are members already go on contacting each other. All other pairs that differ are refused. That includes a
// running member whose seed, or lost member, has started alone without the password.
//
// Without a cluster secret there is nothing to check: the password is then what the nodes prove.
func (l *Conns) checkPassword(ctx context.Context, seed *respclient.Conn) error {
	if (l.o.Guard == nil) || !l.o.Secrets.Configured() || l.isSelf(seed) {
		return nil
	}

	own := l.o.Guard()
	joining := l.o.Self().State == topology.Joining
	if joining && ((own == acl.NeedsLogin) || l.o.Resumes) {
		return nil
	}

	sameProcess := func(m membership.Peer) bool { return checkIncarnation(seed, m.Member) == nil }
	if !joining && slices.ContainsFunc(l.o.Members(), sameProcess) {
		return nil
	}

	theirs, tells, err := askGuard(ctx, seed)
	if (err != nil) || !tells {
		return err
	}

	sameID := func(m membership.Peer) bool { return m.ID == seed.PeerID() }

	switch {
	case theirs == own:
		return nil
	case joining && (own > theirs):
		return nil
	case !joining && (theirs > own) && slices.ContainsFunc(l.o.Members(), sameID): // a member is back with its first password
		return nil
	case theirs > own:
		return fmt.Errorf("%w: the node at %s %s; give it the same password, users or aclfile, for example by RINGCACHE_PASSWORD",
			errs.ErrAuth, seed.Addr(), difference(theirs, "this node"))
	}

	return fmt.Errorf("%w: this node %s; restart that one with the same password, users or aclfile",
		errs.ErrAuth, difference(own, "the node at "+seed.Addr()))
}

// difference says what the stricter of two nodes has, and the other lacks.
func difference(stricter acl.Guard, other string) string {
	if stricter == acl.Restricted {
		return "restricts the user default, and " + other + " does not"
	}

	return "has a password, and " + other + " has none"
}

// askGuard judges a seed's user "default" as this node's own is judged. ACL GETUSER would leave out the rule about
// databases. A seed does not tell if its redis.conf has disabled ACL.
func askGuard(ctx context.Context, seed *respclient.Conn) (guard acl.Guard, tells bool, err error) {
	lines, err := seed.Do(ctx, resp.AppendCommandStrings(nil, "ACL", "LIST"))
	if err != nil {
		return 0, false, err
	}

	i := slices.IndexFunc(lines.Elems, func(line resp.Value) bool { return strings.HasPrefix(line.Text(), "user "+acl.DefaultName+" ") })
	if i < 0 {
		return 0, false, nil
	}

	users := acl.New()
	if _, err := users.Load("the users of "+seed.Addr(), lines.Elems[i].Text()); err != nil {
		return 0, false, err
	}

	return users.Guard(), true, nil
}
