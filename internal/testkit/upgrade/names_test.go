package upgrade

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestOldProgramCompilesAndRuns(t *testing.T) {
	if out := run(t, nil, "go", "run", "./testdata/program"); out != "ok\n" {
		t.Error(out)
	}
}

// recorded returns the lines of the files that match a pattern, without comments.
func recorded(t *testing.T, pattern string) (lines []string) {
	t.Helper()
	files, _ := filepath.Glob("testdata/" + pattern)
	for _, file := range files {
		text, err := os.ReadFile(file)
		must(t, err)
		for line := range strings.Lines(string(text)) {
			if !strings.HasPrefix(line, "#") {
				lines = append(lines, strings.TrimSpace(line))
			}
		}
	}
	if len(lines) == 0 {
		t.Fatalf("nothing is recorded in %s", pattern)
	}
	return lines
}

// With --help a command parses its flags and their values, but does not run.
func TestOldCommandsAndFlagsAreAccepted(t *testing.T) {
	lines := slices.Concat(recorded(t, "commands-*.txt"), recorded(t, "releases/*/commands.txt"))
	slices.Sort(lines)

	for _, line := range slices.Compact(lines) { // releases have lines in common
		command, _, _ := strings.Cut(line, " -")
		if alias, name, ok := strings.Cut(line, " = "); ok {
			line, command = alias, name
		}
		out := run(t, nil, current, append(strings.Fields(line), "--help")...)
		if !strings.Contains(out, "Usage:\n  ringcache "+command+" ") {
			t.Errorf("%q is not a command any more", command)
		}
	}
}

func TestOldKeysAreAcceptedFromEverySource(t *testing.T) {
	// These two cannot be combined, so each is left out once.
	for _, without := range []string{"users\t", "aclfile\t"} {
		acceptKeys(t, slices.DeleteFunc(recorded(t, "keys-*.tsv"), func(line string) bool { return strings.HasPrefix(line, without) }))
	}
	eachRelease(t, func(t *testing.T, dir string) {
		for _, set := range strings.Split(readText(t, dir, "keys.tsv"), "\n\n")[1:] {
			acceptKeys(t, strings.Split(strings.TrimSuffix(set, "\n"), "\n"))
		}
	})
}

// acceptKeys gives recorded lines to "config show" together.
func acceptKeys(t *testing.T, lines []string) {
	var yaml []byte
	var env, flags []string
	want := map[string]string{}
	for _, line := range lines {
		f := strings.Split(line, "\t")
		key, variable, value, shown := f[0], f[1], f[2], f[3]
		yaml = fmt.Appendf(yaml, "%s: %q\n", key, value)
		env = append(env, variable+"="+value)
		flags = append(flags, "--"+key+"="+value)
		want[key] = shown
	}
	file := filepath.Join(t.TempDir(), "ring.yaml")
	must(t, os.WriteFile(file, yaml, 0o600))
	for source, in := range map[string]struct{ env, flags []string }{
		"flags":            {flags: flags},
		"variables":        {env: env},
		"--config":         {flags: []string{"--config", file}},
		"RINGCACHE_CONFIG": {env: []string{"RINGCACHE_CONFIG=" + file}},
	} {
		var entries []struct{ Key, Value, Origin string }
		out := run(t, in.env, current, append([]string{"config", "show", "-o", "json"}, in.flags...)...)
		must(t, json.Unmarshal([]byte(out), &entries))
		got := map[string]string{}
		for _, e := range entries {
			if e.Origin != "default" {
				got[e.Key] = e.Value
			}
		}
		for key := range want {
			if got[key] != want[key] {
				t.Errorf("%s: %s is %q, was %q", source, key, got[key], want[key])
			}
		}
	}
}
