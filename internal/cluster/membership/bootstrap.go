package membership

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

const (
	// absentWait is how long a node waits for seeds at which nothing runs, so that
	// nodes which are started together meet before any of them serves.
	absentWait = time.Second
	// remindEvery is how often the log repeats why a node still waits.
	remindEvery = 10 * time.Second
)

// Bootstrap decides whether a starting node joins a cluster, founds one or gives
// up. Only a node that is among its own seeds, or has none, founds one, and never
// while a seed answers with an error.
type Bootstrap struct {
	Self      topology.Member
	Discovery Discovery
	// Join is one round over the seeds, see Membership.Join.
	Join func(context.Context) (int, error)
	// Former follows each round, with its result. It looks for the members that the node had before, and
	// reports whether it has joined one. It may be nil.
	Former func(ctx context.Context, joined bool) bool
	// Timeout is how long silent seeds are waited for. A node that may not found a
	// cluster then gives up, unless KeepTrying is set.
	Timeout    time.Duration
	KeepTrying bool
	Logger     *slog.Logger
	// OnWait hears why the node still waits, whenever the log does. It may be nil.
	OnWait func(why string)
}

// Run tries the seeds until one is joined (true), this node is to start alone
// (false), or it gives up. That it does at once if every seed refuses it.
func (b Bootstrap) Run(ctx context.Context) (joined bool, err error) {
	began := time.Now()
	answered := began // when a seed last answered with an error
	var last *seedsError
	var told time.Time
	// The first round is short: a silent seed must not delay the second look at one that was about to start.
	for limit := min(timing.Answer, b.Timeout); ; {
		joined, failed := b.round(ctx, limit)
		if b.findsFormer(ctx, joined, began) {
			return true, nil
		}
		if failed == nil {
			return joined, nil
		}
		if ctx.Err() != nil {
			return false, fmt.Errorf("%w; %w", ctx.Err(), failed)
		}
		over := !b.KeepTrying && time.Since(began) >= b.Timeout
		switch {
		case failed.answered():
			answered = time.Now()
		case last == nil:
		case over, last.answered() && failed.outcomes&seedSilent != 0 && time.Since(answered) < b.Timeout:
			// The deadline has cut this round off, or a reset has swallowed the error.
			failed = last
		}
		switch {
		case failed.outcomes == seedRefused:
			return false, failed
		case b.mayFound(failed, time.Since(answered)):
			b.Logger.Warn("no other seed answers; starting alone, and joining them as soon as one does", "why", failed.Error())
			return false, nil
		case over:
			return false, b.giveUp(failed)
		case last == nil && failed.outcomes == seedAbsent: // usual when nodes start together
		case last == nil || last.outcomes != failed.outcomes || time.Since(told) >= remindEvery:
			told = time.Now()
			b.Logger.Warn("not ready: still trying to join the cluster", "why", failed.Error())
			if b.OnWait != nil {
				b.OnWait(failed.Error())
			}
		}
		last = failed
		sleep(ctx, min(max(time.Since(began)/10, timing.Tick), timing.Beat))
		limit = max(b.Timeout, remindEvery)
		if !b.KeepTrying {
			limit = b.Timeout - time.Since(began)
		}
	}
}

// findsFormer calls Former within the time that is left.
func (b Bootstrap) findsFormer(ctx context.Context, joined bool, began time.Time) bool {
	if b.Former == nil {
		return false
	}

	if !b.KeepTrying {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, began.Add(b.Timeout))
		defer cancel()
	}
	return b.Former(ctx, joined)
}

// round asks every seed once. It returns neither if there are no other seeds.
func (b Bootstrap) round(ctx context.Context, limit time.Duration) (joined bool, failed *seedsError) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	seeds, err := b.Discovery.Seeds(ctx)
	if err != nil {
		return false, &seedsError{outcomes: seedSilent, reasons: []string{"discovery: " + err.Error()}}
	}
	others := slices.DeleteFunc(slices.Clone(seeds), func(s string) bool { return names(s, &b.Self) })
	if len(others) == 0 {
		return false, nil
	}
	reached, err := b.Join(ctx)
	if err == nil {
		return reached > 0, nil
	}
	if !errors.As(err, &failed) {
		failed = &seedsError{}
		failed.add(fmt.Sprint(others), err)
	}
	failed.own = failed.own || len(others) < len(seeds)
	return false, failed
}

// mayFound reports whether to start alone when no seed has answered for so long.
func (b Bootstrap) mayFound(e *seedsError, quiet time.Duration) bool {
	switch {
	case !e.own, e.answered(), e.outcomes == seedNoRoute && b.KeepTrying:
		return false
	case e.outcomes == seedAbsent:
		return quiet >= min(absentWait, b.Timeout)
	}
	return quiet >= b.Timeout
}

func (b Bootstrap) giveUp(e *seedsError) error {
	if e.own || e.answered() {
		return fmt.Errorf("gave up after %v: %w", b.Timeout, e)
	}
	return fmt.Errorf("gave up after %v: %w; check that they run and are reachable, or list this node's own address %s among the seeds to let it start first",
		b.Timeout, e, b.Self.Addr())
}

// sleep waits for d or the end of ctx, and reports whether ctx goes on.
func sleep(ctx context.Context, d time.Duration) bool {
	return await.Sleep(ctx, d) && ctx.Err() == nil
}
