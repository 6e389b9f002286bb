package main

import (
	"fmt"
	"io"
	"strings"
)

// times writes what each test that passed has cost, as lines of package, name and seconds.
// The command slowtests reads them.
type times struct {
	w io.Writer

	// subtests has the tests that are running, each with the cost of its subtests that have ended.
	subtests map[testID]float64
}

type testID struct{ pkg, name string }

func newTimes(w io.Writer) *times {
	return &times{w: w, subtests: map[testID]float64{}}
}

func (t *times) take(e event) {
	if e.Test == "" {
		return
	}

	id := testID{e.Package, e.Test}
	switch e.Action {
	case "run":
		t.subtests[id] = 0
	case "pass", "fail", "skip":
		t.end(id, e)
	}
}

func (t *times) end(id testID, e event) {
	// Go stops a test's clock before its parallel subtests run, so its own time can be almost zero.
	cost := max(e.Elapsed, t.subtests[id])
	delete(t.subtests, id)

	if parent, found := t.parentOf(id); found {
		t.subtests[parent] += cost
	} else if e.Action == "pass" { // a test that failed or was skipped may have ended early
		fmt.Fprintf(t.w, "%s %s %.2f\n", id.pkg, id.name, cost)
	}
}

// parentOf finds the running test that started this one. A subtest's own name may contain slashes.
func (t *times) parentOf(id testID) (testID, bool) {
	for {
		slash := strings.LastIndexByte(id.name, '/')
		if slash < 0 {
			return testID{}, false
		}

		id.name = id.name[:slash]
		if _, running := t.subtests[id]; running {
			return id, true
		}
	}
}
