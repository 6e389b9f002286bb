package main

import (
	"context"
	"time"

	"github.com/ringcache/ringcache/internal/lab/drill"
	"github.com/ringcache/ringcache/internal/lab/proc"
)

// event is something that happens to a cluster, in the same way for every product.
type event struct {
	name     string
	replicas int
	// scale multiplies the machines and the size of a row, so that the cluster is as full as the
	// others under the same requests.
	scale     int
	ringFlags string
	script    func(*stage, context.Context) error
}

// control names the event that the others are compared with.
const control = "none"

// crashes happen to clusters that are full, and to those with room.
var crashes = []event{
	{name: control, replicas: 1, scale: 1, script: func(*stage, context.Context) error { return nil }},
	{name: "kill", replicas: 1, scale: 1, script: (*stage).kill},
	{name: "restart", replicas: 1, scale: 1, script: (*stage).killAndRestart},
	{name: "crash-loop", replicas: 1, scale: 1, script: (*stage).crashLoop},
	{name: "freeze", replicas: 1, scale: 1, script: (*stage).freeze},
	{name: "zone", replicas: 2, scale: 2, script: (*stage).loseZone},
}

// moves happen to busy clusters. Only Valkey has replicas there, where it needs them for failovers.
// A node that leaves for good keeps no entries back for a warm file.
var moves = []event{
	{name: "join", scale: 1, script: (*stage).join},
	{name: "drain", scale: 1, ringFlags: "--warm-dir off", script: (*stage).drain},
	{name: "preempt", scale: 1, ringFlags: "--warm-dir off", script: (*stage).preempt},
	rolling,
	{name: "in-place", scale: 1, script: (*stage).restartInPlace},
}

// rolling also happens to clusters that are full of records, which arrive larger than they are stored.
var rolling = event{name: "rolling", scale: 1, replicas: 1, script: (*stage).restartInTurn}

// victim is the machine that fails.
const victim = 1

// stage is what an event's script acts on.
type stage struct {
	options  *options
	cluster  *drill.Machines
	machines int
	note     func(what string)
}

func (s *stage) kill(context.Context) error {
	s.note("a machine is killed")
	s.cluster.Kill(victim)
	return nil
}

func (s *stage) killAndRestart(ctx context.Context) error {
	if err := s.kill(ctx); err != nil {
		return err
	}
	if err := proc.Pause(ctx, s.options.down); err != nil {
		return err
	}

	s.note("it starts again")
	return s.cluster.Start(ctx, victim)
}

// crashLoop lets the machine live longer each time, so that the kills meet different phases of its refill.
func (s *stage) crashLoop(ctx context.Context) error {
	for life := time.Second; life <= 8*time.Second; life *= 2 {
		if err := s.killAndRestart(ctx); err != nil {
			return err
		}
		if err := proc.Pause(ctx, life); err != nil {
			return err
		}
	}
	return s.killAndRestart(ctx)
}

func (s *stage) freeze(ctx context.Context) error {
	s.note("a machine is frozen")
	defer s.note("it continues")
	return s.cluster.Freeze(ctx, victim, s.options.frozen)
}

func (s *stage) loseZone(context.Context) error {
	var zone []int
	for machine := victim; machine < s.machines; machine += drill.Zones {
		zone = append(zone, machine)
	}

	s.note("a zone is killed")
	s.cluster.Kill(zone...)
	return nil
}

func (s *stage) join(ctx context.Context) error { return s.cluster.Join(ctx) }

func (s *stage) drain(ctx context.Context) error {
	return s.cluster.Drain(ctx, victim, drill.MoveLimit)
}

func (s *stage) preempt(ctx context.Context) error {
	return s.cluster.Drain(ctx, victim, s.options.busy.grace)
}

func (s *stage) restartInTurn(ctx context.Context) error {
	for machine := range s.machines {
		if err := s.cluster.Restart(ctx, machine); err != nil {
			return err
		}
		s.note("a machine is back")
	}
	return nil
}

func (s *stage) restartInPlace(ctx context.Context) error { return s.cluster.RestartInPlace(ctx) }
