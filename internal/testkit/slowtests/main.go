// Command slowtests owns scripts/slow-tests.txt, the list of the tests that `make test` leaves out.
// It rewrites the list from the timings that earlier runs have left in bin/, and must be started in the
// project's root.
//
// It never runs a test, and it starts no goroutine.
package main

import (
	"fmt"
	"io/fs"
	"os"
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
	for _, t := range candidates {
		cost, timed := seconds[t]
		if !guarantees[t] && isSlow(listed[t], timed, cost) {
			slow = append(slow, t)
		}
	}

	return formatList(slow), nil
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
