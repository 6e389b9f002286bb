package lint

import (
	"fmt"
	"slices"
	"strings"
)

// CheckLimits holds the table itself: a row that names a package which has moved would forbid nothing.
func CheckLimits(limits []Limit, pkgs []Package) []Fault {
	var faults []Fault
	seen := map[string]bool{}
	for _, l := range limits {
		add := func(what string) {
			faults = append(faults, Fault{"packages_test.go", "table", "the row of " + name(l.Path) + " " + what, "mend it"})
		}
		if seen[l.Path] {
			add("stands twice")
		}
		seen[l.Path] = true
		if l.Why == "" {
			add("has no reason")
		}
		for _, path := range append([]string{l.Path}, l.Never...) {
			if !slices.ContainsFunc(pkgs, func(p Package) bool { return relative(p.Path) == path }) {
				add("names " + path + ", which does not exist")
			}
		}
	}
	return faults
}

// CheckImports holds packages to Order and to their limits.
func CheckImports(pkgs []Package) []Fault {
	var faults []Fault
	for _, p := range pkgs {
		from := place(relative(p.Path))
		if from < 0 {
			faults = append(faults, Fault{p.Path, "order", "lies in none of the folders",
				"move it into the folder of its subject; ARCHITECTURE.md describes them"})
			continue
		}
		limit := limitOf(relative(p.Path))
		for _, imp := range p.Imports {
			if to := place(relative(imp)); own(imp) && to > from {
				what := fmt.Sprintf("imports %s, but %s comes after %s", name(relative(imp)), name(Order[to]), name(Order[from]))
				faults = append(faults, Fault{p.Path, "order", what,
					"a folder imports only earlier ones: declare an interface here, or move what both need down"})
			}
			if what := limit.fault(imp); what != "" {
				faults = append(faults, Fault{p.Path, "limit", what, limit.Why})
			}
		}
		for _, dep := range p.Deps {
			if own(dep) && slices.Contains(limit.Never, relative(dep)) && !slices.Contains(p.Imports, dep) {
				faults = append(faults, Fault{p.Path, "limit", "reaches " + relative(dep) + " through another package", limit.Why})
			}
		}
	}
	return faults
}

// place returns the index of the entry of Order that is closest above a package, or -1.
func place(rel string) int {
	for {
		if i := slices.Index(Order, rel); i >= 0 {
			return i
		}
		rel = dirOf(rel)
		if rel == "" { // the root package stands for itself alone
			return -1
		}
	}
}

// limitOf returns the row of a package, or one that allows no module.
func limitOf(rel string) Limit {
	if i := slices.IndexFunc(Limits, func(l Limit) bool { return l.Path == rel }); i >= 0 {
		return Limits[i]
	}
	return Limit{Path: rel, Why: "a module is allowed by a row in packages_test.go"}
}

// fault says what is wrong with one direct import, or nothing.
func (l Limit) fault(imp string) string {
	switch {
	case own(imp):
		if slices.Contains(l.Never, relative(imp)) {
			return "imports " + name(relative(imp)) + ", which is forbidden to it"
		}
	case standard(imp):
		if slices.Contains(l.NoStd, imp) {
			return "imports " + imp
		}
	case !slices.ContainsFunc(l.Modules, func(m string) bool { return within(imp, m) }):
		return "imports " + imp + ", which is not among its modules"
	}
	return ""
}

// CheckShape holds the layout: packages lie directly in their folder, and have names that say what
// they own and that no other package has.
func CheckShape(pkgs []Package) []Fault {
	var faults []Fault
	taken := map[string]string{}
	for _, p := range pkgs {
		rel := relative(p.Path)
		parts := strings.Split(rel, "/")
		last := parts[len(parts)-1]
		private := len(parts) == 5 && parts[3] == "internal" // only the package around it can import it
		if parts[0] == "internal" && len(parts) > 3 && !private {
			faults = append(faults, Fault{p.Path, "shape", "lies inside another package",
				"a folder's page lists all that it has; make it files of that package, or a package beside it"})
		}
		if slices.Contains(BadNames, last) {
			faults = append(faults, Fault{p.Path, "shape", "is called " + last,
				"the name does not say what the package owns, so it collects everything"})
		}
		if other, ok := taken[last]; ok {
			faults = append(faults, Fault{p.Path, "shape", "has the same name as " + other,
				"code and pages name a package without its folder"})
		}
		taken[last] = rel
	}
	return faults
}

// CheckEmbedders holds what a program that imports a public package compiles.
func CheckEmbedders(embedders map[string][]string, pkgs []Package) []Fault {
	var faults []Fault
	for _, p := range pkgs {
		if !own(p.Path) {
			continue
		}
		for _, prefix := range embedders[relative(p.Path)] {
			for _, dep := range p.Deps {
				if within(dep, prefix) {
					faults = append(faults, Fault{p.Path, "embedder", "compiles " + dep,
						"who embeds a node or the client did not ask for a command line, a console or an exporter"})
				}
			}
		}
	}
	return faults
}

// CheckModules holds the main go.mod: nothing of Foreign, nothing that only a
// nested module (interop/, bench/, examples/) needs, and a written reason in
// adr for every module that the packages import themselves.
func CheckModules(required []string, nested map[string][]string, pkgs []Package, adr string) []Fault {
	imported := func(module string) bool {
		return slices.ContainsFunc(pkgs, func(p Package) bool {
			uses := func(imp string) bool { return within(imp, module) }
			return slices.ContainsFunc(p.Imports, uses) || slices.ContainsFunc(p.TestImports, uses)
		})
	}
	var faults []Fault
	for _, module := range required {
		for _, prefix := range Foreign {
			if within(module, prefix) {
				faults = append(faults, Fault{"go.mod", "modules", "requires " + module,
					"other clients and other caches belong to interop/ and bench/, so that no user downloads them"})
			}
		}
		used := imported(module)
		for dir, direct := range nested {
			if !used && slices.Contains(direct, module) {
				faults = append(faults, Fault{"go.mod", "modules", "requires " + module + ", which only " + dir + " uses",
					"run go mod tidy in both modules"})
			}
		}
		if used && !strings.Contains(adr, module) {
			faults = append(faults, Fault{"go.mod", "modules", "requires " + module + " without a reason",
				"every dependency has its line in docs/adr/0001-dependencies.md"})
		}
	}
	return faults
}

// own tells whether an import path belongs to the main module.
func own(path string) bool { return within(path, Module) }

// relative strips the module path; the root package becomes "".
func relative(path string) string {
	return strings.TrimPrefix(strings.TrimPrefix(path, Module), "/")
}

// name is a package's path for messages.
func name(rel string) string {
	if rel == "" {
		return "the root package"
	}
	return rel
}

// standard tells whether a path is of the standard library: its first element
// has no dot.
func standard(path string) bool {
	first, _, _ := strings.Cut(path, "/")
	return !strings.Contains(first, ".")
}

// within tells whether path is prefix or lies below it. A prefix that ends in
// a slash matches every path that it begins.
func within(path, prefix string) bool {
	if strings.HasSuffix(prefix, "/") {
		return strings.HasPrefix(path, prefix)
	}
	return path == prefix || strings.HasPrefix(path, prefix+"/")
}
