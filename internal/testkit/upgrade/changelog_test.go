package upgrade

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// changelog is the code spans of the section on the next release.
type changelog []string

func readChangelog(t *testing.T) changelog {
	return parseChangelog(readText(t, moduleRoot(t), "CHANGELOG.md"))
}

func parseChangelog(text string) changelog {
	newest := strings.Split(text, "\n## ")[1]

	return regexp.MustCompile("`[^`\n]+`").FindAllString(newest, -1)
}

// names reports whether a span has a name as a whole word. A flag counts for its setting.
func (c changelog) names(name string) bool {
	word := regexp.MustCompile(`([^\w-]|--)` + regexp.QuoteMeta(name) + `[^\w-]`)

	return slices.ContainsFunc(c, word.MatchString)
}

// broke notes that something of the last release works no more, and fails unless users are told.
func (c changelog) broke(t *testing.T, name, how string) {
	t.Helper()

	if c.names(name) {
		t.Logf("the changelog names %s: %s", name, how)
		return
	}

	t.Errorf("this breaks `%s`: %s\nIf users gain by that, name it in CHANGELOG.md, with the step that they must take.", name, how)
}

func TestOnlyCodeInTheNewestSectionNamesABreak(t *testing.T) {
	c := parseChangelog("# Changelog\n\n`intro`\n\n## 2.0.0\n\n`Options.Gone`, `--old-flag`, `hints: all` and prose\n\n## 1.0.0\n\n`earlier`\n")

	for name, want := range map[string]bool{
		"Gone": true, "old-flag": true, "hints": true,
		"Gon": false, "flag": false, "old": false, "prose": false, "intro": false, "earlier": false,
	} {
		if got := c.names(name); got != want {
			t.Errorf("names %s: got %v, want %v", name, got, want)
		}
	}
}
