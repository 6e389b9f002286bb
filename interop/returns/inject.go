package main

import (
	"context"

	"github.com/ringcache/ringcache/internal/testkit/machines"
)

// inject takes a machine away for the length of a fault, brings it back, and notes the instants in f.
func (r *run) inject(ctx context.Context, f *fault) error {
	r.doors.asleep.Store(true)
	defer r.doors.asleep.Store(false)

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
	f.replaced = r.watch.awaitReplacement(away, f.machine)
	<-away.Done()
	cancel()

	f.healed = r.clock.now()
	return r.site.Heal(ctx, f.kind, f.machine)
}
