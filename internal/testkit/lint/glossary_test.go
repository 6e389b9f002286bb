package lint

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

const (
	// maxGlossary is how many words a newcomer is asked to learn before reading any package.
	maxGlossary = 70
	termsHead   = "| term | meaning |\n|---|---|\n"

	glossaryPage = "docs/reference/glossary.md"
	// codeTermsPage is the glossary's second half, for those who read the source.
	codeTermsPage = "docs/internals/terms.md"
)

// termsOf returns the first cells of all tables of terms on a page. A list counts word by word.
func termsOf(page string) (terms []string) {
	for _, rest := range strings.Split(page, termsHead)[1:] {
		table, _, _ := strings.Cut(rest, "\n\n")
		for row := range strings.Lines(table) {
			cell, _, _ := strings.Cut(strings.TrimPrefix(row, "|"), "|")
			for term := range strings.SplitSeq(cell, ",") {
				terms = append(terms, strings.ToLower(strings.Trim(term, " *`")))
			}
		}
	}
	return terms
}

// CheckGlossary bounds the glossary, and finds terms that it and the design
// pages define twice.
func CheckGlossary(pages map[string]string) (faults []Fault) {
	if n := len(termsOf(pages[glossaryPage])) + len(termsOf(pages[codeTermsPage])); n == 0 || n > maxGlossary {
		faults = append(faults, Fault{glossaryPage, "glossary", fmt.Sprintf("has %d terms, allowed 1 to %d", n, maxGlossary),
			"a word that only one package needs goes into its DESIGN.md"})
	}
	definedIn := map[string]string{}
	for _, path := range slices.Sorted(maps.Keys(pages)) {
		if path != glossaryPage && path != codeTermsPage && !strings.HasSuffix(path, "DESIGN.md") {
			continue
		}
		for _, term := range termsOf(pages[path]) {
			singular := strings.TrimSuffix(term, "s")
			if first, ok := definedIn[singular]; ok {
				faults = append(faults, Fault{path, "glossary", fmt.Sprintf("defines %q again, after %s", term, first),
					"a word has one meaning; choose another, or refer to the first"})
			}
			definedIn[singular] = path
		}
	}
	return faults
}

func TestGlossary(t *testing.T) {
	pages, err := LoadMarkdown("../../..")
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range CheckGlossary(pages) {
		t.Error(f)
	}
}

func TestGlossaryRulesCanFail(t *testing.T) {
	var full string
	for i := range maxGlossary {
		full += fmt.Sprintf("| word %d | a |\n", i)
	}
	const slot = termsHead + "| slot | a |\n"
	for _, tt := range []struct{ name, glossary, design, want string }{
		{"full", termsHead + full, slot, ""},
		{"one more in another table", termsHead + full + "\n" + slot, "", "has 71 terms"},
		{"two in one row", termsHead + strings.Replace(full, "word 0", "one, two", 1), "", "has 71 terms"},
		{"no table", "", slot, "has 0 terms"},
		{"twice on a page", slot + "| slot | b |\n", "", `defines "slot" again`},
		{"again in a package", slot, termsHead + "| **Slots** | b |\n", `defines "slots" again, after ` + glossaryPage},
	} {
		t.Run(tt.name, func(t *testing.T) {
			expect(t, CheckGlossary(map[string]string{glossaryPage: tt.glossary, "internal/x/DESIGN.md": tt.design}), tt.want)
		})
	}
}
