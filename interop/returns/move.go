package main

import (
	"context"
	"fmt"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/testkit/machines"
)

// moveKind is a planned change in which slots move.
type moveKind string

const (
	atRest   moveKind = ""
	join     moveKind = "join"    // the spare machine starts empty
	drain    moveKind = "drain"   // the spare machine leaves for good
	comeback moveKind = "return"  // a node starts after SIGTERM and an absence
	rollout  moveKind = "rollout" // "cluster restart" has reached a node
)

var moveKinds = []moveKind{join, drain, comeback, rollout}

// row names the faults that began in such a move.
func (k moveKind) row() string { return "in a " + string(k) }

func (k moveKind) isOfSpare() bool { return (k == join) || (k == drain) }

const (
	// absence is how long a node is away before its return, so that keys change meanwhile.
	absence = 5 * time.Second
	// rebuildLimit is how long the others get to complete their replicas without it, if one of them is to fail.
	rebuildLimit = 30 * time.Second
	// firstSlotLimit bounds the wait for a move's first slot. The fault then begins all the same.
	firstSlotLimit = time.Minute
)

// move is the change in which a fault begins.
type move struct {
	kind    moveKind
	machine int
	into    time.Duration // from the first slot that moves to the fault; 0: the fault does not wait for a slot
}

func (m move) String() string { return fmt.Sprintf("%s:%d:%v", m.kind, m.machine+1, m.into) }

// moving is a move that has begun.
type moving struct {
	// machineOut says that the cluster has yet to make up for the move's machine, so a fault of another is the second at once.
	machineOut bool

	over   chan struct{} // closed when the operator's command that follows the move has ended
	cancel context.CancelFunc
}

func (m *moving) lasts() bool {
	select {
	case <-m.over:
		return false
	default:
		return true
	}
}

// stop ends the operator's command. The move goes on.
func (m *moving) stop() {
	m.cancel()
	<-m.over
}

// follow runs an operator's command in the background. Its failure is no matter: a fault is about to upset it.
func (s *site) follow(ctx context.Context, args ...string) *moving {
	ctx, cancel := context.WithCancel(ctx)
	m := &moving{over: make(chan struct{}), cancel: cancel}

	go func() { // ends with ctx
		defer close(m.over)
		_, _ = s.cli(ctx, args...)
	}()

	return m
}

// provideFor adds or removes the spare machine in peace, if a script has not left it as a move needs it.
func (s *site) provideFor(ctx context.Context, m move) error {
	switch {
	case (m.kind == join) && (s.members > s.spare):
		return s.removeSpare(ctx)
	case (m.kind == drain) && (s.members == s.spare):
		s.members++
		return s.Start(ctx, s.spare)
	}

	return nil
}

// removeSpare drains the spare machine. It insists, because a process that has crashed in a drain starts as a member again.
func (s *site) removeSpare(ctx context.Context) error {
	err := proc.PollEach(ctx, time.Second, settleLimit, func(ctx context.Context) error {
		if !s.Runs(s.spare) {
			return nil
		}

		_, err := s.cli(ctx, "cluster", "drain", nodeAddr(s.spare))

		return fmt.Errorf("the spare machine still runs after its drain: %v", err)
	})
	if err != nil {
		return err
	}

	s.members--
	if err := s.AwaitExit(ctx, s.spare); err != nil {
		return err
	}

	return s.Wipe(s.spare)
}

// beginMove returns at the moment at which the fault is to begin.
func (r *run) beginMove(ctx context.Context, f *fault) (*moving, error) {
	s := r.site
	mover := f.move.machine
	witness := (mover + 1) % s.spare

	rebuilt, err := r.leadUpTo(ctx, f)
	if err != nil {
		return nil, err
	}

	before, err := r.watch.slotsOf(ctx, witness, mover)
	if err != nil {
		return nil, err
	}

	var m *moving
	switch f.move.kind {
	case drain:
		m = s.follow(ctx, "cluster", "drain", nodeAddr(mover))
	case rollout:
		m = s.follow(ctx, "cluster", "restart", nodeAddr(mover))
		m.machineOut = true
	default:
		if err := s.Start(ctx, mover); err != nil {
			return nil, err
		}
		m = s.follow(ctx, "cluster", "wait", "--healthy", "--nodes", fmt.Sprint(s.members), "--timeout", settleLimit.String())
		m.machineOut = (f.move.kind == comeback) && !rebuilt
	}

	// Most moves of an unsharded cluster only fill a replica.
	if (f.move.into > 0) && !s.unsharded {
		r.watch.awaitOtherShare(ctx, witness, mover, before)
	}
	_ = proc.Pause(ctx, f.move.into) // if ctx has ended, the fault fails

	return m, nil
}

// leadUpTo does what precedes a move. Before a return, it tells whether the other nodes have completed their replicas.
func (r *run) leadUpTo(ctx context.Context, f *fault) (rebuilt bool, err error) {
	s := r.site
	mover := f.move.machine

	switch f.move.kind {
	case join:
		s.members++
	case rollout:
		if _, err := s.cli(ctx, "cluster", "restart", nodeAddr((mover+1)%s.spare)); err != nil {
			return false, err
		}
		return false, s.awaitReplicated(ctx)
	case comeback:
		if _, err := s.Strike(ctx, machines.Restart, mover); err != nil {
			return false, err
		}
		if err := s.AwaitExit(ctx, mover); err != nil {
			return false, err
		}

		if f.machine != mover {
			_, failure := s.cli(ctx, "cluster", "wait", "--replicated", "--absence", "0", "--timeout", rebuildLimit.String())
			rebuilt = failure == nil
		}

		return rebuilt, proc.Pause(ctx, absence)
	}

	return false, nil
}
