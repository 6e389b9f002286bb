package report

import "iter"

// Turns yields each round and whose turn it is, in the order A B C, C B A. The speed of a machine drifts, and
// so meets all alike.
func Turns(rounds, entrants int) iter.Seq2[int, int] {
	return func(yield func(round, entrant int) bool) {
		for round := range rounds {
			for i := range entrants {
				if round%2 == 1 {
					i = entrants - 1 - i
				}
				if !yield(round, i) {
					return
				}
			}
		}
	}
}

// Ratios divides round by round, so that a slow moment of the machine cancels out.
func Ratios(ours, theirs []float64) []float64 {
	ratios := make([]float64, len(ours))
	for i := range ours {
		ratios[i] = ours[i] / theirs[i]
	}

	return ratios
}

// Each returns one figure of all turns.
func Each[T any](turns []T, figure func(T) float64) []float64 {
	values := make([]float64, len(turns))
	for i, turn := range turns {
		values[i] = figure(turn)
	}

	return values
}
