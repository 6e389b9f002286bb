package cli

import (
	"maps"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestUnshardedRecipesHaveTheSameSettings(t *testing.T) {
	want := map[string]string{"placement": "unsharded", "replicas": "2"}
	recipes := map[string]map[string]string{}

	path := filepath.Join(t.TempDir(), "ringcache.yaml")
	writeFile(t, path, regexp.MustCompile(`(?m)^#(placement|replicas):`).ReplaceAllString(readRecipe(t, nodeFile), "$1:"))
	host := settingsOf(t, secretsOfARecipe, "ringcache", "serve", "--config", path)
	recipes["a host"] = map[string]string{"placement": host["placement"], "replicas": host["replicas"]}

	var values struct{ Config map[string]string }
	parseRecipe(t, readRecipe(t, "deploy/production/helm-unsharded.yaml"), &values)
	recipes["the chart"] = values.Config

	additions := composeServices(t, "unsharded.yaml")
	for name, service := range composeServices(t, "cluster.yaml") {
		if !strings.HasPrefix(service.Command, "serve") {
			continue
		}

		recipes[name] = map[string]string{}
		for variable, value := range additions[name].Environment {
			recipes[name][strings.ToLower(strings.TrimPrefix(variable, "RINGCACHE_"))] = value
		}
	}

	for name, got := range recipes {
		if !maps.Equal(got, want) {
			t.Errorf("want %s to get %v, got %v", name, want, got)
		}
	}
}

func TestComposeFileForTwoNodesChangesOnlyTheAddresses(t *testing.T) {
	three := composeServices(t, "cluster.yaml")
	two := composeServices(t, "two-nodes.yaml")
	shortened := strings.NewReplacer(",cache-3:7001", "").Replace

	if want := shortened(three["proxy"].Command); two["proxy"].Command != want {
		t.Errorf("want the proxy's command %q, got %q", want, two["proxy"].Command)
	}

	for _, name := range []string{"cache-1", "cache-2"} {
		want := map[string]string{"RINGCACHE_SEEDS": shortened(three[name].Environment["RINGCACHE_SEEDS"])}
		if !maps.Equal(two[name].Environment, want) {
			t.Errorf("want %s to get %v, got %v", name, want, two[name].Environment)
		}
	}
}
