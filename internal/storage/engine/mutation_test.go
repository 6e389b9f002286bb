package engine

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"strings"
	"testing"
)

// A writer that calls one consumer by itself has forgotten the others.
func TestOnlyMutationsReachConsumers(t *testing.T) {
	consumers := map[string]bool{
		"fenceOff": true, "logChange": true, "touch": true, "noteChange": true, "noteFlush": true,
		"noteDeparture": true, "announceMutation": true, "holdMutation": true, "clearWithheld": true,
	}
	called := map[string]bool{}
	files, _ := filepath.Glob("*.go")
	for _, name := range files {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(file) {
			if s, ok := node.(*ast.SelectorExpr); ok && consumers[s.Sel.Name] {
				called[s.Sel.Name] = true
				if name != "mutation.go" {
					t.Errorf("%s calls %s; describe the change as a mutation, and call before and after", name, s.Sel.Name)
				}
			}
		}
	}
	if len(called) != len(consumers) {
		t.Errorf("of the consumers %v only %v are called", consumers, called)
	}
}
