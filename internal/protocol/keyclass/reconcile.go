package keyclass

import (
	"math"
	"slices"
	"strings"

	"github.com/ringcache/ringcache/internal/protocol/keypattern"
)

// Reconcile makes a list that passes CheckTogether from classes of different names that were never checked
// together, such as those of a command and of a file that was edited later. Nobody is there to be
// told no, so it gives up as little as it can: a pattern stays with its first class, quotas shrink
// alike, and only the classes beyond MaxClasses are left out. The result is ordered by name.
func Reconcile(wanted []Class) (classes []Class) {
	taken := map[keypattern.Pattern]bool{}
	for _, c := range wanted {
		var free []keypattern.Pattern
		for _, p := range c.Patterns {
			if !taken[p] {
				free = append(free, p)
			}
			taken[p] = true
		}

		if len(free) > 0 && len(classes) < MaxClasses {
			c.Patterns = free
			classes = append(classes, c)
		}
	}

	slices.SortFunc(classes, func(a, b Class) int { return strings.Compare(a.Name, b.Name) })
	shrinkQuotas(classes)
	return classes
}

func shrinkQuotas(classes []Class) {
	sum := 0.0
	for _, c := range classes {
		sum += c.Percent
	}
	if sum <= MaxPercent {
		return
	}

	// Rounding up keeps a tiny quota from becoming the default one. It adds up to a hundredth for each class.
	const hundredths = 100*MaxPercent - MaxClasses
	for i := range classes {
		classes[i].Percent = math.Ceil(classes[i].Percent/sum*hundredths) / 100
	}
}
