package upgrade

import (
	"cmp"
	"encoding/json"
	"fmt"
	"go/constant"
	"go/format"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"io/fs"
	"maps"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// The Go API is recorded as Go source that uses every exported name with its exact type, one file
// for each module. It imports public packages only, so the compiler accepts it for as long as it
// accepts a user's program, wherever the types are declared by then.

func TestReleasedNamesCompileOrAreInTheChangelog(t *testing.T) {
	files, _ := filepath.Glob(filepath.Join(recordDir, "api", "*.go"))
	if len(files) == 0 {
		t.Fatal("no module is recorded")
	}

	changes := readChangelog(t)
	for _, file := range files {
		file, err := filepath.Abs(file)
		must(t, err)
		source := readText(t, file)
		module := regexp.MustCompile(`(?m)^// Module: (.+)$`).FindStringSubmatch(source)[1]

		out, err := exec.Command("go", "build", "-C", filepath.Join(moduleRoot(t), module), "-gcflags=-e", file).CombinedOutput()
		faults := regexp.MustCompile(`(?m)api/\w+\.go:(\d+):\d+: (.+)$`).FindAllStringSubmatch(string(out), -1)
		if (err != nil) && (len(faults) == 0) {
			t.Fatalf("%s cannot be compiled: %v\n%s", file, err, out)
		}

		lines := strings.Split(source, "\n")
		for _, fault := range faults {
			number, _ := strconv.Atoi(fault[1])
			changes.broke(t, subjectOf(lines[number-1]), fault[2])
		}
	}
}

// subjectOf returns the name that a line of the record is about: the last one in its expression.
func subjectOf(line string) string {
	line, remark, _ := strings.Cut(line, " // ")
	line, _, _ = strings.Cut(line, " == ")
	if remark == "users implement it" {
		line, _, _ = strings.Cut(line, " = ")
	}

	names := regexp.MustCompile(`[./](\w+)`).FindAllStringSubmatch(line, -1)
	if len(names) == 0 {
		return line
	}

	return names[len(names)-1][1]
}

// publicModules returns the directories of the modules that users import.
func publicModules(t *testing.T, root string) (dirs []string) {
	t.Helper()
	private := []string{"bench", "deploy", "examples", "internal", "interop", "testdata", "bin"}
	must(t, fs.WalkDir(os.DirFS(root), ".", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && path != "." && (slices.Contains(private, d.Name()) || d.Name()[0] == '.'):
			return fs.SkipDir
		case d.Name() == "go.mod":
			dirs = append(dirs, filepath.Dir(path))
		}
		return nil
	}))
	return dirs
}

func recordAPI(t *testing.T, r release) {
	for _, module := range publicModules(t, r.source) {
		w := newAPIWriter(publicPackages(t, filepath.Join(r.source, module)))
		header := fmt.Sprintf("// The names that commit %s released, each with its exact type.\n//\n// Module: %s\n", r.commit, module)
		text, err := format.Source([]byte(header + w.source()))
		must(t, err)
		name := filepath.Base(module)
		if module == "." {
			name = "ringcache"
		}
		r.write(t, filepath.Join("api", name+".go"), string(text))
	}
}

func isInternal(path string) bool { return slices.Contains(strings.Split(path, "/"), "internal") }

// publicPackages loads the types of a module's importable packages from the compiler's export data.
func publicPackages(t *testing.T, dir string) (pkgs []*types.Package) {
	var paths []string
	for line := range strings.Lines(run(t, nil, "go", "list", "-C", dir, "-f", "{{.Name}} {{.ImportPath}}", "./...")) {
		name, path, _ := strings.Cut(strings.TrimSpace(line), " ")
		if name != "main" && !isInternal(path) {
			paths = append(paths, path)
		}
	}
	exports := map[string]string{}
	listing := run(t, nil, "go", append([]string{"list", "-C", dir, "-export", "-deps", "-json=ImportPath,Export"}, paths...)...)
	for dec := json.NewDecoder(strings.NewReader(listing)); dec.More(); {
		var p struct{ ImportPath, Export string }
		must(t, dec.Decode(&p))
		exports[p.ImportPath] = p.Export
	}
	loader := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })
	for _, path := range paths {
		pkg, err := loader.Import(path)
		must(t, err)
		pkgs = append(pkgs, pkg)
	}
	return pkgs
}

// apiWriter writes the record of one module.
type apiWriter struct {
	pkgs    []*types.Package
	aliases map[string]*types.TypeName // the public names of internal types
	imports map[string]bool
	body    strings.Builder
}

func newAPIWriter(pkgs []*types.Package) *apiWriter {
	w := &apiWriter{pkgs: pkgs, aliases: map[string]*types.TypeName{}, imports: map[string]bool{}}
	for _, obj := range w.exported() {
		if name, ok := obj.(*types.TypeName); ok && name.IsAlias() {
			if target, ok := types.Unalias(name.Type()).(*types.Named); ok && isInternal(target.Obj().Pkg().Path()) {
				key := qualified(target.Obj().Pkg()) + "." + target.Obj().Name()
				w.aliases[key] = cmp.Or(w.aliases[key], name)
			}
		}
	}
	return w
}

func (w *apiWriter) exported() (all []types.Object) {
	for _, pkg := range w.pkgs {
		for _, name := range pkg.Scope().Names() {
			if token.IsExported(name) {
				all = append(all, pkg.Scope().Lookup(name))
			}
		}
	}
	return all
}

func (w *apiWriter) source() string {
	for _, obj := range w.exported() {
		w.object(obj)
	}
	text := "package api\n\nimport (\n"
	for _, path := range slices.Sorted(maps.Keys(w.imports)) {
		text += fmt.Sprintf("%q\n", path)
	}
	text += ")\n\n// Only untyped constants can be assigned to these.\ntype (\nuntypedNumber float64\nuntypedString string\nuntypedBool bool\n)\n\n"
	text += "func zero[T any]() (v T) { return v }\n\n"
	text += "// The line after a constant repeats a key unless the constant has its released value.\n"
	return text + w.body.String()
}

func (w *apiWriter) line(format string, a ...any) { fmt.Fprintf(&w.body, format+"\n", a...) }

func (w *apiWriter) name(obj types.Object) string {
	w.imports[obj.Pkg().Path()] = true
	return obj.Pkg().Name() + "." + obj.Name()
}

// qualified stands for a package in the text of a type, until spell replaces it.
func qualified(p *types.Package) string {
	return "<" + url.QueryEscape(p.Path()) + " " + p.Name() + ">"
}

var qualifiedName = regexp.MustCompile(`<([\w%.~-]+) (\w+)>\.(\w+)`)

// spell writes a type as a user would; ok is false if a part of it has no public name.
func (w *apiWriter) spell(typ types.Type) (text string, ok bool) {
	ok = true
	var used []string
	text = qualifiedName.ReplaceAllStringFunc(types.TypeString(typ, qualified), func(match string) string {
		if alias := w.aliases[match]; alias != nil {
			return w.name(alias)
		}
		m := qualifiedName.FindStringSubmatch(match)
		path, _ := url.QueryUnescape(m[1])
		ok = ok && !isInternal(path) && token.IsExported(m[3])
		used = append(used, path)
		return m[2] + "." + m[3]
	})
	if ok {
		for _, path := range used {
			w.imports[path] = true
		}
	}
	return text, ok
}

// has states that an expression has a type, or only that it exists if users cannot name the type.
func (w *apiWriter) has(expr string, typ types.Type) {
	if text, ok := w.spell(typ); ok {
		w.line("var _ %s = %s", text, expr)
	} else {
		w.line("var _ = %s // its type has no public name", expr)
	}
}

func (w *apiWriter) object(obj types.Object) {
	switch obj := obj.(type) {
	case *types.Const:
		w.constant(obj)
	case *types.Var:
		w.has("&"+w.name(obj), types.NewPointer(obj.Type()))
	case *types.Func:
		sig := obj.Signature()
		w.within(sig.TypeParams(), func(args string) { w.has(w.name(obj)+args, withoutReceiver(sig)) })
	case *types.TypeName:
		params := obj.Type().(interface{ TypeParams() *types.TypeParamList }).TypeParams()
		w.within(params, func(args string) { w.typeName(obj, w.name(obj)+args) })
	}
}

// withoutReceiver also drops the names of parameters, and the declaration of type parameters.
func withoutReceiver(sig *types.Signature) types.Type {
	unnamed := func(list *types.Tuple) *types.Tuple {
		var vars []*types.Var
		for v := range list.Variables() {
			vars = append(vars, types.NewParam(token.NoPos, nil, "", v.Type()))
		}
		return types.NewTuple(vars...)
	}
	return types.NewSignatureType(nil, nil, nil, unnamed(sig.Params()), unnamed(sig.Results()), sig.Variadic())
}

// within writes a function that has the given type parameters, and hands them to body as arguments.
func (w *apiWriter) within(params *types.TypeParamList, body func(args string)) {
	var declared, names []string
	for p := range params.TypeParams() {
		constraint, _ := w.spell(p.Constraint())
		declared = append(declared, p.Obj().Name()+" "+constraint)
		names = append(names, p.Obj().Name())
	}
	if names == nil {
		body("")
		return
	}
	w.line("\nfunc _[%s]() {", strings.Join(declared, ", "))
	body("[" + strings.Join(names, ", ") + "]")
	w.line("}\n")
}

func (w *apiWriter) constant(c *types.Const) {
	value := c.Val().ExactString()
	if c.Val().Kind() == constant.Float {
		value = c.Val().String()
	}
	basic, _ := c.Type().(*types.Basic)
	switch {
	case basic == nil || basic.Info()&types.IsUntyped == 0:
		w.has(w.name(c), c.Type())
	case c.Val().Kind() == constant.String:
		w.line("var _ untypedString = %s", w.name(c))
	case c.Val().Kind() == constant.Bool:
		w.line("var _ untypedBool = %s", w.name(c))
	default:
		w.line("var _ untypedNumber = %s", w.name(c))
	}
	w.line("var _ = map[bool]int{false: 0, %s == %s: 1}", w.name(c), value)
}

func (w *apiWriter) typeName(obj *types.TypeName, name string) {
	typ := types.Unalias(obj.Type())
	if named, ok := typ.(*types.Named); ok && named.TypeParams().Len() > 0 && named.TypeArgs().Len() == 0 {
		// Each method names the type parameters anew; an instance has one name for each.
		var args []types.Type
		for p := range named.TypeParams().TypeParams() {
			args = append(args, p)
		}
		typ, _ = types.Instantiate(nil, named, args, false)
	}
	w.has("new("+name+")", types.NewPointer(typ)) // says what an alias stands for
	switch under := typ.Underlying().(type) {
	case *types.Struct:
		w.fields("new("+name+")", under)
		if types.Comparable(typ) && allExported(under) {
			w.line("var _ map[%s]bool // comparable", name)
		}
	case *types.Interface:
		if text, ok := w.spell(under); ok && under.IsMethodSet() {
			w.line("var _ %s = (%s)(nil) // users implement it", name, text)
		}
	default:
		if text, ok := w.spell(under); ok {
			w.line("var _ = (*%s)(new(%s))", text, name)
		}
	}
	w.methods(name, typ)
}

func allExported(s *types.Struct) bool {
	return !slices.ContainsFunc(slices.Collect(s.Fields()), func(f *types.Var) bool { return !f.Exported() })
}

// fields also follows those whose types have no public name, since they appear nowhere else.
func (w *apiWriter) fields(of string, s *types.Struct) {
	for f := range s.Fields() {
		inner, isStruct := f.Type().Underlying().(*types.Struct)
		if !f.Exported() {
			if isStruct && f.Embedded() {
				w.fields(of, inner)
			}
			continue
		}
		w.has("&"+of+"."+f.Name(), types.NewPointer(f.Type()))
		if _, named := w.spell(f.Type()); isStruct && !named {
			w.fields(of+"."+f.Name(), inner)
		}
	}
}

func (w *apiWriter) methods(name string, typ types.Type) {
	byValue := types.NewMethodSet(typ)
	all := types.NewMethodSet(types.NewPointer(typ))
	if types.IsInterface(typ) {
		all = byValue
	}
	for m := range all.Methods() {
		if !m.Obj().Exported() {
			continue
		}
		receiver := "new(" + name + ")"
		if byValue.Lookup(m.Obj().Pkg(), m.Obj().Name()) != nil {
			receiver = "zero[" + name + "]()" // not addressable, so the receiver must stay a value
		}
		w.has(receiver+"."+m.Obj().Name(), withoutReceiver(m.Type().(*types.Signature)))
	}
}
