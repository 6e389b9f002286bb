package failover

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

const (
	// silence is counted in ticks, so that a pause of this process counts as one.
	silence = 2 * time.Second
	tick    = 50 * time.Millisecond
	// A silent node gets a new connection every so many ticks, because TCP retransmits ever more
	// slowly on the old ones. The last comes after 1.65 s.
	knockTicks = 8
)

// spotCheck tells whether one owner, chosen at random, has been heard lately or answers promptly.
// An idle client thus costs a cluster of any size the same.
func spotCheck(ctx context.Context, r *respclient.Router) bool {
	owners := r.Nodes()
	if len(owners) == 0 {
		return true
	}
	addr := owners[rand.N(len(owners))]
	if time.Since(r.Heard(addr)) < tick {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, tick+r.Distance())
	defer cancel()
	_, _, err := r.Probe(ctx, addr, "PING")
	return err == nil
}

// membersOf counts the replicas of an unsharded cluster as owners: the loss of its only owner is a failover, and no outage.
func membersOf(r *respclient.Router) []string {
	return slices.Sorted(slices.Values(r.Table().Members()))
}

// signs is what an examination has seen of one owner.
type signs struct{ answered, refused atomic.Bool }

// examine returns why a cluster has failed: all owners refuse, or more than half stay silent. It
// returns nil as soon as half have sent a byte, or there are other owners.
func examine(ctx context.Context, r *respclient.Router) error {
	var wg sync.WaitGroup
	defer wg.Wait() // the probes end with ctx
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	began, owners, news := time.Now(), membersOf(r), await.NewSignal()
	seen := make([]signs, len(owners))
	knock := func(i int) {
		answered, refused := r.Knock(ctx, owners[i])
		seen[i].answered.CompareAndSwap(false, answered)
		seen[i].refused.Store(refused)
		news.Notify()
	}
	for i, addr := range owners {
		wg.Go(func() {
			if _, _, err := r.Probe(ctx, addr, "PING"); err != nil && ctx.Err() == nil {
				r.RefreshSoon()
				knock(i)
			}
			news.Notify()
		})
	}
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	for ticks := 0; ; {
		var silent []int
		refused := 0
		for i, addr := range owners {
			if seen[i].refused.Load() {
				refused++
			} else if seen[i].answered.Load() || r.Heard(addr).After(began) {
				continue
			}
			silent = append(silent, i)
		}
		switch {
		case 2*len(silent) <= len(owners) || !slices.Equal(owners, membersOf(r)):
			return nil
		case refused == len(owners):
			return fmt.Errorf("%w: all %d owners refuse connections", errs.ErrUnavailable, refused)
		case ticks == int(silence/tick):
			return fmt.Errorf("%w: %d of %d owners gave no sign of life for %v", errs.ErrUnavailable, len(silent), len(owners), silence)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-news:
			continue
		case <-ticker.C:
		}
		ticks++
		if ticks > knockTicks {
			r.RefreshSoon()
		}
		for i := range owners { // if most refuse, the others may be dying right now
			if ticks%knockTicks == 1 && slices.Contains(silent, i) || 2*refused > len(owners) && ticks%2 == 1 && !seen[i].refused.Load() {
				wg.Go(func() { knock(i) })
			}
		}
	}
}
