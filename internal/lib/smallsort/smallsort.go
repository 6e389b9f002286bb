// Package smallsort owns sorting with little code. The sorts of package slices are compiled anew for
// each type, which adds about 20 KB to every program that embeds a node. These share one, but
// allocate for two or more elements, so they are never for a request. It keeps no state.
package smallsort

import (
	"iter"
	"slices"
	"sort"
)

// Sort is slices.SortFunc.
func Sort[T any](list []T, compare func(a, b T) int) {
	if len(list) > 1 {
		sort.Slice(list, func(i, j int) bool { return compare(list[i], list[j]) < 0 })
	}
}

// Stable is slices.SortStableFunc.
func Stable[T any](list []T, compare func(a, b T) int) {
	if len(list) > 1 {
		sort.SliceStable(list, func(i, j int) bool { return compare(list[i], list[j]) < 0 })
	}
}

// Sorted is slices.SortedFunc.
func Sorted[T any](all iter.Seq[T], compare func(a, b T) int) []T {
	list := slices.Collect(all)
	Sort(list, compare)

	return list
}
