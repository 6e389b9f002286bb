package upgrade

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func recordCommands(t *testing.T, r release) {
	lister := readText(t, "testdata/recorder/commands_test.go")
	dir, list := filepath.Join(r.source, "cmd/cli"), filepath.Join(t.TempDir(), "commands.txt")
	if _, err := os.Stat(dir); err == nil {
		lister = strings.Replace(lister, "package main", "package cli", 1)
	} else { // up to 0.1.0
		dir = filepath.Join(r.source, "cmd/ringcache")
	}
	must(t, os.WriteFile(filepath.Join(dir, "recorder_test.go"), []byte(lister), 0o600))
	run(t, []string{"COMMANDS_FILE=" + list}, "go", "test", "-C", dir, "-vet=off", "-run=^TestListCommands$")
	r.write(t, "commands.txt", "# The commands and flags that commit "+r.commit+" released, each flag with a value of its type.\n"+
		"# \"a = b\" says that a is another name of b.\n"+readText(t, list))
}

// setting is a configuration key with a value.
type setting struct{ key, variable, value string }

// configurationPage returns the release's reference of keys. Releases up to c39995a have it
// directly in docs.
func configurationPage(t *testing.T, r release) string {
	const page = "docs/reference/configuration.md"
	if _, err := os.Stat(filepath.Join(r.source, page)); err != nil {
		return readText(t, r.source, filepath.Join("docs", "configuration.md"))
	}
	return readText(t, r.source, page)
}

// recordKeys records each key that the release's configuration page lists, with its example and
// with every value of a choice. Some exclude or need others, so they come in sets that are valid.
func recordKeys(t *testing.T, r release) {
	var examples, choices []setting
	for _, section := range strings.Split(configurationPage(t, r), "\n### ")[1:] {
		find := func(pattern string) []string { return regexp.MustCompile(pattern).FindStringSubmatch(section) }
		example := find("- example: `([^:]+): ([^`]*)`")
		variable := "RINGCACHE_" + strings.ToUpper(strings.ReplaceAll(example[1], "-", "_"))
		s := setting{example[1], variable, example[2]}
		if strings.HasSuffix(s.key, "-file") && s.value == "" {
			continue // another way to give a secret; see TestReleasedSecretsCanBeGivenAsFiles
		}
		examples = append(examples, s)
		if kind := find("- kind: (?:one of|switch) `(.*)`"); kind != nil {
			for value := range strings.SplitSeq(kind[1], "`, `") {
				if value != s.value {
					choices = append(choices, setting{s.key, s.variable, value})
				}
			}
		}
	}
	var sets [][]setting
	for pending := slices.Concat(examples, choices); len(pending) > 0; {
		set := validSet(t, r.binary, pending, examples)
		sets = append(sets, set)
		pending = slices.DeleteFunc(pending, func(s setting) bool { return slices.Contains(set, s) })
	}
	text := "# The keys that commit " + r.commit + " released: key, variable, a value, and what \"config show\" printed for it.\n" +
		"# The lines between two empty ones are valid together.\n"
	for _, set := range sets {
		shown, _ := show(t, r.binary, set)
		text += "\n"
		for _, s := range set {
			text += strings.Join([]string{s.key, s.variable, s.value, shown[s.key]}, "\t") + "\n"
		}
	}
	r.write(t, "keys.tsv", text)
	all, _ := show(t, r.binary, nil)
	if len(all) != len(examples) {
		t.Errorf("the release has %d keys, but its configuration page has %d", len(all), len(examples))
	}
}

func TestReleasedSecretsCanBeGivenAsFiles(t *testing.T) {
	tried := 0
	for lines := range strings.SplitSeq(readText(t, releasesDir, firstThatKeeps, "keys.tsv"), "\n\n") {
		var set []setting
		var secrets []string
		for line := range strings.SplitSeq(lines, "\n") {
			switch fields := strings.Split(line, "\t"); {
			case len(fields) < 4:
			case fields[3] == "(set)":
				file := filepath.Join(t.TempDir(), "secret")
				must(t, os.WriteFile(file, []byte(fields[2]+"\n"), 0o600))
				set = append(set, setting{key: fields[0] + "-file", value: file})
				secrets = append(secrets, fields[0])
			default:
				set = append(set, setting{key: fields[0], value: fields[2]})
			}
		}

		shown, faults := show(t, current, set)
		for _, key := range secrets {
			tried++
			if shown[key] != "(set)" {
				t.Errorf("%s-file gives %q: %s", key, shown[key], faults)
			}
		}
	}

	if tried < 10 {
		t.Errorf("the release has ten secrets, but %d were tried", tried)
	}
}

// validSet returns some of the pending settings, with those examples that they need.
func validSet(t *testing.T, binary string, pending, examples []setting) []setting {
	var set []setting
	for _, s := range pending {
		if !slices.ContainsFunc(set, func(other setting) bool { return other.key == s.key }) {
			set = append(set, s)
		}
	}
	for len(set) > 0 {
		_, faults := show(t, binary, set)
		if faults == "" {
			return set
		}
		before := len(set)
		set = slices.DeleteFunc(set, func(s setting) bool { return strings.Contains(faults, ": "+s.key+": ") })
		if len(set) == before {
			t.Fatal("a fault names no key: " + faults)
		}
	}
	for _, needed := range examples {
		set = []setting{pending[0], needed}
		if _, faults := show(t, binary, set); faults == "" {
			return set
		}
	}
	t.Fatalf("%s: %s is not valid alone, nor with the example of any other key", pending[0].key, pending[0].value)
	return nil
}

// show returns what "config show" prints for each key, or else its faults.
func show(t *testing.T, binary string, set []setting) (shown map[string]string, faults string) {
	var yaml []byte
	for _, s := range set {
		yaml = fmt.Appendf(yaml, "%s: %q\n", s.key, s.value)
	}
	file := filepath.Join(t.TempDir(), "ring.yaml")
	must(t, os.WriteFile(file, yaml, 0o600))
	var stderr strings.Builder
	cmd := exec.Command(binary, "config", "show", "-o", "json", "--config", file)
	cmd.Env, cmd.Stderr = []string{}, &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, cmp.Or(stderr.String(), err.Error())
	}
	var entries []struct{ Key, Value string }
	must(t, json.Unmarshal(out, &entries))
	shown = map[string]string{}
	for _, e := range entries {
		shown[e.Key] = e.Value
	}
	return shown, ""
}
