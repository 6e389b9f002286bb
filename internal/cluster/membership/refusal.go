package membership

import (
	"context"
	"errors"

	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// Refusal contacts each seed once, and joins none. It returns the error of Join if some refuse this node and none accepts
// it. Seeds that do not answer say nothing, and neither does a discovery that fails.
func Refusal(ctx context.Context, self topology.Member, d Discovery, p Prober) error {
	seeds, _ := d.Seeds(ctx)
	unstarted := &Membership{o: Options{Self: self, Prober: p}}
	failed := &seedsError{}

	for _, r := range unstarted.contact(ctx, seeds[:min(len(seeds), MaxSeeds)], func(*seedResult) {}) {
		switch {
		case r.own:
		case (r.err == nil) || errors.Is(r.err, ErrNoGossip):
			return nil
		default:
			failed.add(r.seed, r.err)
		}
	}

	if len(failed.refusals) == 0 {
		return nil
	}

	return failed
}
