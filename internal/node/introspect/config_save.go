package introspect

import (
	"errors"
	"strings"
)

// There are no periodic snapshots. But Redis also saves at a stop exactly if it has save points, and that
// much of the parameter save holds here.

// SavePoints returns the present value of save.
func (s *Service) SavePoints() string { return *s.config.save.Load() }

func (s *Service) setSavePoints(points string) { s.config.save.Store(&points) }

func (s *Service) parseSavePoints(text string) (string, error) {
	points := strings.Fields(text)

	switch {
	case len(points)%2 != 0 || strings.Trim(text, "0123456789 ") != "":
		return "", errors.New(`takes pairs of seconds and changes, or "" to keep nothing`)
	case len(points) > 0 && s.o.Save == "":
		return "", errors.New("can't set immutable config: the node was not started with a usable dir and save points")
	}

	return strings.Join(points, " "), nil
}
