package proxy

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// suspectEvery is how often the table is fetched while a node is probed, and the least time between
// two suspicions of one node.
const suspectEvery = 100 * time.Millisecond

// FailFast says after which silence a node counts as hung.
type FailFast uint8

const (
	// FailNever lets every command wait for its timeout.
	FailNever FailFast = iota
	// FailAfterPause waits for longestPause or the timeout, whichever is longer.
	FailAfterPause
	// FailAfterTimeouts waits for two timeouts, if that is sooner.
	FailAfterTimeouts
)

// longestPause is the silence through which commands wait, unless their timeout is longer.
const longestPause = 3 * time.Second

var errHung = errors.New("no answer, not even to PING; its commands fail until it answers or is replaced (see fail-fast)")

// breakers fail the commands for the hung nodes of one upstream at once. A command that waited for its
// timeout would occupy a worker of the application, or hold up the replies behind it on its connection.
// Either way the keys of healthy nodes would suffer too.
//
// One timeout proves little: the command may be slow, or the pause nearly over. A breaker opens only
// if the node also leaves a PING on a new connection unanswered, and is silent for longer than a pause.
//
// It implements respclient.Breaker, for all loops and users together.
type breakers struct {
	u *upstream

	mu       sync.Mutex                          // of those who replace suspects
	suspects atomic.Pointer[map[string]*suspect] // by address; nil while there is none
}

// suspect is a node that is being probed.
type suspect struct {
	open    atomic.Bool
	overdue atomic.Bool     // a command has timed out
	ctx     context.Context // ends when the node is cleared
	clear   context.CancelFunc
	err     error
}

func (b *breakers) find(addr string) *suspect {
	if suspects := b.suspects.Load(); suspects != nil {
		return (*suspects)[addr]
	}
	return nil
}

// Calm reports that no node is suspected.
func (b *breakers) Calm() bool { return b.suspects.Load() == nil }

// Check returns an error while the breaker of a node is open.
func (b *breakers) Check(addr string) error {
	if s := b.find(addr); s != nil && s.open.Load() && s.ctx.Err() == nil {
		return s.err
	}
	return nil
}

// CheckOverdue does so from the first timeout on.
func (b *breakers) CheckOverdue(addr string) error {
	if s := b.find(addr); s != nil && (s.open.Load() || s.overdue.Load()) && s.ctx.Err() == nil {
		return s.err
	}
	return nil
}

// Heard clears a node.
func (b *breakers) Heard(addr string) {
	if s := b.find(addr); s != nil {
		s.clear()
	}
}

// Overdue is Silent for as long as a command waits.
func (b *breakers) Overdue(addr string) {
	b.Silent(addr, b.u.p.o.Timeout)
	if s := b.find(addr); s != nil {
		s.overdue.Store(true)
	}
}

// Silent starts to probe a node, unless that is under way.
func (b *breakers) Silent(addr string, silence time.Duration) {
	p := b.u.p
	b.mu.Lock()
	defer b.mu.Unlock()
	if (p.o.FailFast == FailNever) || p.ctx.Err() != nil || b.find(addr) != nil || !b.oneOfSeveral(addr) {
		return
	}

	s := &suspect{err: &respclient.Error{Addr: addr, Err: errHung}}
	s.ctx, s.clear = context.WithCancel(p.ctx)
	b.change(func(suspects map[string]*suspect) { suspects[addr] = s })

	p.wg.Go(func() { b.probe(addr, s) }) // all three end with s.ctx
	p.wg.Go(func() { b.openAfter(b.timeToAnswer(silence), addr, s) })
	p.wg.Go(func() { b.awaitReplacement(addr, s) })
}

// timeToAnswer returns how much longer a silence may last before the breaker opens.
func (b *breakers) timeToAnswer(silence time.Duration) time.Duration {
	o := &b.u.p.o
	tolerated := max(longestPause, o.Timeout)
	if o.FailFast == FailAfterTimeouts {
		tolerated = min(tolerated, 2*o.Timeout)
	}

	// However long a command has waited, only the PING shows that the whole node is silent.
	return max(tolerated-silence, respclient.DefaultDialTimeout)
}

// openAfter opens the breaker of a suspect, unless that is cleared in time.
func (b *breakers) openAfter(wait time.Duration, addr string, s *suspect) {
	if await.Sleep(s.ctx, wait) {
		s.open.Store(true)
		b.u.p.log.Warn("a node hangs; its commands fail until it answers or is replaced", "addr", addr)
	}
}

// oneOfSeveral reports whether a node has slots, and others have some too or can take them over. Failing early
// for the only server would help nobody.
func (b *breakers) oneOfSeveral(addr string) bool {
	nodes := b.u.nodes()
	return len(b.u.members()) > 1 && slices.Contains(nodes, addr)
}

// change replaces the suspects with an edited copy. The caller holds mu.
func (b *breakers) change(edit func(map[string]*suspect)) {
	suspects := map[string]*suspect{}
	if old := b.suspects.Load(); old != nil {
		maps.Copy(suspects, *old)
	}

	edit(suspects)
	if len(suspects) == 0 {
		b.suspects.Store(nil)
	} else {
		b.suspects.Store(&suspects)
	}
}

// probe asks until the node answers, and then clears and forgets the suspect.
func (b *breakers) probe(addr string, s *suspect) {
	p := b.u.p
	for b.ignoresPing(s.ctx, addr) {
		// Each attempt takes its time, so the next needs no pause.
	}

	s.clear()
	if s.open.Load() && p.ctx.Err() == nil {
		p.log.Info("commands for the node's slots are sent again", "addr", addr)
	}

	await.Sleep(p.ctx, suspectEvery)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.change(func(suspects map[string]*suspect) { delete(suspects, addr) })
}

// ignoresPing reports whether a PING on a new connection runs into its deadline. A refused connection is
// no silence: a dead node is replaced soon enough for its commands to wait.
func (b *breakers) ignoresPing(ctx context.Context, addr string) bool {
	o := b.u.connOptions(nil, 2)
	deadline := time.Now().Add(o.DialTimeout)

	conn, err := respclient.DialExclusive(ctx, addr, o)
	if err == nil {
		defer conn.Close()
		stop := context.AfterFunc(ctx, func() { conn.Close() })
		defer stop()
		_, err = conn.Do(resp.AppendCommandStrings(nil, "PING"), 0, deadline)
	}

	// After a while the network itself reports a silent machine, but that is no answer of the node.
	if errors.Is(err, syscall.EHOSTUNREACH) || errors.Is(err, syscall.ENETUNREACH) {
		return await.Sleep(ctx, suspectEvery)
	}

	return err != nil && ctx.Err() == nil && !time.Now().Before(deadline)
}

// awaitReplacement keeps the table fresh, since commands that fail at once meet no redirect.
func (b *breakers) awaitReplacement(addr string, s *suspect) {
	await.Every(s.ctx, suspectEvery, func() {
		_ = b.u.refresh(s.ctx, 0) // the old table stays
		if !b.oneOfSeveral(addr) {
			s.clear()
		}
	})
}

// countOpen returns for how many nodes commands fail at once.
func (b *breakers) countOpen() (open int64) {
	for _, addr := range b.u.nodes() {
		if b.Check(addr) != nil {
			open++
		}
	}
	return open
}
