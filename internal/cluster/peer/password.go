package peer

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/cluster/timing"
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
// running member whose seed, or lost member, has started alone without the password. A starting node joins all its
// seeds and so unites them. It therefore leaves out a less strict one that a stricter seed's cluster would refuse.
//
// Without a cluster secret there is nothing to check: the password is then what the nodes prove.
func (l *Conns) checkPassword(ctx context.Context, seed *respclient.Conn) error {
	if (l.o.Guard == nil) || !l.o.Secrets.Configured() || l.isSelf(seed) {
		return nil
	}

	own := l.o.Guard()
	joining := l.o.Self().State == topology.Joining
	if joining && l.o.Resumes && (own == acl.Unguarded) {
		return nil
	}

	sameProcess := func(m membership.Peer) bool { return checkIncarnation(seed, m.Member) == nil }
	isMember := func() bool { return slices.ContainsFunc(l.o.Members(), sameProcess) }
	if !joining && isMember() {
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
		if (l.o.Seeds == nil) || isMember() || !l.isOutsider(ctx, seed, theirs) {
			return ctx.Err()
		}
	case joining && l.o.Resumes:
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

// isOutsider reports whether some seeds that are stricter than guard belong to a running cluster, and none of them
// has the node behind weak as a member. Seeds that do not answer in time say nothing: to wait for them would use up
// the time for joining, after which this node might start a cluster of its own.
func (l *Conns) isOutsider(ctx context.Context, weak *respclient.Conn, guard acl.Guard) bool {
	wait := timing.Slow
	if end, ok := ctx.Deadline(); ok {
		wait = min(wait, time.Until(end)/2)
	}

	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()

	seeds, _ := l.o.Seeds(ctx) // a discovery that fails names no stricter seed
	isWeak := func(m topology.Member) bool { return checkIncarnation(weak, m) == nil }

	// Nodes that start together with a first password must not take each other for a cluster.
	hasJoined := func(m topology.Member) bool { return m.State != topology.Joining }

	var listed, unlisted atomic.Bool
	var wg sync.WaitGroup
	for _, addr := range seeds[:min(len(seeds), membership.MaxSeeds)] {
		wg.Go(func() { // ends with ctx
			members := l.membersOfStricter(ctx, addr, guard)

			switch {
			case slices.ContainsFunc(members, isWeak):
				listed.Store(true)
				cancel()
			case slices.ContainsFunc(members, hasJoined):
				unlisted.Store(true)
			}
		})
	}
	wg.Wait()

	return unlisted.Load() && !listed.Load()
}

// membersOfStricter returns the members of a seed that is stricter than guard, and that this node could join.
// Of any other seed it returns none.
func (l *Conns) membersOfStricter(ctx context.Context, addr string, guard acl.Guard) []topology.Member {
	seed, err := respclient.Dial(ctx, addr, l.patient())
	if err != nil {
		return nil
	}
	defer seed.Close()

	_, stranded := seed.PeerInfo().Find(strandedField)
	if stranded || (seed.PeerID() == l.o.Self().ID) || (standingOf(seed).gossip == "") || (l.checkParams(seed.PeerInfo(), addr) != nil) {
		return nil
	}

	theirs, tells, err := askGuard(ctx, seed)
	if (err != nil) || !tells || (theirs <= guard) {
		return nil
	}

	view, err := seed.Do(ctx, resp.AppendCommandStrings(nil, "RC.VIEW"))
	if err != nil {
		return nil
	}

	_, members, _, err := topology.DecodeView(view.Str)
	if err != nil {
		return nil
	}

	return members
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
