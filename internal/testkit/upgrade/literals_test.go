package upgrade

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	keys "github.com/ringcache/ringcache/internal/node/setting"
)

// Some names appear only between members, in rare states, or after a long drill, where no tour
// sees them. Those are looked for in the source instead, in whichever file they are by now.
// A field is in a struct's tag, or is one of the two that lww.JSON writes.
var literalKinds = []struct {
	kind              string
	declared, present *regexp.Regexp
}{
	{"field", regexp.MustCompile(`json:"(\w+)[",]`), regexp.MustCompile(`(?:json:|` + "`" + `\{|lww\.JSON(?:\[\w+\])?\(\w+, )"(\w+)[",]`)},
	{"peer-command", regexp.MustCompile(`Usage: "(RC\.[A-Z]+)`), regexp.MustCompile(`"(RC\.[A-Z]+)`)},
	{"event", regexp.MustCompile(`Code = "([a-z]+\.[a-z_]+)"`), regexp.MustCompile(`"([a-z]+\.[a-z_]+)"`)},
	{"variable", regexp.MustCompile(`"(RINGCACHE_\w+|RINGCLI_)"`), regexp.MustCompile(`"(RINGCACHE_\w+|RINGCLI_)"`)}, // the latter is a prefix
}

func recordLiterals(t *testing.T, r release) {
	text := "# The JSON fields, commands between members, event codes and variables in the source of commit " + r.commit + ".\n"
	source := productSource(t, r.source)
	for _, k := range literalKinds {
		found := matches(k.declared, source)
		if len(found) == 0 {
			t.Errorf("the source has no %s of the form %s; adapt literalKinds", k.kind, k.declared)
		}
		for _, name := range slices.Sorted(maps.Keys(found)) {
			text += k.kind + " " + name + "\n"
		}
	}
	r.write(t, "literals.txt", text)
}

func TestReleasedLiteralsAreStillInTheSource(t *testing.T) {
	source := productSource(t, moduleRoot(t))
	present := map[string]map[string]bool{}
	for _, k := range literalKinds {
		present[k.kind] = matches(k.present, source)
	}
	for _, key := range keys.Keys(new(keys.Values), new(keys.Process)) { // their variables follow from their names
		present["variable"][key.Env()] = true
	}
	for _, line := range recorded(t, "releases/*/literals.txt") {
		kind, name, _ := strings.Cut(line, " ")
		if !present[kind][name] {
			t.Errorf("the %s %s is gone", kind, name)
		}
	}
}

func matches(pattern *regexp.Regexp, text string) map[string]bool {
	found := map[string]bool{}
	for _, m := range pattern.FindAllStringSubmatch(text, -1) {
		found[m[1]] = true
	}
	return found
}

// productSource joins the Go files of the main module, without its tests.
func productSource(t *testing.T, root string) string {
	var all strings.Builder
	must(t, fs.WalkDir(os.DirFS(root), ".", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil || path == ".":
			return err
		case d.IsDir():
			_, notModule := os.Stat(filepath.Join(root, path, "go.mod"))
			if notModule == nil || d.Name() == "testdata" || d.Name()[0] == '.' {
				return fs.SkipDir
			}
		case strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go"):
			all.WriteString(readText(t, root, path))
		}
		return nil
	}))
	return all.String()
}
