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
	must(t, os.WriteFile(filepath.Join(dir, "recorder_test.go"), []byte(lister), 0o600))
	run(t, []string{"COMMANDS_FILE=" + list}, "go", "test", "-C", dir, "-vet=off", "-run=^TestListCommands$")
	r.write(t, "commands.txt", "# The commands and flags that commit "+r.commit+" released, each flag with a value of its type.\n"+
		"# \"a = b\" says that a is another name of b.\n"+readText(t, list))
}

// setting is a configuration key with a value.
type setting struct{ key, variable, value string }

// recordKeys records each key that the release's configuration page lists, with its example and
// with every value of a choice. Some exclude or need others, so they come in sets that are valid.
func recordKeys(t *testing.T, r release) {
	var examples, choices []setting
	for _, section := range strings.Split(readText(t, r.source, "docs/reference/configuration.md"), "\n### ")[1:] {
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
	for _, lines := range acceptedSets(t) {
		var set []setting
		var secrets []string
		for _, line := range lines {
			switch fields := strings.Split(line, "\t"); {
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
		t.Errorf("the release has ten secrets or more, but %d were tried", tried)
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

func TestReleasedKeysAreAcceptedFromEverySourceOrInTheChangelog(t *testing.T) {
	for _, lines := range acceptedSets(t) {
		acceptKeys(t, lines)
	}
}

// acceptedSets returns the recorded sets of lines, less those that are refused today. It reports these.
func acceptedSets(t *testing.T) (sets [][]string) {
	changes := readChangelog(t)

	for _, text := range strings.Split(readText(t, recordDir, "keys.tsv"), "\n\n")[1:] {
		lines := strings.Split(strings.TrimSuffix(text, "\n"), "\n")

		var set []setting
		for _, line := range lines {
			fields := strings.Split(line, "\t")
			set = append(set, setting{key: fields[0], value: fields[2]})
		}

		_, faults := show(t, current, set)
		sets = append(sets, slices.DeleteFunc(lines, func(line string) bool {
			key, _, _ := strings.Cut(line, "\t")
			fault := regexp.MustCompile(`: (unknown \w+ ")?` + key + `[:"].*`).FindString(faults)
			if fault != "" {
				changes.broke(t, key, fault)
			}

			return fault != ""
		}))
	}

	return sets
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
				readChangelog(t).broke(t, key, fmt.Sprintf("from %s it is %q, and was %q", source, got[key], want[key]))
			}
		}
	}
}
