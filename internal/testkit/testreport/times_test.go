package main

import (
	"io"
	"strings"
	"testing"
)

func TestTimesCountParallelSubtestsAndOnlyPasses(t *testing.T) {
	const events = `
{"Action":"run","Package":"m/a","Test":"TestParallel"}
{"Action":"run","Package":"m/b","Test":"TestParallel"}
{"Action":"run","Package":"m/a","Test":"TestParallel/group"}
{"Action":"run","Package":"m/a","Test":"TestParallel/group/a/b"}
{"Action":"run","Package":"m/a","Test":"TestParallel/group/c"}
{"Action":"pass","Package":"m/a","Test":"TestParallel/group/a/b","Elapsed":2}
{"Action":"pass","Package":"m/a","Test":"TestParallel/group/c","Elapsed":1}
{"Action":"pass","Package":"m/a","Test":"TestParallel/group","Elapsed":0}
{"Action":"pass","Package":"m/a","Test":"TestParallel","Elapsed":0.01}
{"Action":"pass","Package":"m/b","Test":"TestParallel","Elapsed":0.02}
{"Action":"run","Package":"m/a","Test":"TestSequential"}
{"Action":"run","Package":"m/a","Test":"TestSequential/one"}
{"Action":"pass","Package":"m/a","Test":"TestSequential/one","Elapsed":1}
{"Action":"pass","Package":"m/a","Test":"TestSequential","Elapsed":1.5}
{"Action":"run","Package":"m/a","Test":"TestFails"}
{"Action":"fail","Package":"m/a","Test":"TestFails","Elapsed":0.1}
{"Action":"run","Package":"m/a","Test":"TestSkips"}
{"Action":"skip","Package":"m/a","Test":"TestSkips","Elapsed":0}
{"Action":"pass","Package":"m/a","Elapsed":5}
`
	var got strings.Builder
	r := report{w: io.Discard, times: newTimes(&got)}
	if err := r.read(strings.NewReader(events)); err != nil {
		t.Fatal(err)
	}

	const want = "m/a TestParallel 3.00\nm/b TestParallel 0.02\nm/a TestSequential 1.50\n"
	if got.String() != want {
		t.Errorf("got\n%swant\n%s", &got, want)
	}
}
