package manual

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const root = "../../.."

var (
	// guides are the pages of which every shell block needs a script.
	guides = []string{"README*.md", "docs/start/*.md", "docs/concepts/*.md", "docs/develop/*.md", "docs/operate/*.md", "examples/*/README.md",
		"docs/reference/cluster-changes.md", "docs/reference/command-line.md", "docs/reference/delete-by-prefix.md",
		"docs/reference/compatibility.md", "docs/reference/findings.md", "docs/reference/limits.md", "docs/reference/lua.md"}
	// otherPages have commands that measure or release, for minutes or hours.
	otherPages = []string{"CONTRIBUTING.md", "docs/performance/*.md", "docs/reference/*.md", "docs/internals/*.md"}

	yamlKey = regexp.MustCompile(`^[a-z_-]+:\s`)
	comment = regexp.MustCompile(`(?m)\s+# .*$`)
)

// block is a piece of code in a page.
type block struct {
	page     string
	line     int
	language string // of its fence
	text     string
}

func (b block) String() string { return fmt.Sprintf("%s:%d", b.page, b.line) }

// isShell counts a block without a language as commands, unless it begins like YAML.
func (b block) isShell() bool {
	if b.language == "" {
		return !yamlKey.MatchString(b.text)
	}
	return slices.Contains([]string{"sh", "bash", "shell", "console"}, b.language)
}

// identity is the same for a block and its copy in a translation.
func (b block) identity() string {
	return strings.Replace(b.page, ".zh.", ".", 1) + "\n" + comment.ReplaceAllString(b.text, "")
}

// parseBlocks finds the fenced and the indented blocks of a page.
func parseBlocks(page, text string) (blocks []block) {
	lines := strings.Split(text, "\n")
	for i := 0; i < len(lines); i++ {
		trimmed := strings.TrimLeft(lines[i], " ")
		indent := lines[i][:len(lines[i])-len(trimmed)]
		b := block{page: page, line: i + 1}
		var body []string
		if language, fenced := strings.CutPrefix(trimmed, "```"); fenced {
			b.language = language
			for i++; i < len(lines) && strings.TrimSpace(lines[i]) != "```"; i++ {
				body = append(body, strings.TrimPrefix(lines[i], indent))
			}
		} else if len(indent) >= 4 && trimmed != "" && i > 0 && lines[i-1] == "" {
			for ; i < len(lines) && (lines[i] == "" || strings.HasPrefix(lines[i], indent)); i++ {
				body = append(body, strings.TrimPrefix(lines[i], indent))
			}
			i--
		} else {
			continue
		}
		b.text = strings.TrimSpace(strings.Join(body, "\n"))
		blocks = append(blocks, b)
	}
	return blocks
}

func readBlocks(t *testing.T, patterns ...string) (blocks []block) {
	t.Helper()
	for _, pattern := range patterns {
		paths, _ := filepath.Glob(filepath.Join(root, pattern))
		if len(paths) == 0 {
			t.Fatalf("there is no page %s", pattern)
		}
		for _, path := range paths {
			page, _ := filepath.Rel(root, path)
			blocks = append(blocks, parseBlocks(filepath.ToSlash(page), read(t, path))...)
		}
	}
	return blocks
}

func read(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return strings.ReplaceAll(string(data), "\r\n", "\n")
}

func TestWhatCountsAsAShellBlock(t *testing.T) {
	const page = "Text\n    that wraps.\n\n    one\n\n    two\n\n- item\n\n  ```sh\n  three\n  ```\n\n    addr: x\n\n```go\nx\n\n    y\n```\n```\nfour\n```\n"
	var got []string
	for _, b := range parseBlocks("p", page) {
		if b.isShell() {
			got = append(got, fmt.Sprint(b, " ", b.text))
		}
	}
	if want := []string{"p:4 one\n\ntwo", "p:10 three", "p:21 four"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
