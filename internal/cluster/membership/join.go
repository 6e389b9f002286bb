package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

const (
	maxContacts     = 8                      // at a time
	secondLookAfter = 300 * time.Millisecond // between the two exchanges of a rejoin
)

// ErrNoGossip is the error of Prober.Contact for a node without a gossip address.
var ErrNoGossip = errors.New("it has no gossip address: it is still starting, or standalone")

// seedResult is what came of one seed.
type seedResult struct {
	seed, gossip string
	id           topology.NodeID
	own          bool // it is this node
	err          error
}

// Join contacts the seeds and exchanges state with those that answer. It
// returns how many were reached.
//
// With none reached: no seeds, or only this node among them, gives 0 and no
// error; a refusal gives an error that wraps errs.ErrMismatch or errs.ErrAuth;
// else the error wraps errs.ErrNoSeed and names every seed with its own error.
// Whether to go on alone is for Bootstrap to decide: the rejoin loop keeps trying.
func (m *Membership) Join(ctx context.Context) (int, error) {
	if m.o.Discovery == nil {
		return 0, nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(m.ctx, cancel)() // Close ends it
	seeds, err := m.o.Discovery.Seeds(ctx)
	if err != nil {
		return 0, fmt.Errorf("%w: discovery: %w", errs.ErrNoSeed, err)
	}
	enough := time.AfterFunc(time.Hour, cancel)
	defer enough.Stop()
	results := m.contact(ctx, seeds[:min(len(seeds), MaxSeeds)], func(r *seedResult) {
		m.t.deaf.Store(false)
		r.err = m.exchange(ctx, r.gossip)
		if r.err == nil {
			enough.Reset(timing.Slow) // for the other seeds
		}
	})
	reached, failed := 0, &seedsError{}
	for _, r := range results {
		switch {
		case r.own:
			failed.own = true
		case r.err == nil:
			reached++
		default:
			failed.add(r.seed, r.err)
		}
	}
	m.t.deaf.Store(m.joining() && lockedOut(results))
	if reached == 0 && failed.outcomes != 0 {
		return 0, failed
	}
	m.warnRefusals(results)
	return reached, nil
}

// rejection is the error with which a seed answered, in words; "" if it did not.
func (r *seedResult) rejection() string {
	if r.err != nil && !errors.Is(r.err, ErrNoGossip) {
		if kind, why := diagnose(r.seed, r.err); kind >= seedFailed {
			return why
		}
	}
	return ""
}

// lockedOut reports whether a data port rejected this node and none accepted it. Gossip
// needs no TLS, so members that remember the address would still take the node in,
// and then wait for answers that it cannot give.
func lockedOut(results []seedResult) bool {
	return slices.ContainsFunc(results, func(r seedResult) bool { return r.rejection() != "" }) &&
		!slices.ContainsFunc(results, func(r seedResult) bool { return !r.own && r.gossip != "" })
}

func (m *Membership) joining() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.self.State == topology.Joining
}

// warnRefusals logs the seeds that answered with an error, once in remindEvery.
func (m *Membership) warnRefusals(results []seedResult) {
	now := m.o.Now().UnixNano()
	if m.t.deaf.Load() || now-m.warned.Load() < int64(remindEvery) {
		return // while deaf, Bootstrap says it
	}
	for _, r := range results {
		if why := r.rejection(); why != "" {
			m.warned.Store(now)
			m.log.Warn("seed refuses this node", "seed", r.seed, "error", why)
		}
	}
}

// contact resolves seeds to gossip addresses, maxContacts at a time, and calls
// found, concurrently, for each other node that answers.
func (m *Membership) contact(ctx context.Context, seeds []string, found func(*seedResult)) []seedResult {
	results := make([]seedResult, len(seeds))
	slots := make(chan struct{}, maxContacts)
	var wg sync.WaitGroup
	for i, seed := range seeds {
		r := &results[i]
		r.seed, r.own = seed, names(seed, &m.o.Self)
		if r.own {
			continue
		}
		select {
		case slots <- struct{}{}:
		case <-ctx.Done():
			r.err = ctx.Err()
			continue
		}
		// Ends with Contact, within timing.Patience, and found; waited for below.
		wg.Go(func() {
			defer func() { <-slots }()
			r.gossip, r.id, r.err = m.contactSeed(ctx, seed)
			// Another process with this ID is no reason to skip it: the later
			// of the two has to be found out.
			// This node itself may not know its gossip address yet.
			r.own = r.err == nil && r.id == m.o.Self.ID && (r.gossip == m.gossip || r.gossip == "")
			if r.err == nil && !r.own {
				found(r)
			}
		})
	}
	wg.Wait()
	return results
}

// contactSeed waits longer for a seed that has accepted the connection. When dozens of nodes start together it is slow,
// and a new attempt would begin at the end of its queue.
func (m *Membership) contactSeed(ctx context.Context, seed string) (gossip string, id topology.NodeID, err error) {
	ctx, cancel := context.WithTimeout(ctx, timing.Patience)
	defer cancel()

	silent := time.AfterFunc(timing.Call, cancel)
	defer silent.Stop()

	return m.o.Prober.Contact(OnAccepted(ctx, func() { silent.Stop() }), seed)
}

// exchange swaps state with a seed whose data port has answered, off the caller's
// goroutine: memberlist takes no context. The error hides its cause from errors.Is,
// since that seed is neither absent nor silent.
func (m *Membership) exchange(ctx context.Context, gossip string) error {
	done := make(chan error, 1)
	m.start(func() { done <- m.pushPull(gossip) })
	why := "no answer"
	select {
	case err := <-done:
		if err == nil {
			return nil
		}
		why = strings.TrimSpace(err.Error()[strings.LastIndex(err.Error(), ": ")+1:])
	case <-ctx.Done():
		if errors.Is(ctx.Err(), context.Canceled) {
			return ctx.Err() // another seed was quicker, which says nothing about this one
		}
	}
	return fmt.Errorf("its data port answers, but not its gossip at %s (%s): open that port for TCP and UDP, and map it to the same number", gossip, why)
}

// rejoinPeer carries out actRejoin.
func (m *Membership) rejoinPeer(a action) {
	if a.reached || m.mayReturn(a.member) {
		m.rejoin(a.member.Gossip)
	}
}

// mayReturn contacts the address of a lost peer as it would a seed. Another process may run there by now, and gossip
// would take it in even if it has no password.
func (m *Membership) mayReturn(lost topology.Member) bool {
	ctx, cancel := context.WithTimeout(m.ctx, timing.Patience)
	defer cancel()

	_, _, err := m.contactSeed(ctx, lost.Addr())
	if !errors.Is(err, errs.ErrAuth) {
		return (err == nil) || errors.Is(err, ErrNoGossip)
	}

	// The very process that was lost stays welcome, also when snapshots no longer list it.
	if m.o.Prober.Probe(ctx, lost) == nil {
		return true
	}

	m.warnRefusals([]seedResult{{seed: lost.Addr(), err: err}})
	return false
}

// rejoin exchanges state with one address twice. In the first exchange each side learns
// that the other thinks it dead, and refutes that. The second carries the refutations.
func (m *Membership) rejoin(gossip string) {
	if m.pushPull(gossip) == nil && sleep(m.ctx, secondLookAfter) {
		_ = m.pushPull(gossip) // the detector asks again if need be
	}
}

// pushPull exchanges state once. It ends within streamTimeout, or at Close.
func (m *Membership) pushPull(gossip string) error {
	list, err := m.list.start()
	if err == nil {
		_, err = list.Join([]string{gossip})
	}
	if err != nil {
		m.log.Debug("state exchange failed", "gossip", gossip, "error", err)
	}
	return err
}

// Exchange swaps state with a member in the background, for a caller who sees that one
// of the two has missed an update. It does nothing while maxRejoins are under way.
func (m *Membership) Exchange(gossip string) {
	m.background(m.rejoins, func() { _ = m.pushPull(gossip) })
}

// rejoinSeeds joins the seeds that are not members already.
func (m *Membership) rejoinSeeds() {
	ctx, cancel := context.WithTimeout(m.ctx, rejoinEvery)
	defer cancel()
	seeds, err := m.o.Discovery.Seeds(ctx)
	if err != nil {
		m.log.Debug("discovery failed", "error", err)
		return
	}
	members := map[topology.NodeID]string{}
	known := map[string]bool{}
	for _, p := range m.Snapshot().Members {
		if p.Health == Alive {
			members[p.ID], known[p.Addr()] = p.Gossip, true
		}
	}
	unknown := slices.DeleteFunc(slices.Clone(seeds[:min(len(seeds), MaxSeeds)]), func(s string) bool { return known[s] })
	results := m.contact(ctx, unknown, func(*seedResult) {})
	m.warnRefusals(results)
	for _, r := range results {
		if r.err == nil && !r.own && members[r.id] != r.gossip && ctx.Err() == nil {
			m.rejoin(r.gossip)
		}
	}
}
