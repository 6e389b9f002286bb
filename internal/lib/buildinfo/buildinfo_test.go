package buildinfo

import (
	"runtime/debug"
	"testing"
)

func TestBuildIsNamedAfterTheVersionFile(t *testing.T) {
	for module, want := range map[string]string{
		"":                                     "v1.3.0-DEV",
		"(devel)":                              "v1.3.0-DEV",
		"v0.0.0-20261226005647-c39995ac799b":   "v1.3.0-DEV.20261226005647.gc39995a",
		"v1.2.1-0.20261226005647-c39995ac799b": "v1.3.0-DEV.20261226005647.gc39995a",
		"v1.2.1-0.20261226005647-c39995ac799b+dirty": "v1.3.0-DEV.20261226005647.gc39995a+dirty",
		"v1.3.0":       "v1.3.0",
		"v1.3.0+dirty": "v1.3.0+dirty",
		"v1.3.0-rc.1":  "v1.3.0-rc.1",
		// After a tag of this version, Go's own name sorts behind that tag, and ours would not.
		"v1.3.0-rc.1.0.20261226005647-c39995ac799b": "v1.3.0-rc.1.0.20261226005647-c39995ac799b",
		"v1.3.1-0.20261226005647-c39995ac799b":      "v1.3.1-0.20261226005647-c39995ac799b",
	} {
		if got := buildName("1.3.0", module); got != want {
			t.Errorf("module version %q is called %s, want %s", module, got, want)
		}
	}
}

func TestAProgramOfTheUsersShowsItsOwnRevision(t *testing.T) {
	const commit = "1a2b3c4d5e6f"
	build := func(path, version, commit, modified string) *debug.BuildInfo {
		return &debug.BuildInfo{
			Main:     debug.Module{Path: path, Version: version},
			Settings: []debug.BuildSetting{{Key: "vcs.revision", Value: commit}, {Key: "vcs.modified", Value: modified}},
		}
	}

	for _, c := range []struct {
		version string
		info    *debug.BuildInfo
		want    string
	}{
		{"v1.3.0", build(modulePath, "v1.3.0", commit, "false"), "v1.3.0"},
		{"v1.3.0", build("", "", "", ""), "v1.3.0"},
		{"v1.3.0", build("example.com/cache", "v2.0.0", commit, "false"), "v1.3.0+custom.1a2b3c4"},
		{"v1.3.0", build("example.com/cache", "(devel)", commit, "true"), "v1.3.0+custom.1a2b3c4.dirty"},
		{"v1.3.0", build("example.com/cache", "v2.0.0+incompatible", "", ""), "v1.3.0+custom.v2.0.0.incompatible"},
		{"v1.3.0", build("example.com/cache", "(devel)", "", ""), "v1.3.0+custom"},
		{"v1.3.0+dirty", build("example.com/cache", "(devel)", commit, "false"), "v1.3.0+dirty.custom.1a2b3c4"},
	} {
		if got := withOwnRevision(c.version, c.info); got != c.want {
			t.Errorf("%s in %v is called %s, want %s", c.version, c.info.Main, got, c.want)
		}
	}
}
