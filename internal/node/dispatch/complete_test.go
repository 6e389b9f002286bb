package dispatch_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/node/dispatch"
)

// These tests read the source, so that a new way or guard cannot stay out of the table.

var (
	// reachesEngine matches the calls by which a function gets at entries, or at a handler.
	reachesEngine = regexp.MustCompile(`(\.eng\.\w+|\bspan\.Lock\w*|^exec\.(Run|DryRun|ScanBy)|\bd\.(run|runLocked|runProtected|runQueued|read|lock|lockSpan|commit))$`)
	// harmless are the methods of the engine that neither read nor change an entry.
	harmless = regexp.MustCompile(`\.eng\.(Serving|Now|MaxValue|InKeyClass|Flushes|DBFlushes|NewSpan|Unwatch|Prefetch\w+)$`)
)

// noWays are the functions that reach the engine without being a way of their own.
var noWays = map[string]string{
	"runLocked":    "it is the guards",
	"runProtected": "only runLocked calls it",
	"run":          "it calls the handler",
	"Transact":     "it is where the way of a transaction begins",
	"transact":     "it runs the commands of a transaction that commit has checked",
	"watch":        "it reads no value, and takes its lock as a transaction does",
	"widen":        "it exchanges the lock of a transaction, before lockForExec and commit apply the guards",
	"pull":         "it takes its caller's lock again",
	"prefetch":     "it only sends for a key",
	"ValueRefused": "it only notes why a key is missing",
}

// callsIn returns what each function in the product files of a directory calls.
func callsIn(t *testing.T, dir string) map[string][]string {
	paths, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil || len(paths) == 0 {
		t.Fatalf("found no source in %s: %v", dir, err)
	}

	calls := map[string][]string{}
	for _, path := range slices.DeleteFunc(paths, func(path string) bool { return strings.HasSuffix(path, "_test.go") }) {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}

		var function string
		for n := range ast.Preorder(file) {
			switch n := n.(type) {
			case *ast.FuncDecl:
				function = n.Name.Name
			case *ast.CallExpr:
				calls[function] = append(calls[function], types.ExprString(n.Fun))
			}
		}
	}

	return calls
}

func TestEveryFunctionThatReachesTheEngineBelongsToAWay(t *testing.T) {
	known := slices.Collect(maps.Keys(noWays))
	for _, w := range ways {
		known = append(known, w.through...)
	}

	calls := callsIn(t, ".")
	for function, called := range calls {
		i := slices.IndexFunc(called, func(call string) bool { return reachesEngine.MatchString(call) && !harmless.MatchString(call) })
		if i >= 0 && !slices.Contains(known, function) {
			t.Errorf("%s calls %s: give it an entry in ways and a row in the table, or add it to the way that it is part of", function, called[i])
		}
	}

	for _, function := range known {
		if calls[function] == nil {
			t.Errorf("the tests name %s, which the package does not have", function)
		}
	}
}

func TestNodeHasNoWayOfItsOwn(t *testing.T) {
	onKeys := regexp.MustCompile(`^exec\.Run$|\.eng\.(Get\w*|Set|SetUnless|Delete\w*)$`)

	for function, called := range callsIn(t, "..") {
		if i := slices.IndexFunc(called, onKeys.MatchString); i >= 0 {
			t.Errorf("%s in package node calls %s: want it to go through package dispatch", function, called[i])
		}
	}
}

func TestEveryGuardHasAColumn(t *testing.T) {
	var known []string
	for _, g := range guards {
		known = append(known, g.by...)
	}

	for field := range reflect.TypeFor[dispatch.Guards]().Fields() {
		if !slices.Contains(known, field.Name) {
			t.Errorf("Guards.%s needs an entry in guards, and a column in the table", field.Name)
		}
	}

	notGuards := []string{"d.guards.Imports.Open", "r.putOff", "r.cmd.ID.Is", "tx.Spans", "d.run", "tx.Unlock"}
	for _, call := range callsIn(t, ".")["runLocked"] {
		if name := call[strings.LastIndex(call, ".")+1:]; !slices.Contains(notGuards, call) && !slices.Contains(known, name) {
			t.Errorf("runLocked calls %s, which needs an entry in guards, and a column in the table", call)
		}
	}
}

func TestTableHasNoCellThatIsNotTried(t *testing.T) {
	for wayName, row := range cells() {
		if _, ok := ways[wayName]; !ok {
			t.Errorf("the row %q has no entry in ways", wayName)
		}

		for guardName := range row {
			if _, ok := guards[guardName]; !ok {
				t.Errorf("the column %q has no entry in guards", guardName)
			}
		}
	}
}
