package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/testkit/redistest"
)

// sample is a release whose binaries are a few bytes; make try-packages tries real ones.
func sample(t *testing.T) *release {
	t.Chdir("../..")
	return &release{version: "1.2.3-rc.1", revision: "0123456789", time: time.Unix(1e9, 0).UTC(), binaries: []binary{
		{os: "linux", arch: "amd64", data: []byte("a")}, {os: "linux", arch: "arm64", data: []byte("bc")}, {os: "darwin", arch: "arm64"}}}
}

func TestArtifactsAreReproducible(t *testing.T) {
	r := sample(t)
	first, second := r.artifacts(), r.artifacts()
	if len(first) != 14 {
		t.Errorf("%d artifacts, want 14", len(first))
	}
	for name := range first {
		if !bytes.Equal(first[name], second[name]) {
			t.Errorf("%s differs", name)
		}
	}
}

func TestDpkgReadsThePackage(t *testing.T) {
	redistest.Program(t, "dpkg-deb")
	r, path := sample(t), filepath.Join(t.TempDir(), "p.deb")
	check(os.WriteFile(path, r.deb(r.binaries[1]), 0o600))
	for flag, want := range map[string]string{"--field": "Version: 1.2.3~rc.1-1\nArchitecture: arm64", "--contents": "./usr/bin/ringcache"} {
		if out, err := exec.Command("dpkg-deb", flag, path).CombinedOutput(); err != nil || !strings.Contains(string(out), want) {
			t.Errorf("%s: %v, want %q in\n%s", flag, err, want, out)
		}
	}
}

func TestDockerfileMakesTheSameImage(t *testing.T) {
	r := sample(t)
	var img struct {
		Config struct {
			User, WorkingDir     string
			Env, Entrypoint, Cmd []string
			ExposedPorts         object
			Healthcheck          struct {
				Test                           []string
				Interval, Timeout, StartPeriod time.Duration
			}
		}
	}
	check(json.Unmarshal(r.image(r.binaries[0]).config, &img))
	c := img.Config
	want := []string{"USER " + c.User, "WORKDIR " + c.WorkingDir, "ENV " + c.Env[0], "ENTRYPOINT " + string(encode(c.Entrypoint)), "CMD " + string(encode(c.Cmd))}
	for port := range c.ExposedPorts {
		want = append(want, " "+port)
	}
	h := c.Healthcheck
	want = append(want, fmt.Sprintf("HEALTHCHECK --interval=%v --timeout=%v --start-period=%v CMD %s", h.Interval, h.Timeout, h.StartPeriod, encode(h.Test[1:])))
	var links []string
	for _, f := range imageFiles(r.binaries[0]) {
		if f.link != "" {
			links = append(links, f.path)
			continue
		}
		want = append(want, " /"+strings.TrimSuffix(f.path, "/")+"\n")
	}
	build, stage, _ := strings.Cut(string(read("Dockerfile")), "FROM scratch\n")
	if !strings.Contains(build, " in "+strings.Join(links, " ")+"; do ln -s ringcache ") {
		t.Errorf("the Dockerfile does not link %v", links)
	}
	for _, part := range want {
		if !strings.Contains(stage, part) {
			t.Errorf("the Dockerfile lacks %q", part)
		}
	}
}

func TestDockerfileMakesTheSameRedisImage(t *testing.T) {
	r := sample(t)
	var img struct {
		Config struct {
			WorkingDir           string
			Env, Entrypoint, Cmd []string
		}
	}
	check(json.Unmarshal(r.redisImage(r.binaries[0]).config, &img))
	c := img.Config

	stages, _, _ := strings.Cut(string(read("Dockerfile")), "FROM scratch\n")
	for _, part := range []string{"ENV " + strings.Join(c.Env, " "), "WORKDIR " + c.WorkingDir, "VOLUME " + c.WorkingDir,
		"ENTRYPOINT " + string(encode(c.Entrypoint)), "CMD " + string(encode(c.Cmd)), redisImageNames, shellNames, fmt.Sprint("--chown=", redisUser)} {
		if !strings.Contains(stages, part) {
			t.Errorf("the Dockerfile lacks %q", part)
		}
	}
}

// Benchmarks measure what go build makes by default.
func TestReleasesAreCompiledLikeMeasuredBinaries(t *testing.T) {
	for _, name := range []string{"deploy/pack/release.go", "Dockerfile"} {
		if flag := regexp.MustCompile(`[" ]-(gcflags|asmflags|tags|pgo)\b`).Find(read("../../" + name)); flag != nil {
			t.Errorf("%s passes %s, so the published figures may not hold for it", name, flag)
		}
	}
}

func TestVersions(t *testing.T) {
	r := sample(t)
	const commit = "20010909014640.g0123456"
	for _, tt := range []struct{ next, tag, tagged, want string }{
		{"0.1.0", "", "", "0.1.0-DEV." + commit},
		{"1.3.0", "v1.2.9", "earlier", "1.3.0-DEV." + commit},
		{"1.2.9", "v1.2.9", "earlier", "1.2.10-DEV." + commit},
		{"2.0.0", "v2.0.0-rc.1", "earlier", "v2.0.0-rc.1." + commit},
		{"2.0.0", "v2.0.0-rc.1", r.revision, "v2.0.0-rc.1"},
		{"2.0.0", "v2.0.0", r.revision, "v2.0.0"},
		{"2.0.0", "v2.0.1", r.revision, ""},
	} {
		got, err := r.name(tt.next, tt.tag, tt.tagged)
		if got != tt.want || (err == nil) != semver.MatchString(got) {
			t.Errorf("%+v: got %q, %v", tt, got, err)
		}
	}
	if found, err := identify(""); err != nil || !semver.MatchString(found.version) {
		t.Errorf("this checkout: %+v, %v", found, err)
	}
	for version, valid := range map[string]bool{"v1.2.3": true, "1.2.3-rc.1": true, "1.2": false, "latest": false, "1.2.3+x": false, "1.2.3-": false} {
		if _, err := identify(version); (err == nil) != valid {
			t.Errorf("%s: %v", version, err)
		}
	}
}

func TestGoInstallAcceptsTheModule(t *testing.T) {
	if directive := regexp.MustCompile(`(?m)^(replace|exclude)\b`).Find(read("../../go.mod")); directive != nil {
		t.Errorf("go install refuses a version whose go.mod has %s", directive)
	}
}

func TestPackagesLackThePagesThatHelpNames(t *testing.T) {
	r := sample(t)
	var paths string
	for _, f := range r.installed(r.binaries[0], "zsh") {
		paths += f.path + "\n"
	}

	if !strings.Contains(paths, "usr/share/doc/ringcache/docs/reference/configuration.md") || strings.Contains(paths, "/.") {
		t.Errorf("want the manual without the site's tools:\n%s", paths)
	}
}
