package main

import (
	"context"
	"fmt"
	"slices"
)

// The values of -placement.
const (
	drawnPlacement = "drawn"
	sharded        = "sharded"
	unsharded      = "unsharded"
)

const (
	// unshardedEvery says which seeds draw an unsharded cluster: its multiples.
	unshardedEvery = 4
	// sparedEvery says which of its drawn faults stay with their machine. The others go to the primary.
	sparedEvery = 4
)

func checkPlacement(name string) error {
	if !slices.Contains([]string{drawnPlacement, sharded, unsharded}, name) {
		return fmt.Errorf("-placement must be %s, %s or %s", drawnPlacement, sharded, unsharded)
	}

	return nil
}

// isUnsharded tells the placement of a seed. A script names its machines, and is not drawn.
func (o *options) isUnsharded(seed uint64) bool {
	drawn := (o.placement == drawnPlacement) && (o.script == "")

	return (o.placement == unsharded) || (drawn && (seed%unshardedEvery == 0))
}

// aimAtPrimary lets a drawn fault's machine change places with the primary. Keys never go back to a machine that
// has failed, so most faults would hit a replica otherwise.
func (r *run) aimAtPrimary(ctx context.Context, f *fault) error {
	s := r.site
	if !s.unsharded || (r.options.script != "") || (f.number%sparedEvery == 0) || (f.machine == s.spare) {
		return nil
	}

	primary, err := s.Primary(ctx)
	if (err != nil) || (primary == s.spare) {
		return err
	}

	switch {
	case f.move.kind == atRest:
	case f.move.machine == f.machine:
		f.move.machine = primary
	case f.move.machine == primary:
		f.move.machine = f.machine
	}
	f.machine = primary

	return nil
}

// owners returns the machines that serve keys.
func (s *site) owners(ctx context.Context) ([]int, error) {
	if !s.unsharded {
		return s.running(), nil
	}

	primary, err := s.Primary(ctx)

	return []int{primary}, err
}
