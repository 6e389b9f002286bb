package published

import (
	"slices"
	"strconv"
	"strings"
)

// Spread gives the median of some runs, and their range in brackets unless all look the same.
func Spread(values []float64, decimals int) string {
	if len(values) == 0 {
		return ""
	}

	least := Number(slices.Min(values), decimals)
	most := Number(slices.Max(values), decimals)
	if least == most {
		return least
	}

	return Number(Median(values), decimals) + " (" + least + "–" + most + ")"
}

// Median needs at least one value.
func Median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

// Number rounds a value, and separates its thousands.
func Number(value float64, decimals int) string {
	text := strconv.FormatFloat(value, 'f', decimals, 64)
	whole, _, _ := strings.Cut(text, ".")
	sign := strings.Count(whole, "-")

	for at := len(whole) - 3; at > sign; at -= 3 {
		text = text[:at] + "," + text[at:]
	}

	return text
}
