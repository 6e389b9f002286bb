package node

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/node/control"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// formerWait bounds a search among the members of an earlier process.
const formerWait = 2 * time.Second

// joinAt is one round over other addresses than the seeds, and reports whether it has reached a member.
func (n *Node) joinAt(ctx context.Context, addrs []string) bool {
	round, cancel := context.WithTimeout(ctx, formerWait)
	defer cancel()

	n.seeds.Override(addrs)
	reached, _ := n.askSeeds(round) // the ordinary join says what is wrong
	n.seeds.Override(nil)
	if reached == 0 {
		return false
	}

	n.awaitPeers(ctx)
	return true
}

// probeSeeds fills in the configured seeds at which no member answers, and what is known of the reason.
func (n *Node) probeSeeds(f *controlapi.Figures) {
	if n.membership() == nil {
		return
	}
	if why := n.contact.waitsFor.Load(); why != nil {
		f.JoinFailure = *why
	}

	ctx, cancel := context.WithTimeout(n.ctx, control.ProbeWait)
	defer cancel()

	v := n.View()
	gone := make([]string, len(n.o.Seeds))
	apart := make([]string, len(n.o.Seeds))
	var wg sync.WaitGroup
	for i, seed := range n.o.Seeds {
		if slices.ContainsFunc(v.Members(), func(m topology.Member) bool { return m.Addr() == seed }) {
			continue
		}

		// It may be another name of a member.
		wg.Go(func() { // ends with ctx
			id, _, _ := n.conns.AskOnce(ctx, seed, "RC.PING")
			if _, member := v.Index(id); member {
				return
			}

			gone[i] = seed
			if !id.IsZero() {
				apart[i] = seed
			}
		})
	}
	wg.Wait()

	empty := func(seed string) bool { return seed == "" }
	f.SeedsGone = slices.DeleteFunc(gone, empty)
	f.SeedsApart = slices.DeleteFunc(apart, empty)
}
