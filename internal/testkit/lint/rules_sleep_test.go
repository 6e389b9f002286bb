package lint

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"slices"
	"strings"
	"testing"
)

// declaration is what a top-level name of a package's tests stands for. Methods of the same name share one.
type declaration struct {
	mentions map[string]bool // other names
	sleeps   []string        // where it calls time.Sleep
}

// bubble stands for synctest.Test among the mentions.
const bubble = "synctest.Test"

// CheckSleeps allows time.Sleep in a test only in virtual time. Without types it cannot be exact: it takes a function for
// virtual if it leads to synctest.Test, or if one that does leads to it.
func CheckSleeps(sources []Source) (faults []Fault) {
	byDir := map[string][]Source{}
	for _, src := range sources {
		byDir[dirOf(src.Path)] = append(byDir[dirOf(src.Path)], src)
	}

	for _, dir := range slices.Sorted(maps.Keys(byDir)) {
		declared := declarationsIn(byDir[dir])
		virtual := inVirtualTime(declared)

		for _, name := range slices.Sorted(maps.Keys(declared)) {
			for _, where := range declared[name].sleeps {
				if !virtual[name] {
					faults = append(faults, Fault{where, "sleep", "sleeps in a test, in real time",
						"that is slow, and fails on a busy machine: use testing/synctest, an injected clock or a wait for the event"})
				}
			}
		}
	}

	return faults
}

func declarationsIn(sources []Source) map[string]*declaration {
	declared := map[string]*declaration{}

	for _, src := range sources {
		isTest := strings.HasSuffix(src.Path, "_test.go")
		if !isTest && !strings.HasPrefix(src.Path, "internal/testkit/") { // only a harness can begin virtual time for a test
			continue
		}

		fset := token.NewFileSet()
		file, err := parser.ParseFile(fset, src.Path, src.Text, parser.SkipObjectResolution)
		if err != nil {
			continue // CheckSource reports it
		}

		for name, body := range bodiesIn(file) {
			if declared[name] == nil {
				declared[name] = &declaration{mentions: map[string]bool{}}
			}
			d := declared[name]

			for n := range ast.Preorder(body) {
				switch n := n.(type) {
				case *ast.Ident:
					d.mentions[n.Name] = true
				case *ast.SelectorExpr:
					called := types.ExprString(n)
					d.mentions[called] = true
					if called == "time.Sleep" && isTest {
						d.sleeps = append(d.sleeps, fmt.Sprintf("%s:%d", src.Path, fset.Position(n.Pos()).Line))
					}
				}
			}
		}
	}

	return declared
}

// bodiesIn yields the functions and variables of a file.
func bodiesIn(file *ast.File) func(yield func(name string, body ast.Node) bool) {
	return func(yield func(string, ast.Node) bool) {
		for _, decl := range file.Decls {
			switch decl := decl.(type) {
			case *ast.FuncDecl:
				yield(decl.Name.Name, decl)
			case *ast.GenDecl:
				for _, spec := range decl.Specs {
					if v, ok := spec.(*ast.ValueSpec); ok {
						yield(v.Names[0].Name, v)
					}
				}
			}
		}
	}
}

func inVirtualTime(declared map[string]*declaration) map[string]bool {
	virtual := map[string]bool{bubble: true}
	spread := func(follows func(name, from string) bool) {
		for pending := slices.Collect(maps.Keys(virtual)); len(pending) > 0; pending = pending[1:] {
			for name := range declared {
				if !virtual[name] && follows(name, pending[0]) {
					virtual[name] = true
					pending = append(pending, name)
				}
			}
		}
	}

	spread(func(caller, callee string) bool { return declared[caller].mentions[callee] })
	spread(func(callee, caller string) bool { return caller != bubble && declared[caller].mentions[callee] })

	return virtual
}

func TestSleepIsAllowedOnlyInVirtualTime(t *testing.T) {
	const (
		harness = "func simulate(f func()) { synctest.Test(nil, f) }\nfunc pause() { time.Sleep(1) }\nfunc TestOther() { simulate(pause) }"
		real    = "in real time"
	)

	for text, want := range map[string]string{
		"func TestA() { synctest.Test(nil, func() { time.Sleep(1) }) }":                       "",
		"func TestA() { simulate(func() { time.Sleep(1) }) }":                                 "",
		"var steps = []func(){func() { time.Sleep(1) }}\nfunc TestA() { simulate(steps[0]) }": "",
		"func TestA() { time.Sleep(1) }":                                                      real,
		"func wait() { time.Sleep(1) }\nfunc TestA() { wait() }":                              real,
	} {
		t.Run(text, func(t *testing.T) {
			expect(t, CheckSleeps([]Source{{"p/a_test.go", []byte("package p\n" + text)}, {"p/b_test.go", []byte("package p\n" + harness)}}), want)
		})
	}

	expect(t, CheckSleeps([]Source{{"p/a.go", []byte("package p\nfunc f() { time.Sleep(1) }")}}), "")
}
