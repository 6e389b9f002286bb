package lint

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const maxTargets = 60

var (
	makeRule = regexp.MustCompile(`(?m)^([a-z][a-z0-9-]*):`)

	// The word is also English. It is a command in code, in a workflow, or before a name like a target's.
	makeCalls = []*regexp.Regexp{
		regexp.MustCompile("(?m)(?:`make|^ {4,}make:?|^make|run: make)((?: [a-z][a-z0-9-]*)+)(?:`|$| +[A-Z]+=| +#)"),
		regexp.MustCompile(`\bmake ((?:bench|console|drill|lint|sim|test|try)-[a-z0-9-]+)`),
	}
)

func namedTargets(text string) (names []string) {
	for _, call := range makeCalls {
		for _, match := range call.FindAllStringSubmatch(text, -1) {
			names = append(names, strings.Fields(match[1])...)
		}
	}
	return names
}

func TestMakeTargetsAreFewAndExist(t *testing.T) {
	texts, err := loadTexts(os.DirFS("../../.."))
	if err != nil {
		t.Fatal(err)
	}

	var targets []string
	for _, rule := range makeRule.FindAllStringSubmatch(texts["Makefile"]+texts["scripts/experiments.mk"], -1) {
		targets = append(targets, rule[1])
	}
	if len(targets) > maxTargets {
		t.Errorf("make has %d targets, the limit is %d; give a plain command in bench/README.md instead", len(targets), maxTargets)
	}

	// Both name targets that do not exist, on purpose.
	delete(texts, "CHANGELOG.md")
	delete(texts, "internal/testkit/lint/targets_test.go")

	for file, text := range texts {
		for _, name := range namedTargets(text) {
			if !slices.Contains(targets, name) {
				t.Errorf("%s: make has no target %s", file, name)
			}
		}
	}
}

func TestTargetsAreToldFromEnglish(t *testing.T) {
	const text = "`make a b` will make room, and\nmake it fit.\n    make c X=y\n      make: d\n// see make bench-e for more"
	if got := strings.Join(namedTargets(text), " "); got != "a b c d bench-e" {
		t.Errorf("got %q", got)
	}
}
