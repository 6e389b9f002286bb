package deploy

import (
	"crypto/sha256"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/testkit/redistest"
)

// The unit's filter answers a forbidden call with EPERM, and the product mostly carries on without
// what the call was for. A trace shows only the calls of the paths that ran, so this test reads the
// sources of the binary. try-packages.sh traces the runtime and the standard library.
func TestUnitAllowsEverySystemCall(t *testing.T) {
	redistest.Program(t, "systemd-analyze")
	allowed := map[string]bool{}
	for line := range strings.Lines(read(t, "linux/ringcache.service")) {
		if names, ok := strings.CutPrefix(line, "SystemCallFilter="); ok {
			expand(t, strings.Fields(names), allowed)
		}
	}
	for _, arch := range []string{"amd64", "arm64"} {
		used := systemCalls(t, arch)
		for _, known := range []string{"io_uring_enter", "flock", "mmap"} { // by number and by function
			if used[known] == "" {
				t.Errorf("%s: the search misses %s", arch, known)
			}
		}
		for _, call := range slices.Sorted(maps.Keys(used)) {
			if !allowed[call] {
				t.Errorf("%s: %s calls %s; add it to SystemCallFilter in linux/ringcache.service", arch, used[call], call)
			}
		}
	}
}

// The unit of Debian's Redis, which users keep, kills a process for a forbidden call.
func TestRedisUnitKillsTheNode(t *testing.T) {
	redistest.Program(t, "systemd-analyze")

	allowed := map[string]bool{}
	denied := map[string]bool{}
	expand(t, []string{"@system-service"}, allowed)
	expand(t, []string{"@privileged", "@resources"}, denied)

	for _, arch := range []string{"amd64", "arm64"} {
		for call, user := range systemCalls(t, arch) {
			if !allowed[call] || denied[call] {
				t.Errorf("%s: %s calls %s; do without it", arch, user, call)
			}
		}
	}
}

// Only the node's unit is checked against the sources, so the proxy's must not differ from it.
func TestProxyUnitHasTheSandboxOfTheNode(t *testing.T) {
	_, node, found := strings.Cut(read(t, "linux/ringcache.service"), "\nCapabilityBoundingSet=")
	if !found || !strings.HasSuffix(read(t, "linux/ringcache-proxy.service"), node) {
		t.Error("linux/ringcache-proxy.service must end as linux/ringcache.service does, from CapabilityBoundingSet on")
	}
}

// expand adds system calls, and those in systemd's groups, to a set.
func expand(t *testing.T, names []string, set map[string]bool) {
	for _, name := range names {
		isNew := !set[name]
		set[name] = true
		if isNew && name[0] == '@' {
			members, err := shell("systemd-analyze syscall-filter %s >/dev/null; systemd-analyze syscall-filter %[1]s | grep -v '#'", name)
			check(t, err)
			expand(t, strings.Fields(members), set)
		}
	}
}

// wrappers are the packages whose functions make system calls.
var wrappers = map[string]string{"syscall": "syscall", "golang.org/x/sys/unix": "unix"}

// systemCalls returns the calls that code outside the standard library names or reaches through the
// wrappers, each with a package that does so.
func systemCalls(t *testing.T, arch string) map[string]string {
	packages, err := shell(`cd .. && GOOS=linux GOARCH=%s CGO_ENABLED=0 go list -deps -f '{{if or (not .Standard) (eq .ImportPath "syscall")}}`+
		`{{.ImportPath}} {{.Dir}} {{join .GoFiles " "}}{{end}}' ./cmd/ringcache`, arch)
	check(t, err)
	mentions := map[string][]string{} // of a wrapper's function such as unix.Mmap, or of another package as a whole
	var users []string
	for line := range strings.Lines(packages) {
		fields := strings.Fields(line)
		if wrappers[fields[0]] == "" && !strings.HasSuffix(fields[0], "/entrypoint") { // which runs only in a container
			users = append(users, fields[0])
		}
		for _, name := range fields[2:] {
			file, err := parser.ParseFile(token.NewFileSet(), fields[1]+"/"+name, nil, parser.SkipObjectResolution)
			check(t, err)
			addMentions(mentions, fields[0], file)
		}
	}
	calls, seen := map[string]string{}, map[string]bool{}
	var visit func(user, name string)
	visit = func(user, name string) {
		if _, number, ok := strings.Cut(name, ".SYS_"); ok {
			calls[strings.ToLower(number)] = user
		}
		if !seen[name] {
			seen[name] = true
			for _, next := range mentions[name] {
				visit(user, next)
			}
		}
	}
	for _, user := range users {
		visit(user, user)
	}
	if calls["fstatat"] != "" { // arm64's constant for newfstatat
		calls["newfstatat"] = calls["fstatat"]
		delete(calls, "fstatat")
	}
	return calls
}

// addMentions notes the names of the wrappers that each declaration of a file uses.
func addMentions(mentions map[string][]string, path string, file *ast.File) {
	own := wrappers[path]
	for _, decl := range file.Decls {
		owners := []string{path}
		if own != "" {
			owners = declared(own, decl)
		}
		note := func(name string) {
			for _, owner := range owners {
				mentions[owner] = append(mentions[owner], name)
			}
		}
		ast.Inspect(decl, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.SelectorExpr:
				if x, ok := n.X.(*ast.Ident); ok && (x.Name == "syscall" || x.Name == "unix") {
					note(x.Name + "." + n.Sel.Name)
					return false
				}
			case *ast.Ident:
				if own != "" {
					note(own + "." + n.Name)
				}
			}
			return true
		})
	}
}

// declared returns the names of a function or of variables, which may hold functions.
func declared(pkg string, decl ast.Decl) (names []string) {
	switch d := decl.(type) {
	case *ast.FuncDecl:
		names = append(names, pkg+"."+d.Name.Name)
	case *ast.GenDecl:
		for _, spec := range d.Specs {
			if v, ok := spec.(*ast.ValueSpec); ok && d.Tok == token.VAR {
				names = append(names, pkg+"."+v.Names[0].Name)
			}
		}
	}
	return names
}

// dpkg stops an upgrade to ask about each edited file that the package has changed too, and an upgrade
// adopts the changes of the others.
func TestInstalledSettingsStayAsReleased(t *testing.T) {
	for file, want := range map[string]string{
		"ringcache.yaml": "1e5b4f043aa09e1a",
		"ringcache.env":  "118d2a220093bc63",
		"proxy.yaml":     "2f6b44978b286d86",
		"proxy.env":      "79ea19d9f0ad6586",
	} {
		if got := fmt.Sprintf("%.8x", sha256.Sum256([]byte(read(t, "linux/"+file)))); got != want {
			t.Errorf("linux/%s has changed; put new advice into the manual", file)
		}
	}
}

// make try-packages shows what these lines do. This keeps a merge from dropping one.
func TestUnitsHidFailedStartsAndLeftCrashesDown(t *testing.T) {
	for _, unit := range []string{"linux/ringcache.service", "linux/ringcache-proxy.service"} {
		lines := strings.Split(read(t, unit), "\n")
		for _, want := range []string{"Type=notify", "Restart=on-failure", "RestartPreventExitStatus=2", "Environment=GOTRACEBACK=crash", "LimitCORE=0"} {
			if !slices.Contains(lines, want) {
				t.Errorf("%s lacks %s", unit, want)
			}
		}
	}
}

func TestUnitsGaveUpOnALateAddressAndHidCrashTraces(t *testing.T) {
	for _, unit := range []string{"linux/ringcache.service", "linux/ringcache-proxy.service"} {
		general, service, _ := strings.Cut(read(t, unit), "[Service]")

		// systemd ignores a key in the wrong section.
		if !strings.Contains(general, "\nStartLimitIntervalSec=0\n") || !strings.Contains(service, "\nSyslogLevel=err\n") {
			t.Errorf("%s needs StartLimitIntervalSec=0 in [Unit], and SyslogLevel=err in [Service]", unit)
		}
	}
}
