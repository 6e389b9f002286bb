package main

import (
	"cmp"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"
)

// release is all that the artifacts are made from, apart from files of the repository.
type release struct {
	version     string    // semantic, without the v
	revision    string    // the commit, with + if the tree differs from it; "" outside git
	time        time.Time // of every file
	binaries    []binary
	completions map[string][]byte // by shell
}

type binary struct {
	os, arch string
	data     []byte
	notices  []byte // the licences of the modules in it

	shell, shellNotices []byte // of the tag -redis, so only for Linux
}

// semver leaves out build metadata, which image tags cannot hold.
var semver = regexp.MustCompile(`^v?(\d+\.\d+)\.(\d{1,9})(-[0-9A-Za-z-]+(?:\.[0-9A-Za-z-]+)*)?$`)

// identify takes what the caller leaves open from the file VERSION and from git.
func identify(version string) (*release, error) {
	git := func(args ...string) string {
		out, _ := exec.Command("git", args...).Output() // empty without git, or without a tag
		return strings.TrimSpace(string(out))
	}
	r := &release{revision: git("rev-parse", "--verify", "HEAD")}
	epoch := cmp.Or(os.Getenv("SOURCE_DATE_EPOCH"), git("log", "-1", "--no-show-signature", "--format=%ct"), "946684800")
	seconds, err := strconv.ParseUint(epoch, 10, 32)
	if err != nil {
		return nil, fmt.Errorf("SOURCE_DATE_EPOCH is %q; it must be seconds since 1970", epoch)
	}
	r.time = time.Unix(int64(seconds), 0).UTC()
	if git("status", "--porcelain") != "" && r.revision != "" {
		r.revision += "+"
	}
	if version == "" {
		tag := git("describe", "--tags", "--abbrev=0", "--match=v[0-9]*")
		version, err = r.name(strings.TrimSpace(string(read("VERSION"))), tag, git("rev-list", "-1", tag))
		if err != nil {
			return nil, err
		}
	}
	if !semver.MatchString(version) {
		return nil, fmt.Errorf("VERSION is %q; it must look like 1.2.3 or 1.2.3-rc.1", version)
	}
	r.version = strings.TrimPrefix(version, "v")
	return r, nil
}

// name returns the version of this commit, given the number in the file VERSION, the last tag and
// that tag's commit. An untagged commit sorts between the last tag and the next.
func (r *release) name(next, tag, tagged string) (string, error) {
	if r.revision == "" {
		return next, nil // a source archive
	}
	commit := fmt.Sprintf("%s.g%.7s", r.time.Format("20060102150405"), r.revision)
	m := semver.FindStringSubmatch(tag)
	tagIsNext := m != nil && m[1]+"."+m[2] == next
	// A capital letter sorts before alpha, beta and rc for Helm, dpkg and rpm alike.
	switch {
	case tagged == r.revision && !tagIsNext:
		return "", fmt.Errorf("this commit has the tag %s, but the file VERSION says %s; correct one of them", tag, next)
	case tagged == r.revision:
		return tag, nil
	case !tagIsNext:
		return next + "-DEV." + commit, nil
	case m[3] != "":
		return tag + "." + commit, nil
	default: // VERSION has not been raised since its release
		return fmt.Sprintf("%s.%d-DEV.%s", m[1], must(strconv.Atoi(m[2]))+1, commit), nil
	}
}

// build compiles the binaries, and asks the one for this machine for its completion scripts.
func (r *release) build(platforms []string) {
	paths := map[string]string{}
	for _, p := range platforms {
		system, arch, _ := strings.Cut(p, "/")
		paths[p] = r.compile(system, arch)
		b := binary{os: system, arch: arch, data: read(paths[p]), notices: notices(system, arch, "ringcache", ".", "./cmd/ringcache")}
		if system == "linux" {
			b.shell = read(compileShell(arch))
			b.shellNotices = notices(system, arch, "sh", "deploy", "./shell")
		}
		r.binaries = append(r.binaries, b)
	}
	native, ok := paths[runtime.GOOS+"/"+runtime.GOARCH]
	if !ok {
		native = r.compile(runtime.GOOS, runtime.GOARCH)
	}

	// The linker ignores a -X flag whose variable has moved.
	said := string(must(exec.Command(native, "version").Output()))
	if !strings.Contains(said, r.version) || !strings.Contains(said, r.revision) {
		log.Fatalf("the binary calls itself %q, not %s of commit %s: mend the -X flags in compile", said, r.version, r.revision)
	}

	r.completions = map[string][]byte{}
	for _, shell := range []string{"bash", "zsh", "fish"} {
		r.completions[shell] = must(exec.Command(native, "completion", shell).Output())
	}
}

// compile passes no flag that changes the generated code, so that the published figures, which are
// measured with a plain go build, hold for a release.
func (r *release) compile(system, arch string) (path string) {
	log.Printf("compiling %s for %s/%s", r.version, system, arch)
	path = filepath.Join("bin", system+"-"+arch, "ringcache")
	goTool(system, arch, "build", "-o", path,
		"-ldflags=-s -w -X github.com/ringcache/ringcache/internal/lib/buildinfo.releaseVersion=v"+r.version+" -X github.com/ringcache/ringcache/cmd/cli.releaseRevision="+r.revision, "./cmd/ringcache")
	return path
}

func compileShell(arch string) (path string) {
	path = filepath.Join("bin", "linux-"+arch, "sh")
	goTool("linux", arch, "build", "-C", "deploy", "-o", filepath.Join("..", path), "-ldflags=-s -w", "./shell")
	return path
}

// goTool runs go without the caller's settings that would change a binary.
func goTool(system, arch string, args ...string) string {
	cmd := exec.Command("go", args...)
	cmd.Env = append(os.Environ(), "GOOS="+system, "GOARCH="+arch, "CGO_ENABLED=0", "GOAMD64=v1", "GOARM64=v8.0",
		"GOFLAGS=-trimpath -buildvcs=false", "GOEXPERIMENT=", "GOFIPS140=off", "GOWORK=off")
	cmd.Stderr = os.Stderr
	return string(must(cmd.Output()))
}

// notices collects the licences that must travel with a binary.
func notices(system, arch, name, moduleDir, pkg string) (text []byte) {
	modules := goTool(system, arch, "list", "-C", moduleDir, "-deps", "-f",
		"{{with .Module}}{{if not .Main}}{{.Path}}@{{.Version}} {{.Dir}}{{end}}{{end}}", pkg)
	text = []byte(name + " contains these modules, and the Go standard library under the licence of golang.org/x/sys.\n" +
		"`go mod download MODULE@VERSION` fetches their sources.\n")
	legal := regexp.MustCompile(`(?i)^(licen[cs]e|notice|copying)`)
	for _, line := range slices.Compact(slices.Sorted(strings.Lines(modules))) {
		module, dir, _ := strings.Cut(strings.TrimSpace(line), " ")
		for _, e := range must(os.ReadDir(dir)) {
			if legal.MatchString(e.Name()) && !e.IsDir() {
				text = fmt.Appendf(text, "\n==== %s: %s\n\n%s", module, e.Name(), read(filepath.Join(dir, e.Name())))
			}
		}
	}
	return text
}
