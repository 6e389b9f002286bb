package cli

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"

	"github.com/ringcache/ringcache/cmd/cli/internal/config"
)

// These tests hold every recipe for production to the two files in deploy/production.

const (
	repository = "../../"
	nodeFile   = "deploy/production/ringcache.yaml"
	proxyFile  = "deploy/production/proxy.yaml"
)

// placeKeys say where a process runs, and a recipe for containers chooses them itself.
var placeKeys = strings.Fields(`addr advertise admin seeds upstream discovery cluster-name proxy-addr max-memory data-dir drain-timeout
	password upstream-password cluster-secret close-port-first`)

var secretsOfARecipe = []string{"RINGCACHE_CLUSTER_SECRET=sixteen bytes or more", "RINGCACHE_PASSWORD=secret"}

func readRecipe(t *testing.T, path string) string {
	t.Helper()

	text, err := os.ReadFile(repository + path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func parseRecipe(t *testing.T, text string, into any) {
	t.Helper()

	if err := yaml.Unmarshal([]byte(text), into); err != nil {
		t.Fatal(err)
	}
}

// settingsOf returns what a command line sets.
func settingsOf(t *testing.T, environ []string, argv ...string) map[string]string {
	t.Helper()

	in := inputOf(t, environ, argv...)
	in.Memory = &config.Memory{Bytes: 2 << 30}
	c, err := config.Load(in)
	if err != nil {
		t.Fatalf("%q: %v", argv, err)
	}
	if warnings := c.Warnings(); len(warnings) > 0 {
		t.Errorf("%q: %q", argv, warnings)
	}

	settings := map[string]string{}
	for _, e := range c.Entries {
		if e.Origin != config.Default {
			settings[e.Key] = e.Value
		}
	}
	return settings
}

// wantProduction compares the settings of a recipe with the file of its command, but for some keys.
func wantProduction(t *testing.T, recipe, command string, got map[string]string, free ...string) {
	t.Helper()

	file := map[string]string{"serve": nodeFile, "proxy": proxyFile}[command]
	want := settingsOf(t, secretsOfARecipe, "ringcache", command, "--config", repository+file)
	if want["admin"] == "" {
		t.Fatalf("%s has only %v", file, want)
	}

	for _, key := range free {
		delete(got, key)
		delete(want, key)
	}
	if !maps.Equal(got, want) {
		t.Errorf("%s has\n%v\nand %s\n%v", recipe, got, file, want)
	}
}

func TestRecipesOfTheManualDifferedFromEachOther(t *testing.T) {
	commands := regexp.MustCompile(`(?m)^    .*\b(ringcache (serve|proxy) .*)$`)

	for _, recipe := range []struct {
		page, section string
		commands      int
	}{
		{"README.md", "## Production", 2},
		{"README.zh.md", "## 生产部署", 2},
		{"docs/operate/operations.md", "## Add a node", 1},
	} {
		_, text, _ := strings.Cut(readRecipe(t, recipe.page), recipe.section)
		text, _, _ = strings.Cut(text, "\n## ")
		found := commands.FindAllStringSubmatch(text, -1)
		if len(found) != recipe.commands {
			t.Errorf("%s: %q", recipe.page, found)
		}

		for _, command := range found {
			argv := strings.Fields(strings.ReplaceAll(command[1], "deploy/", repository+"deploy/"))
			wantProduction(t, recipe.page, command[2], settingsOf(t, secretsOfARecipe, argv...), "addr")
		}
	}

	for page, files := range map[string][]string{
		"docs/operate/production.md":  {"ringcache.yaml", "proxy.yaml"},
		"docs/start/install.md":       {"ringcache.yaml", "proxy.yaml"},
		"docs/start/quickstart.md":    {"ringcache.yaml"},
		"docs/start/quickstart.zh.md": {"ringcache.yaml"},
		"docs/start/containers.md":    {"helm-values.yaml"},
	} {
		for _, file := range files {
			contains(t, readRecipe(t, page), "/production/"+file)
		}
	}
}

func TestProductionFilesHoldOnlyAddressesSizesFoldersAndTLS(t *testing.T) {
	allowed := regexp.MustCompile(`^(addr|admin|seeds|upstream|max-memory|max-value|data-dir|(upstream-)?tls-.*|password|cluster-secret)$`)

	for command, file := range map[string]string{"serve": nodeFile, "proxy": proxyFile} {
		path := filepath.Join(t.TempDir(), "all.yaml")
		writeFile(t, path, regexp.MustCompile(`(?m)^#([a-z])`).ReplaceAllString(readRecipe(t, file), "$1"))

		for key := range settingsOf(t, secretsOfARecipe, "ringcache", command, "--config", path) {
			if !allowed.MatchString(key) {
				t.Errorf("%s sets or suggests %s; want the default to be right for production instead", file, key)
			}
		}
	}
}

func TestKubernetesRecipesHaveTheProductionSettings(t *testing.T) {
	var values struct{ Config map[string]string }
	parseRecipe(t, readRecipe(t, "deploy/production/helm-values.yaml"), &values)

	chart := []string{"serve"}
	for key, value := range values.Config {
		chart = append(chart, "--"+key+"="+value)
	}

	manifest := readRecipe(t, "docs/kubernetes.yaml")
	var args []string
	parseRecipe(t, regexp.MustCompile(`args: (.*)`).FindStringSubmatch(manifest)[1], &args)
	args = append(args, "--proxy-addr", ":6379") // it is among the manifest's variables, as checked below

	settings := func(argv []string) map[string]string {
		return settingsOf(t, secretsOfARecipe, append([]string{"ringcache"}, argv...)...)
	}
	wantProduction(t, "the chart", "serve", settings(chart), placeKeys...)
	wantProduction(t, "the manifest", "serve", settings(args), placeKeys...)
	if values.Config["proxy-addr"] != ":6379" || !strings.Contains(manifest, "  - {name: RINGCACHE_PROXY_ADDR") {
		t.Error("a recipe has no address for clients without cluster support")
	}
}

func TestComposeServicesAreConfiguredValidly(t *testing.T) {
	for file, count := range map[string]int{"single.yaml": 1, "cluster.yaml": 4} {
		var compose struct {
			Configs  map[string]struct{ File string }
			Services map[string]struct {
				Command     string
				Environment map[string]string
				Secrets     []string
				Configs     []struct{ Source, Target string }
			}
		}
		parseRecipe(t, readRecipe(t, "deploy/compose/"+file), &compose)
		if len(compose.Services) != count {
			t.Fatalf("%s: %+v", file, compose)
		}

		for name, service := range compose.Services {
			dir := t.TempDir()
			mounts := []string{"/run/secrets", dir}
			for _, secret := range service.Secrets {
				writeFile(t, filepath.Join(dir, secret), "a rather long "+secret)
			}
			for _, c := range service.Configs {
				mounts = append(mounts, c.Target, repository+"deploy/compose/"+compose.Configs[c.Source].File)
			}
			mounted := strings.NewReplacer(mounts...).Replace

			var environ []string
			for variable, value := range service.Environment {
				environ = append(environ, variable+"="+mounted(value))
			}
			argv := slices.Concat([]string{"/ringcache"}, strings.Fields(mounted(service.Command)))

			c, err := config.Load(inputOf(t, environ, argv...))
			if err != nil || c.Options.Password == "" || c.Options.Single != (count == 1) {
				t.Fatalf("%s of %s: %v", name, file, err)
			}
			if len(c.Overrides) > 0 {
				t.Errorf("%s of %s starts with warnings: %q", name, file, c.Overrides)
			}
			if count > 1 {
				wantProduction(t, name, argv[1], settingsOf(t, environ, argv...), placeKeys...)
			}
		}
	}
}
