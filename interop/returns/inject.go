package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

// inject takes a machine away for the length of a fault, brings it back, and notes the instants in f.
func (r *run) inject(ctx context.Context, f *fault) error {
	if f.kind == drop {
		if err := r.site.network.PinNeighbours(ctx, f.machine, true); err != nil {
			return err
		}
	}

	r.doors.asleep.Store(true)
	defer r.doors.asleep.Store(false)

	f.began = r.clock.now()
	if err := r.site.strike(ctx, f); err != nil {
		return err
	}
	f.struck = r.clock.now()

	// The time in which a node stops in order excuses nothing, and is no part of its absence.
	if f.kind == restart {
		if err := r.site.awaitExit(ctx, f.machine); err != nil {
			return err
		}
	}

	away, cancel := context.WithTimeout(ctx, f.length)
	f.replaced = r.watch.awaitReplacement(away, f.machine)
	<-away.Done()
	cancel()

	f.healed = r.clock.now()
	return r.site.heal(ctx, f)
}

// strike returns as soon as the fault has taken effect, since every change until then may be undone.
func (s *site) strike(ctx context.Context, f *fault) error {
	node := s.nodes[f.machine]

	switch f.kind {
	case freeze:
		return s.freeze(ctx, f.machine)
	case drop:
		return s.network.SetForwarding(ctx, f.machine, false)
	case unplug:
		return s.network.SetLink(ctx, f.machine, false)
	case crash:
		node.Kill()
	case restart:
		node.Signal(syscall.SIGTERM)
	}

	return nil
}

func (s *site) heal(ctx context.Context, f *fault) error {
	switch f.kind {
	case freeze:
		s.thaw()
		return nil
	case drop:
		return errors.Join(s.network.SetForwarding(ctx, f.machine, true), s.network.PinNeighbours(ctx, f.machine, false))
	case unplug:
		return s.network.SetLink(ctx, f.machine, true)
	default:
		return s.startNode(ctx, f.machine)
	}
}

// freeze waits until the node stands still. On a busy machine, its threads run on for a while after the signal.
func (s *site) freeze(ctx context.Context, machine int) (err error) {
	node := s.nodes[machine]
	if s.thaw, err = node.Freeze(); err != nil {
		return err
	}

	return proc.PollEach(ctx, time.Millisecond, stopLimit, func(context.Context) error {
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", node.PID()))
		if err == nil && !bytes.Contains(status, []byte("State:\tT")) {
			return fmt.Errorf("%s runs after SIGSTOP", node.Addr)
		}
		return err
	})
}

// awaitExit waits for a node that has got SIGTERM, and wants it to succeed.
func (s *site) awaitExit(ctx context.Context, machine int) error {
	ctx, cancel := context.WithTimeout(ctx, stopLimit)
	defer cancel()

	node := s.nodes[machine]
	defer node.Kill()

	if err := node.Wait(ctx); err != nil {
		return err
	}
	if state := node.Ended(); !state.Success() {
		return fmt.Errorf("%s has ended with %v after SIGTERM", node.Addr, state)
	}

	return nil
}
