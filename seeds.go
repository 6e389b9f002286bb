package ringcache

import (
	"context"
)

// seeds joins the fixed seeds with those of the user's Discovery.
type seeds struct {
	fixed []string
	more  Discovery
}

// Source returns the discovery without the fixed seeds, which hide its failures.
func (s seeds) Source() Discovery { return s.more }

func (s seeds) Seeds(ctx context.Context) ([]string, error) {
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
