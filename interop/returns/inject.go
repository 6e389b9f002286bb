package main

import (
	"context"

	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/testkit/machines"
)

// inject takes a machine away for the length of a fault, brings it back, and notes the instants in f.
// If the fault has a move, it begins that first.
func (r *run) inject(ctx context.Context, f *fault) error {
	// No user is on the far side of a fault, so none may be in the middle of a visit there.
	if f.kind.TakesMachine() {
		entrance := r.doors.machines[f.machine]
		entrance.visits.Lock()
		defer entrance.visits.Unlock()
	}

	if err := r.site.Prepare(ctx, f.kind, f.machine); err != nil {
		return err
	}

	if f.move.kind != atRest {
		m, err := r.beginMove(ctx, f)
		if err != nil {
			return err
		}
		defer m.stop()

		f.inMove = m.lasts()
		f.twoOut = f.inMove && m.machineOut && (f.machine != f.move.machine)
	}

	r.doors.asleep.Store(true)
	defer r.doors.asleep.Store(false)

	if err := r.takeAway(ctx, f); err != nil {
		return err
	}

	// A health check keeps a node serving through a cut, and the node takes a moment to notice its end.
	// Any other node must be right from the first instant, so the sleepers come at once.
	if cut := (f.kind == machines.Drop) || (f.kind == machines.Unplug); !cut || !r.options.healthChecks {
		r.doors.asleep.Store(false)
	}

	return proc.Pause(ctx, r.options.usersAfter)
}

func (r *run) takeAway(ctx context.Context, f *fault) error {
	began, err := r.site.Strike(ctx, f.kind, f.machine)
	if err != nil {
		return err
	}
	f.began = began.Sub(r.clock.start)
	f.struck = r.clock.now()

	// The time in which a node stops in order excuses nothing, and is no part of its absence.
	if f.kind == machines.Restart {
		if err := r.site.AwaitExit(ctx, f.machine); err != nil {
			return err
		}
	}

	away, cancel := context.WithTimeout(ctx, f.length)
	f.replaced = r.watch.awaitReplacement(away, r.site.running(), f.machine)
	<-away.Done()
	cancel()

	f.healed = r.clock.now()
	return r.site.Heal(ctx, f.kind, f.machine)
}
