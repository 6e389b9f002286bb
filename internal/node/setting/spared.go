package setting

import (
	"cmp"
	"fmt"
	"strings"
)

// MaxSparedPercent bounds spared-collections, so that other keys can stay long enough to be read.
const MaxSparedPercent = 90

// sparedCollections stores 0 as -1, because a zero field would select the default.
func sparedCollections(p *float64) Kind {
	k := converted(p, 0, MaxSparedPercent, func(n int) float64 { return cmp.Or(float64(n)/100, -1) })
	k.Type = "per cent"
	k.Limit = fmt.Sprintf("0%% to %d%%", MaxSparedPercent)

	set := k.set
	k.set = func(s string) (string, error) { return set(strings.TrimSpace(strings.TrimSuffix(s, "%"))) }

	const most = MaxSparedPercent / 100.0
	return k.checked(func() error {
		return unless(*p <= most, "%v is out of range; choose a fraction up to %v, or a negative one for none", *p, most)
	})
}
