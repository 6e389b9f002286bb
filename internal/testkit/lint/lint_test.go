package lint

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestTree is the gate: the tree keeps every rule.
func TestTree(t *testing.T) {
	root, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	sources, err := LoadSources(root)
	if err != nil {
		t.Fatal(err)
	}
	pkgs, err := LoadPackages(root, sources)
	if err != nil {
		t.Fatal(err)
	}
	if len(pkgs) < 3 || len(sources) < 10 {
		t.Fatalf("only %d packages in %d files were found: the loader is broken", len(pkgs), len(sources))
	}
	faults := slices.Concat(CheckLimits(Limits, pkgs), CheckImports(pkgs), CheckShape(pkgs), CheckEmbedders(Embedders, pkgs), CheckDocs(pkgs))
	wordless := oldFailures(t)
	for _, src := range sources {
		faults = append(faults, CheckSource(src, limitOf(dirOf(src.Path)).NoGo)...)
		faults = append(faults, CheckFailures(src, wordless[src.Path])...)
	}
	for _, owner := range Owners {
		faults = append(faults, CheckOwner(owner, sources)...)
	}
	faults = append(faults, CheckSleeps(sources)...)
	required, err := LoadModules(root, false)
	if err != nil {
		t.Fatal(err)
	}
	direct, err := LoadModules(root, true)
	if err != nil {
		t.Fatal(err)
	}
	nested := map[string][]string{}
	err = fs.WalkDir(os.DirFS(root), ".", func(path string, _ fs.DirEntry, err error) error {
		if dir, ok := strings.CutSuffix(path, "/go.mod"); ok && !strings.Contains(dir, "testdata") {
			nested[dir], err = LoadModules(filepath.Join(root, dir), true)
			// An indirect requirement of the main module is there for one of its own dependencies.
			nested[dir] = slices.DeleteFunc(nested[dir], func(m string) bool { return !slices.Contains(direct, m) })
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	adr, err := os.ReadFile(filepath.Join(root, "docs/adr/0001-dependencies.md"))
	if err != nil {
		t.Fatal(err)
	}
	faults = append(faults, CheckModules(required, nested, pkgs, string(adr))...)
	for _, f := range faults {
		t.Error(f)
	}
}

// TestStatements holds the nested modules to one statement a line, too.
func TestStatements(t *testing.T) {
	const root = "../../.."
	err := fs.WalkDir(os.DirFS(root), ".", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && path != "." && (d.Name() == "testdata" || d.Name() == "node_modules" || strings.HasPrefix(d.Name(), ".")):
			return fs.SkipDir
		case !strings.HasSuffix(path, ".go"):
			return nil
		}
		text, err := os.ReadFile(filepath.Join(root, path))
		for _, f := range CheckStatements(Source{path, text}) {
			t.Error(f)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestLimitRulesCanFail(t *testing.T) {
	pkgs := []Package{{Path: Module + "/a"}, {Path: Module + "/b"}}
	for want, limits := range map[string][]Limit{
		"":                              {{Path: "a", Never: []string{"b"}, Why: "x"}},
		"stands twice":                  {{Path: "a", Why: "x"}, {Path: "a", Why: "x"}},
		"has no reason":                 {{Path: "a"}},
		"names c, which does not exist": {{Path: "c", Why: "x"}},
		"names d, which does not exist": {{Path: "a", Never: []string{"d"}, Why: "x"}},
	} {
		expect(t, CheckLimits(limits, pkgs), want)
	}
}

func TestPackageRulesCanFail(t *testing.T) {
	pkg := func(path string, imports ...string) Package {
		return Package{Path: Module + path, Imports: imports, Deps: imports, Doc: "Package x owns y. It never does z."}
	}
	m := func(p string) string { return Module + "/" + p }
	reach := pkg("/client", m("internal/transport/respclient"))
	reach.Deps = append(reach.Deps, m("internal/cluster/membership"))
	imports := func(ps ...Package) []Fault { return CheckImports(ps) }
	embed := func(ps ...Package) []Fault { return CheckEmbedders(Embedders, ps) }
	shape := func(ps ...Package) []Fault { return CheckShape(append(ps, pkg("/internal/lib/glob"))) }
	docs := func(ps ...Package) []Fault { return CheckDocs(ps) }
	tests := []struct {
		name  string
		check func(...Package) []Fault
		pkg   Package
		want  string // "" = no fault
	}{
		{"an earlier folder", imports, pkg("/internal/node", m("internal/storage/engine"), m("internal/lib/errs"), "sync"), ""},
		{"its own folder", imports, pkg("/internal/cluster/transfer", m("internal/cluster/handoff")), ""},
		{"an own module", imports, pkg("/internal/cluster/membership", memberlist), ""},
		{"a later folder", imports, pkg("/internal/storage/engine", m("internal/node/control")), "internal/node comes after internal/storage"},
		{"the root package from a folder before it", imports, pkg("/internal/node", Module), "the root package comes after internal/node"},
		{"the harness in the binary", imports, pkg("/cmd/ringcache", m("internal/testkit/clustertest")), "internal/testkit comes after cmd"},
		{"the harness for users", imports, pkg("/client/clienttest", m("internal/testkit/clustertest")), ""},
		{"forbidden", imports, pkg("/internal/transport/server", m("internal/storage/engine")), "imports internal/storage/engine, which is forbidden to it"},
		{"forbidden through another", imports, reach, "reaches internal/cluster/membership through another package"},
		{"a twelfth folder", imports, pkg("/internal/extra/thing"), "lies in none of the folders"},
		{"a module without a row", imports, pkg("/internal/lib/fresh", xxh3), "which is not among its modules"},
		{"a socket in the parser", imports, pkg("/internal/protocol/resp", "net"), "imports net"},
		{"net/netip is a value", imports, pkg("/internal/protocol/topology", "net/netip"), ""},
		{"a clock in placement", imports, pkg("/internal/protocol/ring", "time"), "imports time"},
		{"a foreign module", imports, pkg("/internal/storage/engine", "github.com/google/btree"), "which is not among its modules"},
		{"a module of another package", imports, pkg("/internal/node", memberlist), "which is not among its modules"},
		{"in a folder", shape, pkg("/internal/protocol/ring"), ""},
		{"in a package", shape, pkg("/internal/protocol/ring/tokens"), "lies inside another package"},
		{"private to a package", shape, pkg("/internal/protocol/ring/internal/tokens"), ""},
		{"a name twice", shape, pkg("/internal/storage/glob"), "has the same name as"},
		{"util", shape, pkg("/internal/lib/util"), "is called util"},
		{"a lean root", embed, pkg("", "github.com/hashicorp/memberlist"), ""},
		{"cobra in the root", embed, pkg("", "github.com/spf13/cobra"), "compiles github.com/spf13/cobra"},
		{"yaml in the client", embed, pkg("/client", goYAML+"/ast"), "compiles github.com/goccy/go-yaml/ast"},
		{"prometheus in the client", embed, pkg("/client", "github.com/prometheus/client_golang/prometheus"), "compiles github.com/prometheus"},
		{"cobra in cmd", embed, pkg("/cmd/cli", cobra), ""},
		{"a full comment", docs, pkg("/internal/protocol/ring"), ""},
		{"no comment", docs, Package{Path: m("internal/protocol/ring")}, "has no package comment"},
		{"no border", docs, Package{Path: m("internal/protocol/ring"), Doc: "Package ring places slots."}, "lacks what it owns"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) { expect(t, tt.check(tt.pkg), tt.want) })
	}
}

func TestModuleRulesCanFail(t *testing.T) {
	uses := []Package{{Path: Module, Imports: []string{"example.com/a/b"}, TestImports: []string{"example.com/t"}}}
	adr := "- example.com/a: needed\n- example.com/t: tests"
	tests := []struct {
		name     string
		required []string
		nested   map[string][]string
		adr      string
		want     string
	}{
		{"reasons given", []string{"example.com/a", "example.com/t", "example.com/indirect"}, nil, adr, ""},
		{"no reason", []string{"example.com/a"}, nil, "", "requires example.com/a without a reason"},
		{"no reason for a test module", []string{"example.com/t"}, nil, "- example.com/a", "requires example.com/t without a reason"},
		{"another client", []string{"github.com/redis/rueidis"}, nil, adr, "requires github.com/redis/rueidis"},
		{"only interop uses it", []string{"example.com/c"}, map[string][]string{"interop": {"example.com/c"}}, adr, "which only interop uses"},
		{"both use it", []string{"example.com/a"}, map[string][]string{"interop": {"example.com/a"}}, adr, ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) { expect(t, CheckModules(tt.required, tt.nested, uses, tt.adr), tt.want) })
	}
}

func TestSourceRulesCanFail(t *testing.T) {
	tests := []struct {
		name, path, text string
		noGo             bool
		want             string
	}{
		{"clean", "a.go", "package p\n", false, ""},
		{"long file", "a.go", "package p\n" + strings.Repeat("\n", MaxFileLines), false, "the file has 601 lines, limit 600"},
		{"long generated file", "a_gen.go", "package p\n" + strings.Repeat("\n", MaxFileLines), false, ""},
		{"init", "a.go", "package p\n\nfunc init() {}\n", false, "has an init function"},
		{"method named init", "a.go", "package p\n\nfunc (t T) init() {}\n", false, ""},
		{"global mutex", "a.go", "package p\n\nvar mu sync.Mutex\n", false, "mu is a package-level sync.Mutex"},
		{"global atomic pointer", "a.go", "package p\n\nvar p atomic.Pointer[T]\n", false, "p is a package-level atomic.Pointer"},
		{"global atomic value", "a.go", "package p\n\nvar n = atomic.Int64{}\n", false, "n is a package-level atomic.Int64"},
		{"global channel", "a.go", "package p\n\nvar c = make(chan int)\n", false, "c is a package-level channel"},
		{"table", "a.go", "package p\n\nvar t = []int{1}\n", false, ""},
		{"sentinel", "a.go", "package p\n\nvar Err = errors.New(\"x\")\n", false, ""},
		{"goroutine where none belongs", "a.go", "package p\n\nfunc f() { go g() }\n", true, "starts a goroutine"},
		{"goroutine in its test", "a_test.go", "package p\n\nfunc f() { go g() }\n", true, ""},
		{"goroutine elsewhere", "a.go", "package p\n\nfunc f() { go g() }\n", false, ""},
		{"left-over mark", "a.go", "package p\n\n// TO" + "DO: later\n", false, "says TO" + "DO"},
		{"somebody's home", "a.go", "package p\n\n// see /ho" + "me/ann/x\n", false, "names a path of one machine"},
		{"a word of Redis", "a.go", "package p\n\nvar mas" + "terAddr string\n", false, "identifier mas" + "terAddr"},
		{"a command of Redis", "a.go", "package p\n\nvar c = command.ClusterSla" + "ves\n", false, ""},
		{"broken syntax", "a.go", "package p\n\nfunc {\n", false, "expected"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) { expect(t, CheckSource(Source{tt.path, []byte(tt.text)}, tt.noGo), tt.want) })
	}
}

// TestLoadSources checks what the walk leaves out.
func TestLoadSources(t *testing.T) {
	dir := t.TempDir()
	for _, f := range []string{"a.go", "internal/x/x.go", "internal/x/testdata/no.go", "interop/go.mod", "interop/no.go", ".hidden/no.go", "README.md"} {
		path := filepath.Join(dir, f)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte("package p\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	sources, err := LoadSources(dir)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, s := range sources {
		got = append(got, s.Path)
	}
	if want := []string{"a.go", "internal/x/x.go"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func expect(t *testing.T, faults []Fault, want string) {
	t.Helper()
	if want == "" {
		for _, f := range faults {
			t.Errorf("unexpected fault: %v", f)
		}
		return
	}
	for _, f := range faults {
		if strings.Contains(f.What, want) {
			return
		}
	}
	t.Errorf("no fault says %q: %v", want, faults)
}
