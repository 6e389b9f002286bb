package lint

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

const contentsPage = "docs/README.md"

var (
	fencedCode = regexp.MustCompile("(?ms)^ *```.*?^ *```$")
	codeSpan   = regexp.MustCompile("`[^`]*`")
	heading    = regexp.MustCompile(`(?m)^#{1,6} +(.*)$`)
	// The targets of [text](target) and ![text](target), of [label]: target, and of HTML's tags.
	linkTarget  = regexp.MustCompile(`\]\(([^)\s]+)(?: "[^"]*")?\)|(?m:^\[[^]]+\]: +(\S+))|(?:href|src)="([^"]+)"`)
	linkedText  = regexp.MustCompile(`\[([^]]*)\]\([^)]*\)`)
	notInAnchor = regexp.MustCompile(`[^\p{L}\p{N}_ -]`)
	// A page as help texts, comments, scripts and alerts name it.
	namedPage = regexp.MustCompile(`\bdocs/[\w/.-]+\.(?:md|yaml)(?:#[\w-]+)?`)
)

// anchors returns the anchors that GitHub, and so the site, gives the headings of a page.
func anchors(markdown string) []string {
	var all []string
	seen := map[string]int{}
	for _, m := range heading.FindAllStringSubmatch(fencedCode.ReplaceAllString(markdown, ""), -1) {
		text := strings.ToLower(linkedText.ReplaceAllString(m[1], "$1"))
		anchor := strings.ReplaceAll(notInAnchor.ReplaceAllString(text, ""), " ", "-")
		seen[anchor]++
		if n := seen[anchor]; n > 1 {
			anchor = fmt.Sprintf("%s-%d", anchor, n-1)
		}
		all = append(all, anchor)
	}
	return all
}

// references returns what a file points to in the repository, each as a path from the root with its anchor.
func references(file, text string) []string {
	if path.Ext(file) != ".md" {
		return namedPage.FindAllString(text, -1)
	}
	var found []string
	prose := codeSpan.ReplaceAllString(fencedCode.ReplaceAllString(text, ""), "") // F[T](x) is no link
	for _, m := range linkTarget.FindAllStringSubmatch(prose, -1) {
		target := m[1] + m[2] + m[3]
		inRepository, ours := strings.CutPrefix(target, "https://"+Module+"/blob/main/")
		switch {
		case ours:
			found = append(found, inRepository)
		case strings.HasPrefix(target, "#"):
			found = append(found, file+target)
		case !strings.Contains(target, ":"):
			found = append(found, path.Join(path.Dir(file), target))
		}
	}
	return found
}

// whyDead says what is wrong with a reference, or nothing.
func whyDead(tree fs.FS, texts map[string]string, reference string) string {
	file, anchor, hasAnchor := strings.Cut(reference, "#")
	if _, err := fs.Stat(tree, file); err != nil {
		return "which does not exist"
	}
	if hasAnchor && path.Ext(file) == ".md" && !slices.Contains(anchors(texts[file]), anchor) {
		return "but that page has no such heading"
	}
	return ""
}

// CheckLinks holds that every link of a page, and every page that another file names, leads
// somewhere, and that the table of contents lists every page of the manual.
func CheckLinks(tree fs.FS, texts map[string]string) []Fault {
	var faults []Fault
	listed := references(contentsPage, texts[contentsPage])
	for file, text := range texts {
		for _, reference := range references(file, text) {
			if why := whyDead(tree, texts, reference); why != "" {
				faults = append(faults, Fault{file, "links", "names " + reference + ", " + why, "mend or remove it"})
			}
		}
		inManual := strings.HasPrefix(file, "docs/") && path.Ext(file) == ".md" && path.Dir(file) != "docs/adr"
		if inManual && file != contentsPage && !slices.Contains(listed, file) {
			faults = append(faults, Fault{file, "links", "is not listed in " + contentsPage, "add its row; the site's menu is made from that page"})
		}
	}
	return faults
}

// loadTexts reads the files that may name a page: Markdown, sources, scripts and configuration.
func loadTexts(tree fs.FS) (map[string]string, error) {
	texts := map[string]string{}
	kinds := []string{".md", ".go", ".sh", ".mk", ".txt", ".yaml", ".yml", ".json", ".jsx", ".service"}
	// Records of releases name the pages of their time.
	skipped := []string{".git", "bin", "dist", "node_modules", "testdata"}
	err := fs.WalkDir(tree, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && slices.Contains(skipped, d.Name()):
			return fs.SkipDir
		case d.IsDir() || name != "Makefile" && !slices.Contains(kinds, path.Ext(name)):
			return nil
		}
		text, err := fs.ReadFile(tree, name)
		texts[name] = string(text)
		return err
	})
	return texts, err
}

func TestNoLinkIsDead(t *testing.T) {
	tree := os.DirFS("../../..")
	texts, err := loadTexts(tree)
	if err != nil || texts[contentsPage] == "" {
		t.Fatalf("%s was not found: %v", contentsPage, err)
	}
	delete(texts, "internal/testkit/lint/links_test.go") // its cases name pages that do not exist
	for _, f := range CheckLinks(tree, texts) {
		t.Error(f)
	}
}

func TestDeadLinksAreFound(t *testing.T) {
	const page = "# A\n\n## The `x` flag, [again](#a)\n\n## A\n\n## 快速\n\n```sh\n# Comment\n```\n"
	for _, tt := range []struct{ name, file, text, want string }{
		{"good links", "x.md", "[a](docs/a.md#the-x-flag-again) [b](docs/a.md#a-1) [c](docs/a.md#快速) [d](docs/) [e](https://example.com/x)", ""},
		{"code", "x.md", "`F[T](x)`\n```go\nF[T](x)\n```\n", ""},
		{"a missing page", "x.md", "[a](nowhere.md)", "nowhere.md, which does not exist"},
		{"a missing picture", "x.md", `<img src="a.png">`, "a.png, which does not exist"},
		{"a label", "x.md", "[a]: nowhere.md", "nowhere.md, which does not exist"},
		{"code as the text", "x.md", "[`a`](nowhere.md)", "nowhere.md, which does not exist"},
		{"a missing heading", "x.md", "[a](docs/a.md#b)", "no such heading"},
		{"a missing heading of its own", "x.md", "[a](#a)", "no such heading"},
		{"a comment in code", "x.md", "[a](docs/a.md#comment)", "no such heading"},
		{"the repository's address", "x.md", "[a](https://" + Module + "/blob/main/b.md)", "b.md, which does not exist"},
		{"a help text", "x.go", `"See docs/b.md."`, "docs/b.md, which does not exist"},
		{"a runbook", "x.yaml", "url: https://example.com/docs/a.md#b", "no such heading"},
		{"a page outside the contents", "docs/b.md", "# B", "is not listed"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			tree := fstest.MapFS{
				contentsPage: {Data: []byte("[A](a.md)")},
				"docs/a.md":  {Data: []byte(page)},
				tt.file:      {Data: []byte(tt.text)},
			}
			texts, err := loadTexts(tree)
			if err != nil {
				t.Fatal(err)
			}
			expect(t, CheckLinks(tree, texts), tt.want)
		})
	}
}
