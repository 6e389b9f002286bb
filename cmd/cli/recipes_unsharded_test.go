package cli

import (
	"maps"
	"strings"
	"testing"
)

func TestUnshardedRecipesHaveTheSameSettings(t *testing.T) {
	want := map[string]string{"placement": "unsharded", "replicas": "2"}
	recipes := map[string]map[string]string{}

	guide := readRecipe(t, "docs/start/replace-sentinel.md")
	contains(t, guide, "--set config.placement=unsharded,config.replicas=2", "placement: unsharded\nreplicas: 2")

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
