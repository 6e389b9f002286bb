package main

import (
	"context"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/testkit/machines"
)

const respawnDelay = 100 * time.Millisecond // systemd's default

// usualEvents ends with the one that empties Valkey, which saves the time of filling it again.
var usualEvents = []string{"normal", "restart", "kill", "silent", "respawn"}

var eventTitles = map[string]string{
	"normal":  "normal operation",
	"restart": "rolling restart",
	"kill":    "kill",
	"silent":  "dead machine",
	"respawn": "crash, back at once",
}

// undergo returns when the event is over and the site has settled.
func (s *site) undergo(ctx context.Context, o *options, event string) error {
	switch event {
	case "restart":
		return s.restartAll(ctx)
	case "kill":
		return s.losePrimary(ctx, machines.Crash, o.away)
	case "silent":
		return s.losePrimary(ctx, machines.PowerLoss, o.away)
	case "respawn":
		return s.losePrimary(ctx, machines.Crash, respawnDelay)
	default:
		return proc.Pause(ctx, o.calm)
	}
}

func (s *site) losePrimary(ctx context.Context, fault machines.Fault, away time.Duration) error {
	primary, err := s.Primary(ctx)
	if err != nil {
		return err
	}

	if _, err := s.Strike(ctx, fault, primary); err != nil {
		return err
	}
	if err := proc.Pause(ctx, away); err != nil {
		return err
	}
	if err := s.Heal(ctx, fault, primary); err != nil {
		return err
	}

	return s.settle(ctx)
}
