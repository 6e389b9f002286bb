package lint

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Every Go block of every page is type-checked against the real packages. One that begins with a
// package clause is a whole file. Any other is the body of a function that may use the packages of
// snippetImports and the names of snippetGiven, and need not use its own variables.

// snippetImports are the packages that fragments may name, by the directory of a module that has them.
var snippetImports = map[string][]string{
	".": {"context", "errors", "fmt", "log", "net/http", "os", "testing", "testing/synctest", "time",
		Module, Module + "/client", Module + "/client/clienttest", Module + "/discovery", Module + "/local", Module + "/lua",
		Module + "/cmd/cli", Module + "/eviction", Module + "/placement", "bytes", "slices"},
	"client/promhook":     {Module + "/client/promhook", "github.com/prometheus/client_golang/prometheus"},
	"client/otelhook":     {Module + "/client/otelhook", "go.opentelemetry.io/otel"},
	"discovery/zookeeper": {Module + "/discovery/zookeeper"},
}

// foreignImport is the one package whose names are not checked. A page shows its use for those who
// come from it, and none of those modules depends on it.
const foreignImport = "github.com/golang/groupcache"

// snippetGiven is what fragments may take for granted. They may declare any of it again.
const snippetGiven = `
type User struct{}

var (
	ctx               context.Context
	t                 *testing.T
	c                 *client.Client
	node              *ringcache.Node
	httpServer        *http.Server
	users             *client.Cache[int64, User]
	db                interface{ User(context.Context, int64) (User, error) }
	seeds, east, west []string
	secret, password  string
	render            func(ctx context.Context, name string) ([]byte, error)
	NewService        func(*client.Client) any
)
`

// Snippet is a Go block of a page.
type Snippet struct {
	Page string
	Line int // of its first line of code
	Code string
}

var (
	fenceLine = regexp.MustCompile("^ *```(\\w*)$")
	looksGo   = regexp.MustCompile(`^\s*(\w+(, \w+)* := |func \w+\(|import [("])`)
)

// Snippets returns the Go blocks of a page, and faults for whatever would hide one from the check.
func Snippets(page, markdown string) (found []Snippet, faults []Fault) {
	fault := func(line int, what, why string) {
		faults = append(faults, Fault{fmt.Sprintf("%s:%d", page, line), "snippets", what, why})
	}
	opened, language := 0, ""
	for i, line := range strings.Split(markdown, "\n") {
		switch m := fenceLine.FindStringSubmatch(line); {
		case m != nil && opened == 0:
			opened, language = i+1, m[1]
			if language == "go" {
				found = append(found, Snippet{Page: page, Line: i + 2})
			}
		case m != nil && m[1] == "":
			opened, language = 0, ""
		case strings.Contains(line, "```"):
			fault(i+1, "has a fence that neither opens nor closes a block", "a fence stands on a line of its own; was the code reflowed as prose?")
		case language == "go":
			found[len(found)-1].Code += line + "\n"
		case language == "" && looksGo.MatchString(line):
			fault(i+1, "has Go outside a block marked go", "only those are compiled")
		}
	}
	if opened != 0 {
		fault(opened, "opens a block that never closes", "the rest of the page would be shown as code")
	}
	return found, faults
}

// snippetChecker imports from the compiler's export data, which the build cache keeps.
type snippetChecker struct {
	fset     *token.FileSet
	importer types.Importer
}

func newSnippetChecker(t *testing.T, root string) *snippetChecker {
	exports := map[string]string{}
	for _, dir := range slices.Sorted(maps.Keys(snippetImports)) {
		out, err := goTool(filepath.Join(root, dir), append([]string{"list", "-export", "-deps", "-json=ImportPath,Export"}, snippetImports[dir]...)...)
		if err != nil {
			t.Fatal(err)
		}
		for dec := json.NewDecoder(strings.NewReader(string(out))); dec.More(); {
			var p struct{ ImportPath, Export string }
			if err := dec.Decode(&p); err != nil {
				t.Fatal(err)
			}
			if exports[p.ImportPath] == "" {
				exports[p.ImportPath] = p.Export
			}
		}
	}
	fset := token.NewFileSet()
	return &snippetChecker{fset, importer.ForCompiler(fset, "gc", func(path string) (io.ReadCloser, error) {
		if exports[path] == "" {
			return nil, fmt.Errorf("add %s to snippetImports", path)
		}
		return os.Open(exports[path])
	})}
}

// check returns the compiler's errors, with the lines of the page.
func (c *snippetChecker) check(s Snippet) (faults []string) {
	source := fmt.Sprintf("//line %s:%d\n%s", s.Page, s.Line, s.Code)
	whole := strings.HasPrefix(s.Code, "package ")
	if !whole {
		header := fmt.Sprintf("package fragment\nimport %q\n", foreignImport)
		for _, imported := range slices.Concat(slices.Collect(maps.Values(snippetImports))...) {
			header += fmt.Sprintf("import %s %q\n", path.Base(imported), imported)
		}
		source = header + snippetGiven + "func _() {\n" + source + "}\n"
	}
	file, err := parser.ParseFile(c.fset, "", source, parser.SkipObjectResolution)
	if err != nil {
		return []string{err.Error()}
	}
	config := types.Config{Importer: c.importer, Error: func(err error) {
		text := err.Error()
		excused := strings.Contains(text, "and not used") || strings.Contains(text, "could not import "+foreignImport)
		if whole || !excused {
			faults = append(faults, text)
		}
	}}
	_, _ = config.Check("snippet", c.fset, []*ast.File{file}, nil) // Error has seen them all
	return faults
}

func TestGoBlocksOfThePagesCompile(t *testing.T) {
	root, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	pages, err := LoadMarkdown(root)
	if err != nil {
		t.Fatal(err)
	}
	checker, blocks := newSnippetChecker(t, root), 0
	for page, text := range pages {
		snippets, faults := Snippets(page, text)
		for _, f := range faults {
			t.Error(f)
		}
		for _, s := range snippets {
			blocks++
			for _, fault := range checker.check(s) {
				t.Error(fault)
			}
		}
	}
	if blocks < 10 {
		t.Errorf("only %d Go blocks were found", blocks)
	}

	t.Run("a fault is found", func(t *testing.T) {
		for text, want := range map[string]string{
			"```go\nv, err := c.Get(ctx, \"k\")\n```\n":                     "",
			"text\n```go\nv, err := c.Fetch(ctx, \"k\")\n```\n":             "x.md:3: c.Fetch undefined",
			"```go\nclient.Open(ctx, client.Options{Seeds: \"a\"})\n```\n":  "cannot use",
			"```go\npool := groupcache.NewHTTPPool(unknown)\n```\n":         "undefined: unknown",
			"```go\npackage main\nimport \"os\"\nfunc main() {}\n```\n":     "not used",
			"```go\nif err != nil { log.Fatal(err) } u := 1 ```\n\nProse\n": "neither opens nor closes",
			"```go\nn := 1\n":                         "never closes",
			"Prose\n\n    c, err := client.Open(ctx)": "outside a block",
		} {
			snippets, faults := Snippets("x.md", text)
			got := ""
			for _, f := range faults {
				got += f.String()
			}
			for _, s := range snippets {
				got += strings.Join(checker.check(s), "\n")
			}
			if !strings.Contains(got, want) || want == "" && got != "" {
				t.Errorf("%q: got %q, want %q", text, got, want)
			}
		}
	})
}
