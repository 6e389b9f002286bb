package respclient

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

const (
	softRefreshGap = time.Second            // between refreshes that slow replies ask for
	refreshTimeout = 2 * time.Second        // of one refresh, all nodes together
	refreshStagger = 100 * time.Millisecond // before the next node is asked as well
	maxRefreshAsk  = 16                     // nodes asked in one refresh
)

// refreshState is shared by the refresh goroutine and those who want a refresh.
type refreshState struct {
	mu      sync.Mutex
	last    time.Time // start of the last one
	fails   int       // in a row
	hint    string    // the node to ask first: a redirect just named it
	running *promise  // nil between refreshes
	next    *promise  // kept by the refresh that starts next

	replaced replacedNodes // not under mu
}

// promise is the outcome of one refresh; err is set before done is closed.
type promise struct {
	done chan struct{}
	err  error
}

func newPromise() *promise { return &promise{done: make(chan struct{})} }

// gap is the least time between the starts of two refreshes. The caller holds mu.
func (s *refreshState) gap() time.Duration {
	return min(minRefreshGap<<min(s.fails, 8), maxRefreshGap)
}

// refreshSoon asks for one refresh in the background; many who ask share it. It
// returns what is closed when the refresh that runs or starts now is done, nil
// if the last one is too recent (a wanted one then follows on its own). A soft
// wish is dropped if the last refresh is not old.
func (r *Router) refreshSoon(hint string, soft bool) <-chan struct{} {
	if r.o.Manual {
		return nil
	}
	s := &r.refresh
	s.mu.Lock()
	if s.running != nil {
		defer s.mu.Unlock()
		return s.running.done
	}
	age := time.Since(s.last)
	if soft && age < softRefreshGap {
		s.mu.Unlock()
		return nil
	}
	if hint != "" {
		s.hint = hint
	}
	var done <-chan struct{}
	if age >= s.gap() {
		done = s.next.done
	}
	s.mu.Unlock()
	r.wakeRefresh()
	return done
}

func (r *Router) wakeRefresh() {
	select {
	case r.kick <- struct{}{}:
	default: // wanted already
	}
}

// Refresh learns the table from the nodes and seeds and waits for it. Errors
// wrap ErrNoSeed (nobody answered; causes such as ErrAuth are wrapped too),
// ErrClosed or the error of ctx. It joins a refresh that runs already.
func (r *Router) Refresh(ctx context.Context) error {
	if r.o.Manual {
		return nil
	}
	s := &r.refresh
	s.mu.Lock()
	p := s.running
	if p == nil {
		p = s.next
	}
	s.mu.Unlock()
	r.wakeRefresh()
	select {
	case <-p.done:
		return p.err
	case <-ctx.Done():
		return fmt.Errorf("learn the slot table: %w", endError(ctx, "", false))
	case <-r.ctx.Done():
		return errs.ErrClosed
	}
}

// refreshLoop runs one refresh at a time until the router closes.
func (r *Router) refreshLoop() {
	period := r.o.RefreshEvery
	tick := time.NewTimer(time.Hour)
	defer tick.Stop()
	for {
		if period > 0 {
			tick.Reset(period - period/10 + rand.N(period/5+1))
		}
		select {
		case <-r.ctx.Done():
			return
		case <-r.kick:
		case <-tick.C:
			if period <= 0 {
				continue
			}
		}
		if !r.refreshTurn() {
			return
		}
	}
}

// refreshTurn waits until a refresh is due and runs it; false: closed.
func (r *Router) refreshTurn() bool {
	s := &r.refresh
	s.mu.Lock()
	wait := s.gap() - time.Since(s.last)
	s.mu.Unlock()
	if wait > 0 {
		t := time.NewTimer(wait)
		defer t.Stop()
		select {
		case <-t.C:
		case <-r.ctx.Done():
			return false
		}
	}
	s.mu.Lock()
	p, hint := s.next, s.hint
	s.running, s.next, s.hint = p, newPromise(), ""
	s.last = time.Now()
	s.mu.Unlock()
	select {
	case <-r.kick: // wishes up to here are served by this refresh
	default:
	}
	p.err = r.refreshOnce(hint)
	s.mu.Lock()
	s.running = nil
	if p.err == nil {
		s.fails = 0
		r.stats.refreshes.Add(1)
	} else {
		s.fails++
		r.stats.refreshErrors.Add(1)
	}
	s.mu.Unlock()
	close(p.done)
	return true
}

// candidates lists whom to ask: the node that a redirect named, nodes with a
// connection in random order, the other nodes, the seeds.
func (r *Router) candidates(hint string) []*endpoint {
	var list []*endpoint
	if hint != "" {
		if e, err := r.pool.endpoint(hint); err == nil {
			list = append(list, e)
		}
	}
	nodes := r.table.Load().members()
	rand.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	slices.SortStableFunc(nodes, func(a, b *endpoint) int {
		switch ca, cb := a.connected(), b.connected(); {
		case ca == cb:
			return 0
		case ca:
			return -1
		}
		return 1
	})
	nodes = nodes[:min(len(nodes), max(maxRefreshAsk-len(r.seeds), 1))]
	var out []*endpoint
	for _, e := range slices.Concat(list, nodes, r.seeds) {
		if !slices.Contains(out, e) && len(out) < maxRefreshAsk {
			out = append(out, e)
		}
	}
	return out
}

// answer is what one node said.
type answer struct {
	from  *endpoint
	table *Table
	err   error
}

// refreshOnce asks one node after the other, the next one as soon as one fails
// or stays silent for a moment, and publishes the first table that comes.
// One that may be a replaced node's own waits for the members: see replaced.go.
// One that drops a node is put to a vote: see vote.go.
func (r *Router) refreshOnce(hint string) error {
	q := newInquiry(r.ctx, r.askTable)
	defer q.end()
	old := r.table.Load()
	list := r.candidates(hint)
	stagger := time.NewTimer(refreshStagger)
	defer stagger.Stop()
	var faults []error
	doubt := newDoubtfulTable(old, list)
	for next, open := 0, 0; ; {
		if next < len(list) {
			q.ask(list[next])
			next, open = next+1, open+1
			stagger.Reset(refreshStagger)
		}
		select {
		case a := <-q.answers:
			q.heard = append(q.heard, a)
			if a.err == nil && !r.refresh.replaced.doubts(a.from.addr, old, a.table, time.Now()) {
				r.publish(old, chooseSide(q, old, a.table, membersWait))
				return nil
			}
			if doubt.settledBy(a) {
				r.publish(old, chooseSide(q, old, doubt.table, time.Until(doubt.until)))
				return nil
			}
			open--
			if a.err != nil && len(faults) < 3 {
				faults = append(faults, a.err)
			}
			if open == 0 && next == len(list) {
				return fmt.Errorf("%w: %w", errs.ErrNoSeed, errors.Join(faults...))
			}
		case <-stagger.C:
		case <-doubt.overdue:
			r.publish(old, chooseSide(q, old, doubt.table, time.Until(doubt.until)))
			return nil
		case <-q.ctx.Done():
			return fmt.Errorf("%w: %w", errs.ErrNoSeed, errors.Join(append(faults, endError(q.ctx, "", true))...))
		}
	}
}

// publish replaces the table and gives up the connections of nodes that left it.
func (r *Router) publish(old, fresh *Table) {
	r.mu.Lock()
	now := r.table.Load()
	fresh = fresh.carry(old, now)
	r.table.Store(fresh)
	r.mu.Unlock()
	r.refresh.replaced.note(now, fresh, time.Now())
	r.dropConns(now, fresh)
}

// dropConns gives up the connections of nodes that are in before and not in after, and all
// other unused connections once there are more than strayConns.
// Borrowed connections are their owner's to forget.
func (r *Router) dropConns(before, after *Table) {
	if !r.own {
		return
	}
	suspects := slices.Concat(before.nodes, before.holders)
	if all := r.pool.endpoints(); len(all) > len(after.nodes)+len(after.holders)+len(r.seeds)+strayConns {
		suspects = all
	}
	for _, e := range suspects {
		if !slices.Contains(after.nodes, e) && !slices.Contains(after.holders, e) && !slices.Contains(r.seeds, e) {
			r.pool.giveUp(e)
		}
	}
}

// strayConns is how many connections a router keeps to nodes that are neither in its table nor
// seeds: of redirects and tables that it did not take, and of calls of single nodes.
const strayConns = 64

// askTable asks one node for the table.
func (r *Router) askTable(ctx context.Context, e *endpoint) (*Table, error) {
	until, _ := ctx.Deadline()
	c, err := e.get(ctx, until)
	if err != nil {
		return nil, err
	}
	v, err := c.tableReply(ctx, until)
	if err != nil {
		return nil, err
	}
	if v.Kind == resp.Error {
		text := string(v.Str)
		if !noCluster(text, len(r.table.Load().members()) > 1) {
			return nil, fmt.Errorf("%s: CLUSTER SLOTS: %w", e.addr, resp.ReplyError(text))
		}
		return newTable([]Owned{{First: 0, Last: ring.Slots - 1, Addr: e.addr}}, r.pool.endpoint)
	}
	runs, err := parseSlots(v, e.addr)
	if err == nil && len(runs) == 0 {
		err = errors.New("the node knows no owner of any slot")
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", e.addr, err)
	}
	return newTable(runs, r.pool.endpoint)
}

// noCluster tells from its refusal of CLUSTER SLOTS that the server is a single one. Each managed
// service has words of its own for that, so any ERR counts, except from a full server or from one
// that was part of a cluster a moment ago.
func noCluster(text string, wasCluster bool) bool {
	lower := strings.ToLower(text)
	switch {
	case strings.Contains(text, "cluster support disabled"), strings.HasPrefix(text, "NOPERM"), strings.HasPrefix(lower, "err unknown command"):
		return true
	case wasCluster, strings.Contains(lower, "max number of clients"):
		return false
	}
	return strings.HasPrefix(lower, "err ")
}

// checkAddr validates "host:port".
func checkAddr(addr string) error {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return errors.New("it must be host:port")
	}
	if host == "" {
		return errors.New("the host is missing")
	}
	if p, err := strconv.ParseUint(port, 10, 16); err != nil || p == 0 {
		return fmt.Errorf("port %q is not 1 to 65535", port)
	}
	return nil
}
