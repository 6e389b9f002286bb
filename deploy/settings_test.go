package deploy

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// manualValues returns the choices, the default and the example of each key in the manual.
func manualValues(t *testing.T) map[string][]string {
	rows := regexp.MustCompile("(?m)^- (kind: .*|default: .*|example: `[^`]*`)")
	quoted := regexp.MustCompile("`([^`]*)`")

	values := map[string][]string{}
	for _, section := range strings.Split(read(t, "../docs/reference/configuration.md"), "\n### `")[1:] {
		name, _, _ := strings.Cut(section, "`")
		for _, found := range quoted.FindAllStringSubmatch(strings.Join(rows.FindAllString(section, -1), " "), -1) {
			value := strings.TrimPrefix(found[1], name+": ")
			values[name] = append(values[name], strings.Replace(value, "10.0.0.1", "0.0.0.0", 1)) // pods have no fixed address
		}
	}

	return values
}

// rendered returns the settings that the chart makes of some lines below config.
func rendered(t *testing.T, lines string) map[string]string {
	t.Helper()
	values := t.TempDir() + "/values.yaml"
	check(t, save(values, "replicaCount: 1\nconfig:\n"+lines))
	_, file, _ := strings.Cut(sh(t, "helm template x helm -f %s -s templates/statefulset.yaml", values), "ringcache/config: |\n")
	file, _, _ = strings.Cut(file, "\n    spec:")

	settings := map[string]string{}
	for line := range strings.Lines(file) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ": ")
		if plain, err := strconv.Unquote(value); err == nil {
			value = plain
		}
		settings[name] = strings.Trim(value, "'")
	}

	return settings
}

// Helm reads "no" as a boolean and 1000000 as a float, and writes them back in its own way.
func TestChartRendersEveryValueOfTheManual(t *testing.T) {
	needs(t, "helm")

	keys := manualValues(t)
	const refused = "addr admin advertise gossip-addr cluster-secret accepted-secrets discovery-token password users " +
		"link-secret upstream-password old-password alert-url alert-secret"
	for name := range strings.FieldsSeq(refused) {
		delete(keys, name)
		out, err := shell("helm template x helm --set config.%s=x 2>&1", name)
		if err == nil || !strings.Contains(out, "config."+name) {
			t.Errorf("%s must be refused by name: %v", name, err)
		}
	}
	if len(keys) < 90 {
		t.Fatalf("found only %d keys in the manual", len(keys))
	}

	rounds := 0
	for _, all := range keys {
		rounds = max(rounds, len(all))
	}
	for round := range rounds {
		want := map[string]string{}
		var lines strings.Builder
		for name, all := range keys {
			want[name] = all[round%len(all)]
			fmt.Fprintf(&lines, "  %s: %s\n", name, want[name])
		}

		got := rendered(t, lines.String())
		for name, value := range want {
			if got[name] != value {
				t.Errorf("%s: %s is rendered as %q", name, value, got[name])
			}
		}
	}

	if got := rendered(t, "  single: on\n")["discovery"]; got != "" {
		t.Errorf("a single node would refuse discovery: %s", got)
	}
	t.Logf("%d keys in %d rounds", len(keys), rounds)
}

func TestChartStatesItsMembersAndScalingRestartsNoPod(t *testing.T) {
	needs(t, "helm")

	podOf := func(set string) string {
		_, pod, _ := strings.Cut(sh(t, "helm template x helm --set %s -s templates/statefulset.yaml", set), "\n  template:\n")
		return pod
	}
	if podOf("replicaCount=3") != podOf("replicaCount=5") {
		t.Error("the pods depend on replicaCount")
	}
	if files := sh(t, "helm template x helm --set replicaCount=5 -s templates/configmap.yaml"); !strings.Contains(files, `members: "5"`) {
		t.Errorf("the number is not in\n%s", files)
	}

	for set, want := range map[string]bool{
		"replicaCount=3":            true,
		"expectMembers=false":       false,
		"config.expected-members=2": false,
	} {
		if strings.Contains(podOf(set), "value: file:/etc/ringcache/members") != want {
			t.Errorf("%s: the pods read the number: %v", set, !want)
		}
	}
}
