package deploy

import (
	"bytes"
	"encoding/json"
	"os/exec"
	"strings"
	"testing"
)

// application runs testdata/application.py, after a prefix of its command line. No call may have failed at the end.
func application(t *testing.T, prefix []string, host, password string) (end func()) {
	var stdout, stderr bytes.Buffer
	words := append(prefix, "/usr/bin/python3", "testdata/application.py", host, password)
	cmd := exec.CommandContext(t.Context(), words[0], words[1:]...)
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr

	stdin, err := cmd.StdinPipe()
	check(t, err)
	check(t, cmd.Start())

	return func() {
		t.Helper()

		check(t, stdin.Close())
		if err := cmd.Wait(); err != nil {
			t.Fatalf("%v: %s", err, &stderr)
		}

		var result struct {
			Calls    int
			Failures []string
		}
		check(t, json.Unmarshal(stdout.Bytes(), &result))
		t.Logf("at %s, %d of %d calls have failed", host, len(result.Failures), result.Calls)
		if len(result.Failures) > 0 || result.Calls == 0 {
			t.Errorf("%.2000s", strings.Join(result.Failures, "\n"))
		}
	}
}
