package main

import (
	"testing"

	"github.com/ringcache/ringcache/internal/lab/checker"
)

func TestOnlyTheRecordThatWasWrittenPasses(t *testing.T) {
	sets := recordSets{{Measured: [][]byte{[]byte(`{"depth":3.5}`)}}}

	v, err := checker.Decode(sets.forChecker(7, sets.value(7, 12)))
	if err != nil || v.Key != 7 || v.Version != 12 {
		t.Errorf("version 12 of row 7 was read as %+v, %v", v, err)
	}

	for _, wrong := range [][]byte{nil, sets.value(8, 12), sets.value(7, 12)[1:], []byte(`{"depth":3.6}7.12`)} {
		if sets.forChecker(7, wrong) != nil {
			t.Errorf("%q passes for row 7", wrong)
		}
	}
}
