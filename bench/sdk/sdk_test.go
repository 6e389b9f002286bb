package main

import (
	"bytes"
	"encoding/json"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9/logging"

	"github.com/ringcache/ringcache/bench/internal/report"
	"github.com/ringcache/ringcache/internal/testkit/binarytest"
)

func TestMain(m *testing.M) {
	if os.Getenv(workerEnv) != "" {
		main()
		return
	}
	logging.Disable()
	m.Run()
}

func TestBadArguments(t *testing.T) {
	for _, args := range [][]string{{"-run", "x"}, {"-phase", "0"}, {"-goroutines", "1,0"}, {"speed"}, {"-binary", t.TempDir()}} {
		if err := run(args, io.Discard, io.Discard); err == nil || !strings.Contains(err.Error(), args[0]) {
			t.Errorf("%q: %v", args, err)
		}
	}
}

// Every experiment runs at a tiny size. Only what a busy machine cannot change is checked.
func TestExperiments(t *testing.T) {
	binary := binarytest.Path(t)
	for name := range experiments {
		t.Run(name, func(t *testing.T) { smoke(t, binary, name) })
	}
}

func smoke(t *testing.T, binary, name string) {
	args := strings.Fields("-o json -calls 500 -processes 2 -keys 20 -phase 50ms -goroutines 4 -sizes 64 -rounds 1 -block 5ms")
	var out bytes.Buffer
	if err := run(append(args, "-binary", binary, "-run", name), &out, io.Discard); err != nil {
		t.Fatal(err)
	}
	var got struct{ Results [1]report.Table }
	err := json.Unmarshal(out.Bytes(), &got)
	table := got.Results[0]
	if err != nil || len(table.Rows) < 2 || len(table.Rows[0]) != len(table.Head) {
		t.Fatalf("incomplete table: %v\n%s", err, &out)
	}
	if longTimeout := table.Rows[1]; name == "stampede" && (longTimeout[1] != "1" || longTimeout[2] != "1" || longTimeout[4] != "0") {
		t.Errorf("want one load per cold key and no errors, got %q", longTimeout)
	}
}
