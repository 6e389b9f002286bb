package handoff

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// BeStrict is for TestMain, which is in the external test package.
func BeStrict() { strict = true }

// The diagram has the usual transitions, and the last column of the table below it has the others.
func TestDiagramShowsTheTransitions(t *testing.T) {
	page, err := os.ReadFile("../README.md")
	if err != nil {
		t.Fatal(err)
	}

	var drawn, allowed []string
	for _, arrow := range regexp.MustCompile(`(?m)^ +(\w+ --> \w+)`).FindAllStringSubmatch(string(page), -1) {
		drawn = append(drawn, arrow[1])
	}
	for _, row := range regexp.MustCompile("(?m)^\\| `(\\w+)` \\|.*\\|(.*)\\|$").FindAllStringSubmatch(string(page), -1) {
		for _, to := range regexp.MustCompile(`\w+`).FindAllString(row[2], -1) {
			drawn = append(drawn, row[1]+" --> "+to)
		}
	}

	for _, from := range states {
		if !strings.Contains(string(page), "\n| `"+from.name+"` |") {
			t.Errorf("the table lacks %s", from.name)
		}
		for _, to := range from.next {
			allowed = append(allowed, fmt.Sprint(from.name, " --> ", to))
		}
	}

	for _, arrow := range slices.Concat(drawn, allowed) {
		if inCode := slices.Contains(allowed, arrow); inCode != slices.Contains(drawn, arrow) {
			t.Errorf("%s: in the code %v, on the page %v", arrow, inCode, !inCode)
		}
	}
}

func TestCheckNoticesBrokenStates(t *testing.T) {
	strict = false
	defer BeStrict()

	for want, spoil := range map[string]func(*Barrier){
		"<nil>":                  func(*Barrier) {},
		"from replica to served": func(b *Barrier) { b.enter(0, Served) },
		"is replica":             func(b *Barrier) { b.slots.SetServing(0, true) },
		"is parked":              func(b *Barrier) { b.enter(0, Parked) },
		"is backup":              func(b *Barrier) { b.enter(0, Backup) },
	} {
		b, _, _ := copied(t)
		spoil(b)
		if got := fmt.Sprint(b.Check()); !strings.Contains(got, want) {
			t.Errorf("%s, want %s", got, want)
		}
	}
}
