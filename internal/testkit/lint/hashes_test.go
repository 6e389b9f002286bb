package lint

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	// pagesWithCommits are those whose readers need a commit, since no release has a tag.
	pagesWithCommits = []string{"docs/operate/upgrade.md", "docs/reference/formats.md"}

	indentedCode = regexp.MustCompile(`(?m)^    .*$`)
	hexWord      = regexp.MustCompile(`\b[0-9a-f]{7,40}\b`)
)

// looksLikeCommit tells a hash from a word such as "defaced" and from a number.
func looksLikeCommit(word string) bool {
	return strings.ContainsAny(word, "0123456789") && strings.ContainsAny(word, "abcdef")
}

// CheckCommitHashes keeps commit hashes out of the manual, the READMEs and the changelog, which name releases by
// number. Code blocks are exempt, because the node IDs in a command's output look the same.
func CheckCommitHashes(pages map[string]string) []Fault {
	var faults []Fault
	for file, text := range pages {
		forUsers := strings.HasPrefix(file, "docs/") || strings.HasPrefix(file, "README") || file == "CHANGELOG.md"
		measured := strings.HasPrefix(file, "docs/performance/") // a figure names the code that it is about
		if !forUsers || measured || slices.Contains(pagesWithCommits, file) {
			continue
		}

		prose := indentedCode.ReplaceAllString(fencedCode.ReplaceAllString(text, ""), "")
		for _, word := range hexWord.FindAllString(prose, -1) {
			if looksLikeCommit(word) {
				faults = append(faults, Fault{file, "hashes", "names the commit " + word,
					"move the statement to " + strings.Join(pagesWithCommits, " or ")})
			}
		}
	}

	return faults
}

func TestCommitsAreNamedOnlyForUpgradesAndFigures(t *testing.T) {
	pages, err := LoadMarkdown("../../..")
	if err != nil || pages[contentsPage] == "" {
		t.Fatalf("%s was not found: %v", contentsPage, err)
	}

	for _, f := range CheckCommitHashes(pages) {
		t.Error(f)
	}
}

func TestCommitHashesAreFound(t *testing.T) {
	for _, tt := range []struct{ name, file, text, want string }{
		{"as code", contentsPage, "Release `c39995a` lacks it.", "names the commit c39995a"},
		{"in a table", "README.zh.md", "| 46a1007 | yes |", "names the commit 46a1007"},
		{"in the changelog", "CHANGELOG.md", "Changes since `108dd9a`.", "names the commit 108dd9a"},
		{"beside a measurement", "docs/performance/server.md", "`46a1007`", ""},
		{"on the page about upgrades", pagesWithCommits[0], "`c39995a`", ""},
		{"in a package's design", "internal/x/DESIGN.md", "`c39995a`", ""},
		{"node IDs in output", contentsPage, "    acdc5fb5  active\n\n```text\nbcc8b4db\n```\n", ""},
		{"words and numbers", contentsPage, "defaced, `1048576`", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			expect(t, CheckCommitHashes(map[string]string{tt.file: tt.text}), tt.want)
		})
	}
}
