package simulator

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestEveryExcuseRestsOnTheManual(t *testing.T) {
	causes := map[string]bool{}
	for i, row := range excuses[noExcuse+1:] {
		if row.cause == "" || causes[row.cause] || row.scope.text == "" || row.end.text == "" {
			t.Fatalf("row %d needs a cause of its own, a scope and an end: %+v", i+1, row)
		}
		causes[row.cause] = true

		page, anchor, _ := strings.Cut(row.anchor, "#")
		text, err := os.ReadFile("../../../" + page)
		if err != nil {
			t.Fatal(err)
		}

		asAnchors := strings.NewReplacer(" ", "-", ",", "").Replace(strings.ToLower(string(text)))
		if !strings.Contains(asAnchors, "#-"+anchor+"\n") {
			t.Errorf("%q cites %s, which has no such heading", row.cause, row.anchor)
		}
	}
}

// TestNoExcuseAsksTheProduct: a node that wrongly fades or withholds must not thereby excuse itself.
func TestNoExcuseAsksTheProduct(t *testing.T) {
	// Who may call what. These functions wait, count, report or stand in for a timer, and excuse nothing.
	callers := map[string][]string{
		"Barrier":    {"hasSettled", "describe", "fades", "checkStates", "awaitExport", "compareCopies"},
		"fades":      {"checkStatus", "finish"},
		"Introspect": {"checkBounds", "checkCold", "awaitsReplicas"},
		"Engine":     {"peek", "countCompressed", "sweep", "compareCopies"},
	}

	paths, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range slices.DeleteFunc(paths, func(path string) bool { return strings.HasSuffix(path, "_test.go") }) {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
		if err != nil {
			t.Fatal(err)
		}

		for _, decl := range file.Decls {
			caller := "a table"
			if f, ok := decl.(*ast.FuncDecl); ok {
				caller = f.Name.Name
			}
			for _, method := range methodsCalledIn(decl) {
				if allowed, limited := callers[method]; limited && !slices.Contains(allowed, caller) {
					t.Errorf("%s: %s calls %s; allowed in: %v", path, caller, method, allowed)
				}
			}
		}
	}
}

func methodsCalledIn(decl ast.Decl) (names []string) {
	for n := range ast.Preorder(decl) {
		if call, ok := n.(*ast.CallExpr); ok {
			if method, ok := call.Fun.(*ast.SelectorExpr); ok {
				names = append(names, method.Sel.Name)
			}
		}
	}
	return names
}
