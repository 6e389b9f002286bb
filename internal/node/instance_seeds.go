package node

import (
	"context"
)

// Discovery is ringcache.Discovery.
type Discovery = interface {
	Seeds(context.Context) ([]string, error)
}

// allSeeds joins the fixed seeds with those of the user's Discovery.
type allSeeds struct {
	fixed []string
	more  Discovery
}

// Source returns the discovery without the fixed seeds, which hide its failures.
func (s allSeeds) Source() Discovery { return s.more }

func (s allSeeds) Seeds(ctx context.Context) ([]string, error) {
	all := append([]string(nil), s.fixed...)
	if s.more == nil {
		return all, nil
	}
	found, err := s.more.Seeds(ctx)
	if len(all) > 0 {
		err = nil // the fixed seeds stand without the others
	}
	return append(all, found...), err
}
