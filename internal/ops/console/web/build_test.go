package web

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/replycode"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	check(t, err)
	return string(text)
}

func TestAssetsAreCurrent(t *testing.T) {
	sum, err := Sum()
	check(t, err)
	if sum != readFile(t, "assets.sum") {
		t.Error("the assets do not match their sources: run make console")
	}
	if js := readFile(t, "../assets/app.js"); strings.Contains(js, "</script") || strings.Contains(js, "<!--") {
		t.Error("the program cannot be put into an incident's file")
	}
}

func TestWords(t *testing.T) {
	var catalog map[string][2]string
	check(t, json.Unmarshal([]byte(readFile(t, "src/words.json")), &catalog))
	used := map[string]bool{}
	// The words that the pages name, and those that the node may send.
	for _, source := range []struct{ files, pattern, prefix string }{
		{"src/*.js*", `\b(?:t|rich)\('([\w.]+)'`, ""},
		{"../kinds.go", `"([\w-]+)": +\{(?:ring|deletes):`, "do."},
		{"../kinds.go", `"([\w-]+)": +\{(?:ring|deletes):`, "effect."},
		{"../../../protocol/controlapi/why.go", `\tWhy\w+ += "(\w+)"`, "cause."},
		{"../../../protocol/controlapi/why.go", `\tWhy\w+ += "(\w+)"`, "advice."},
		{"../../../protocol/controlapi/why.go", `\tSure\w+ += "(\w+)"`, "sure."},
	} {
		paths, _ := filepath.Glob(source.files)
		for _, path := range paths {
			for _, m := range regexp.MustCompile(source.pattern).FindAllStringSubmatch(readFile(t, path), -1) {
				name := source.prefix + m[1]
				used[name] = true
				if catalog[name][0] == "" {
					t.Errorf("%s needs the word %s", path, name)
				}
			}
		}
	}
	argument := regexp.MustCompile(`\{\d\}`)
	arguments := func(text string) []string { return slices.Sorted(slices.Values(argument.FindAllString(text, -1))) }
	for name, w := range catalog {
		if w[1] == "" || !slices.Equal(arguments(w[0]), arguments(w[1])) {
			t.Errorf("%s: %q and %q do not match", name, w[0], w[1])
		}
		if !used[name] && !strings.Contains(name, ".") {
			t.Errorf("nothing uses the word %s", name)
		}
	}
}

// A page recognises the node's messages by their English words, so those must not drift apart.
func TestTranslatedMessagesAreTheNodes(t *testing.T) {
	var catalog map[string][2]string
	check(t, json.Unmarshal([]byte(readFile(t, "src/words.json")), &catalog))
	spelledOut := strings.NewReplacer(`replycode.Unavailable + "`, replycode.Unavailable)
	var sources strings.Builder
	for _, pkg := range []string{"ops/console", "ops/collector", "protocol/hotkey", "protocol/keypattern", "protocol/controlapi", "node/control", "node/hotspot", "protocol/protection", "node/protect", "node/crossdc"} {
		paths, _ := filepath.Glob("../../../" + pkg + "/*.go")
		for _, path := range paths {
			if !strings.HasSuffix(path, "_test.go") {
				sources.WriteString(spelledOut.Replace(readFile(t, path)))
			}
		}
	}
	argument := regexp.MustCompile(`\{\d\}`)
	for name, w := range catalog {
		for _, literal := range argument.Split(w[0], -1) {
			if strings.HasPrefix(name, "said.") && !strings.Contains(sources.String(), literal) {
				t.Errorf("%s: the node no longer says %q", name, literal)
			}
		}
	}
}
