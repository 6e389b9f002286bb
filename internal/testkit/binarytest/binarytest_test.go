package binarytest

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

const callerEnv = "NOCACHE_CALLER"

// NoCache relies on how the go command works, so this asks the real one.
func TestBrokenProgramPassedFromTheCache(t *testing.T) {
	NoCache()

	for caller, wantCached := range map[string]bool{"Test": false, "TestMain": false, "nobody": true} {
		var out []byte
		for range 2 {
			cmd := exec.Command("go", "test", "-vet=off", "./testdata/caller")
			cmd.Env = append(os.Environ(), callerEnv+"="+caller)

			var err error
			if out, err = cmd.CombinedOutput(); err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
		}

		if strings.Contains(string(out), "(cached)") != wantCached {
			t.Errorf("%s calls NoCache, and the second run prints %s", caller, out)
		}
	}
}
