package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestPrintedRulesGiveTheSameRulesInAFile(t *testing.T) {
	if testing.Short() {
		t.Skip("real processes")
	}

	var addr string
	cli := func(code int, words string, args ...string) string {
		stdout, stderr := runTo(t, code, command(t, nil, append(strings.Fields(words+" --addr "+addr), args...)...))
		return stdout + stderr
	}
	serve := func(yaml string) {
		file := filepath.Join(t.TempDir(), "ring.yaml")
		if err := os.WriteFile(file, []byte(yaml), 0o600); err != nil {
			t.Fatal(err)
		}

		addr = devAddr(freePorts(t, 1))
		start(t, command(t, nil, "serve", "--single", "--addr", addr, "--max-memory", "16mb", "--config", file))
		cli(0, "cluster wait --healthy --timeout 1m")
	}

	serve("key-classes:\n  - filed high \"a;b\"*\ncompress: []\n")
	odd := []string{`*`, `"one"`, `"quota=1"*`, `db3:"it's; #${HOME}: \"\\\n\xff键"*`}
	for _, pattern := range odd {
		for _, order := range [][2]string{{"PROTECT", " collapse=1s yield=on"}, {"COMPRESS", ""}, {"HOT RULE", " never"}} {
			call(t, addr, fmt.Sprintf("RING %s SET %q", order[0], pattern+order[1]))
		}
	}
	contains(t, cli(0, "classes set odd high quota=1234567", odd...), "filed", "config", "quota=1234567")
	contains(t, cli(exitUsage, "classes set logins session:*"), "the word high")
	contains(t, cli(0, "cluster status"), "odd: 0b of 1.2mb")

	printed := cli(0, "config rules")
	if n := strings.Count(printed, "set by command"); n != 1+3*len(odd) {
		t.Fatalf("%d rules were set:\n%s", n, printed)
	}

	serve(printed)
	if again := cli(0, "config rules"); again != strings.ReplaceAll(printed, "set by command", "configured") {
		t.Errorf("the file\n%s\ngives\n%s", printed, again)
	}
	contains(t, cli(0, "protect rule list"), "(config)")
}
