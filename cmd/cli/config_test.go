package cli

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A file for several machines without its secret could never pass the check,
// although the secret belongs into the environment.
func TestConfigCheckTakesSecretsFromTheEnvironment(t *testing.T) {
	file := filepath.Join(t.TempDir(), "ring.yaml")
	if err := os.WriteFile(file, []byte("addr: 10.0.0.2:7001\nseeds: [10.0.0.1:7001]\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	_, errOut := runTo(t, exitUsage, command(t, nil, "config", "check", file))
	contains(t, errOut, "cluster-secret", "RINGCACHE_CLUSTER_SECRET")
	out, _ := runTo(t, exitOK, command(t, []string{"RINGCACHE_CLUSTER_SECRET=a long random string", "RINGCACHE_NONSENSE=1"}, "config", "check", file))
	contains(t, out, "is valid")
}

func TestCommandLineSlipsGetAHint(t *testing.T) {
	for line, want := range map[string]string{
		"serv --addr x":                "did you mean `ringcache serve`?",
		"cluster stauts --addr x":      "did you mean `ringcache cluster status`?",
		"status":                       "did you mean `ringcache cluster status`?",
		"cluster remove x":             "did you mean `ringcache cluster drain`?",
		"cluster status --json":        "did you mean -o json?",
		"cluster status -p 7001":       "did you mean --addr HOST:PORT?",
		"config show -addr x":          "did you mean --addr?",
		"config show --port 1":         "did you mean --addr?",
		"config show --requirepass=x":  "did you mean --password?",
		"config show --confg x":        "did you mean --config?",
		"config show main.go":          "did you mean --config main.go",
		"config show --gossip-tcp off": "--gossip-tcp=false",
	} {
		root := newRoot()
		root.SetArgs(strings.Fields(line))
		err := root.Execute()
		if coded, ok := errors.AsType[*codedError](err); !ok || coded.code != exitUsage || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", line, err, want)
		}
	}
}
