package main

import (
	"context"
	"errors"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/testkit/machines"
)

const (
	takeoverLimit = time.Minute
	stallLength   = 400 * time.Millisecond
	respawnDelay  = 100 * time.Millisecond // systemd's default
	// A woken machine is killed wokenLife after it has slots again, or after wokenLimit without any.
	wokenLife  = 500 * time.Millisecond
	wokenLimit = 5 * time.Second
)

// event is what happens in one period.
type event struct {
	// script returns when all members run and the cluster has settled. The traffic goes on meanwhile.
	script      func(*run, context.Context) error
	adds        int     // machines
	away        int     // machines whose keys the others take, if only for a time
	plainWrites float64 // see requests
}

// usualEvents are those whose order a seed draws.
var usualEvents = []string{"bulk", "rolling", "in-place", "join", "drain", "freeze", "kill", "silent"}

var events = map[string]event{
	"bulk":     {script: (*run).bulk},
	"rolling":  {script: (*run).rolling, away: 1},
	"restart":  {script: func(r *run, ctx context.Context) error { return r.cluster.Restart(ctx, r.victim) }, away: 1},
	"in-place": {script: func(r *run, ctx context.Context) error { return r.cluster.RestartInPlace(ctx) }},
	"join":     {script: func(r *run, ctx context.Context) error { return r.cluster.Join(ctx) }, adds: 1},
	"drain":    {script: func(r *run, ctx context.Context) error { return r.cluster.Drain(ctx, r.victim) }, adds: -1, away: 1},
	"freeze":   {script: (*run).freeze, away: 1},
	"kill":     {script: (*run).kill, away: 1},
	"silent":   {script: (*run).silent, away: 1},
	"respawn":  {script: (*run).respawn, away: 1},

	"bulk-kill":   {script: func(r *run, ctx context.Context) error { return r.killInBulk(ctx, 0) }, away: 1},
	"stall-kill":  {script: func(r *run, ctx context.Context) error { return r.killInBulk(ctx, stallLength) }, away: 1},
	"freeze-kill": {script: (*run).killAfterFreeze, away: 1},
	"join-kill":   {script: (*run).killInJoin, adds: 1, away: 1},

	"wrong-deploy": {script: (*run).wrongDeploy},

	"overload":      {script: (*run).onlyOverload},
	"overload-join": {script: (*run).joinInOverload, adds: 1},

	"half-writes":  {plainWrites: 0.5},
	"mostly-reads": {plainWrites: 0.1},
}

func (r *run) bulk(ctx context.Context) error {
	if err := r.runBulkLoad(ctx, nil); err != nil {
		return err
	}
	return r.cluster.Settle(ctx)
}

func (r *run) runBulkLoad(ctx context.Context, climax func()) error {
	owners, err := r.cluster.Owners(ctx)
	if err != nil {
		return err
	}

	r.app.newBulkLoad(owners).run(ctx, climax)
	return ctx.Err()
}

func (r *run) rolling(ctx context.Context) error {
	for _, machine := range r.cluster.Members() {
		r.mark("machine %d restarts", machine)
		if err := r.cluster.Restart(ctx, machine); err != nil {
			return err
		}
	}
	return nil
}

// standStill ends early with ctx, which the next step then reports.
func (r *run) standStill(ctx context.Context, machine int, length time.Duration) error {
	r.mark("machine %d stands still for %v", machine, length)
	if _, err := r.cluster.Strike(ctx, machines.Freeze, machine); err != nil {
		return err
	}

	_ = proc.Pause(ctx, length)

	return r.cluster.Heal(ctx, machines.Freeze, machine)
}

func (r *run) freeze(ctx context.Context) error {
	if err := r.standStill(ctx, r.victim, r.Freeze); err != nil {
		return err
	}
	return r.cluster.Settle(ctx)
}

func (r *run) crash(ctx context.Context) error {
	r.mark("machine %d is killed", r.victim)
	_, err := r.cluster.Strike(ctx, machines.Crash, r.victim)

	return err
}

func (r *run) kill(ctx context.Context) error {
	if err := r.crash(ctx); err != nil {
		return err
	}
	return r.replace(ctx, machines.Crash)
}

// respawn is a crash under a supervisor, which starts the process again before anybody has taken over.
func (r *run) respawn(ctx context.Context) error {
	if err := r.crash(ctx); err != nil {
		return err
	}
	if err := proc.Pause(ctx, respawnDelay); err != nil {
		return err
	}
	return r.startAgain(ctx, machines.Crash)
}

// silent is a machine that loses power. Unlike after a kill, nothing tells its peers and clients.
func (r *run) silent(ctx context.Context) error {
	r.mark("machine %d falls silent", r.victim)
	if _, err := r.cluster.Strike(ctx, machines.PowerLoss, r.victim); err != nil {
		return err
	}
	return r.replace(ctx, machines.PowerLoss)
}

// replace starts the victim of a fault again, empty, after its time away.
func (r *run) replace(ctx context.Context, fault machines.Fault) error {
	if err := proc.Pause(ctx, r.Away); err != nil {
		return err
	}
	if r.Replicas > 0 { // a primary of Valkey that is back before the failover empties its replica
		if err := r.cluster.AwaitOwner(ctx, r.victim, false, takeoverLimit); err != nil {
			r.remark("no takeover: %v", err)
		}
	}

	return r.startAgain(ctx, fault)
}

func (r *run) startAgain(ctx context.Context, fault machines.Fault) error {
	r.mark("machine %d starts again", r.victim)
	if err := r.cluster.Heal(ctx, fault, r.victim); err != nil {
		return err
	}
	return r.cluster.Settle(ctx)
}

// killInBulk kills the victim while a bulk load runs at full speed. With a stall, a holder of its
// replicas has stood still just before.
func (r *run) killInBulk(ctx context.Context, stall time.Duration) error {
	var stalled, crashed error
	err := r.runBulkLoad(ctx, func() {
		if stall > 0 {
			stalled = r.standStill(ctx, r.cluster.Next(r.victim), stall)
			_ = proc.Pause(ctx, stall)
		}
		crashed = r.crash(ctx)
	})
	if err := errors.Join(err, stalled, crashed); err != nil {
		return err
	}

	return r.replace(ctx, machines.Crash)
}

func (r *run) killAfterFreeze(ctx context.Context) error {
	if err := r.standStill(ctx, r.victim, r.Freeze); err != nil {
		return err
	}
	if r.cluster.AwaitOwner(ctx, r.victim, true, wokenLimit) == nil {
		_ = proc.Pause(ctx, wokenLife)
	}
	return r.kill(ctx)
}

func (r *run) killInJoin(ctx context.Context) error {
	if err := r.cluster.BeginJoin(ctx); err != nil {
		return err
	}

	r.victim = r.cluster.Members()[0] // it is sending keys
	return r.kill(ctx)
}
