package cli

import (
	"strings"
	"testing"

	"github.com/ringcache/ringcache/cmd/cli/internal/config"
)

func helpOf(t *testing.T, args ...string) string {
	t.Helper()
	var out strings.Builder
	root := newRoot()
	root.SetOut(&out)
	root.SetArgs(args)
	if err := root.Execute(); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestLaboratoryToolsStandApart(t *testing.T) {
	everyday, laboratory, _ := strings.Cut(helpOf(t, "--help"), "Laboratory")
	contains(t, everyday, "\n  dev ", "\n  serve ", "\n  top ", "\n  why ", "\n  completion ")
	contains(t, laboratory, "\n  bench ", "\n  drill ", "\n  placement ", "\n  replay ")
	if strings.Contains(laboratory, "Additional Commands") {
		t.Errorf("a command is in no group:\n%s", laboratory)
	}
}

func TestHelpOfServeIsShortAndComplete(t *testing.T) {
	short, long := helpOf(t, "serve", "--help"), helpOf(t, "serve", "--help-all")
	if words := len(strings.Fields(short)); words > 900 {
		t.Errorf("the help has %d words", words)
	}
	for _, k := range config.Keys() {
		contains(t, short, "--"+k.Name, k.Group)
		contains(t, strings.Join(strings.Fields(long), " "), k.Usage)
	}
	for line := range strings.Lines(short + long + helpOf(t, "proxy", "--help") + helpOf(t, "why", "--help")) {
		if len(line) > helpWidth+10 {
			t.Errorf("too long: %s", line)
		}
	}
}

func TestHelpNamesPagesThatCannotBeFound(t *testing.T) {
	for _, name := range []string{"serve", "cluster", "why"} {
		contains(t, helpOf(t, name, "--help"), "/usr/share/doc/ringcache")
	}
}
