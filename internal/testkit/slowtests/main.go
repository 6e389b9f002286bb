// Command slowtests owns scripts/slow-tests.txt, the list of the tests that `make test` leaves out.
// It rewrites the list from the timings that earlier runs have left in bin/, and must be started in the
// project's root.
//
// It never runs a test, and it starts no goroutine.
package main

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"slices"
)

const (
	slowFile      = "scripts/slow-tests.txt"
	guaranteeFile = "scripts/guarantee-tests.txt"
)

func main() {
	text, err := generate(os.DirFS("."))
	if err == nil {
		err = os.WriteFile(slowFile, []byte(text), 0o666)
	}

	if err != nil {
		fmt.Fprintln(os.Stderr, "slowtests:", err)
		os.Exit(1)
	}
}

// generate returns the new text of the project's list.
func generate(project fs.FS) (string, error) {
	listed, err := readList(project, slowFile)
	if err != nil {
		return "", err
	}

	guarantees, err := readList(project, guaranteeFile)
	if err != nil {
		return "", err
	}

	seconds, err := readTimes(project)
	if err != nil {
		return "", err
	}

	candidates, err := findTests(project)
	if err != nil {
		return "", err
	}

	var slow []test
	for _, tests := range byDirectory(candidates) {
		own := slices.DeleteFunc(slices.Clone(tests), func(t test) bool {
			cost, timed := seconds[t]
			return guarantees[t] || !isSlow(listed[t], timed, cost)
		})

		if len(own) == len(tests) {
			own = withoutOne(own, listed, seconds)
		}

		slow = append(slow, own...)
	}

	return formatList(slow), nil
}

func byDirectory(tests []test) map[string][]test {
	groups := map[string][]test{}
	for _, t := range tests {
		groups[t.dir] = append(groups[t.dir], t)
	}

	return groups
}

// withoutOne is for a package whose tests are all slow, so that `make test` still runs one of them.
// It prefers one that was not listed before, which keeps the list steady, and among those the quickest.
func withoutOne(tests []test, listed map[test]bool, seconds map[test]float64) []test {
	choice := slices.DeleteFunc(slices.Clone(tests), func(t test) bool { return listed[t] })
	if len(choice) == 0 {
		choice = tests
	}

	quickest := slices.MinFunc(choice, func(a, b test) int { return cmp.Compare(seconds[a], seconds[b]) })

	return slices.DeleteFunc(tests, func(t test) bool { return t == quickest })
}

// A test enters the list above slowAbove seconds, and leaves it below quickBelow. Between the two it stays
// where it is, so that the list does not change with every run and every machine.
const (
	slowAbove  = 1.0
	quickBelow = 0.5
)

func isSlow(listed, timed bool, cost float64) bool {
	switch {
	case !timed:
		return listed
	case listed:
		return cost >= quickBelow
	default:
		return cost > slowAbove
	}
}
