package lint

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// These rules are for new code. What was there before them is counted, and may only get less.

// Owner is a type that has grown too large by taking in the mechanisms of its package.
type Owner struct {
	Dir, Type string
	Holders   int // structs of its package with a field that points to it, at most
}

// Owners may get smaller numbers here, but no larger ones.
var Owners = []Owner{
	{Dir: "internal/node", Type: "Node", Holders: 20},
	{Dir: "internal/cluster/handoff", Type: "Barrier", Holders: 2},
	{Dir: "internal/storage/engine", Type: "Engine", Holders: 13},
}

// CheckOwner keeps a new mechanism from becoming a type that can reach all of an Owner.
func CheckOwner(o Owner, sources []Source) (faults []Fault) {
	const why = "give a new mechanism a type of its own, and pass it only the parts that it uses"
	isOwner := func(f *ast.Field) bool { return types.ExprString(f.Type) == "*"+o.Type }

	holders := 0
	for _, src := range sources {
		if dirOf(src.Path) != o.Dir || strings.HasSuffix(src.Path, "_test.go") {
			continue
		}

		for n := range nodesOf(token.NewFileSet(), src) {
			if s, ok := n.(*ast.StructType); ok && slices.ContainsFunc(s.Fields.List, isOwner) {
				holders++
			}
		}
	}

	if holders > o.Holders {
		faults = append(faults, Fault{o.Dir, "owner", fmt.Sprintf("%d structs hold a *%s, limit %d", holders, o.Type, o.Holders), why})
	}

	return faults
}

// nodesOf yields nothing for a file that does not parse, which CheckSource reports.
func nodesOf(fset *token.FileSet, src Source) func(yield func(ast.Node) bool) {
	file, err := parser.ParseFile(fset, src.Path, src.Text, parser.SkipObjectResolution)
	if err != nil {
		return func(func(ast.Node) bool) {}
	}

	return ast.Preorder(file)
}

var (
	formatVerb = regexp.MustCompile(`%[^a-zA-Z%]*[a-zA-Z%]`)
	word       = regexp.MustCompile(`\pL`)
)

// CheckFailures finds the failures of a test that print values without a word, such as "%q, %v". A file may have as
// many as are allowed.
func CheckFailures(src Source, allowed int) []Fault {
	if !strings.HasSuffix(src.Path, "_test.go") {
		return nil
	}

	fset := token.NewFileSet()
	var lines []int
	for n := range nodesOf(fset, src) {
		if format, ok := failureFormat(n); ok && !word.MatchString(formatVerb.ReplaceAllString(format, "")) {
			lines = append(lines, fset.Position(n.Pos()).Line)
		}
	}

	if len(lines) <= allowed {
		return nil
	}

	return []Fault{{src.Path, "failure", fmt.Sprintf("%d failures have no word, limit %d; lines %v", len(lines), allowed, lines),
		"say what was expected, so that the reader of a log need not open the test"}}
}

// failureFormat returns the format of a call of a test's Errorf or Fatalf.
func failureFormat(n ast.Node) (format string, ok bool) {
	call, ok := n.(*ast.CallExpr)
	if !ok || len(call.Args) == 0 {
		return "", false
	}

	method, ok := call.Fun.(*ast.SelectorExpr)
	if !ok || (method.Sel.Name != "Errorf" && method.Sel.Name != "Fatalf") || types.ExprString(method.X) == "fmt" {
		return "", false
	}

	literal, ok := call.Args[0].(*ast.BasicLit)
	if !ok {
		return "", false
	}
	format, err := strconv.Unquote(literal.Value)

	return format, err == nil
}

// oldFailures returns how many failures without a word each file may keep.
func oldFailures(t *testing.T) map[string]int {
	text, err := os.ReadFile("testdata/wordless-failures.txt")
	if err != nil {
		t.Fatal(err)
	}

	allowed := map[string]int{}
	for line := range strings.Lines(string(text)) {
		if path, count, _ := strings.Cut(strings.TrimSpace(line), " "); path != "#" {
			allowed[path], _ = strconv.Atoi(count)
		}
	}

	return allowed
}

func TestOwnersGainNoHolders(t *testing.T) {
	const old = "package p\ntype Node struct{}\nfunc (n *Node) a() {}\ntype health struct{ n *Node }\n"

	for added, want := range map[string]string{
		"type gate struct{ now func() int }\nfunc (g *gate) b() {}": "",
		"type gate struct{ *Node }":                                 "2 structs hold a *Node, limit 1",
	} {
		expect(t, CheckOwner(Owner{"p", "Node", 1}, []Source{{"p/a.go", []byte(old + added)}}), want)
	}
}

func TestFailuresOfNewTestsHaveWords(t *testing.T) {
	for call, want := range map[string]string{
		`t.Errorf("got %q, want %q", a, b)`: "",
		`fmt.Errorf("%w: %v", a, b)`:        "",
		`t.Errorf("%+v, %.20q\n", a, b)`:    "1 failures have no word",
		`c.t.Fatalf("%s: %d%%", a, b)`:      "1 failures have no word",
	} {
		src := Source{"a_test.go", []byte("package p\nfunc f() { " + call + " }")}
		expect(t, CheckFailures(src, 0), want)
		expect(t, CheckFailures(src, 1), "")
	}
}
