// Package buildinfo owns the name of the running build, so that the command line and a node, also
// an embedded one, give the same for ring-cache itself. It never reads a file, and is safe for concurrent use.
package buildinfo

import (
	"fmt"
	"regexp"
	"runtime/debug"
	"strconv"
	"strings"
)

const modulePath = "github.com/ringcache/ringcache"

// Set by the linker in make dist, whose binaries must not depend on the state of a checkout.
var releaseVersion string

// Version names this build of the sources of a release: "v1.2.3" if it is tagged, and otherwise
// "v1.2.3-DEV", with the commit's time and hash where the Go tool has recorded them.
func Version(release string) string {
	if releaseVersion != "" {
		return releaseVersion
	}

	if info, ok := debug.ReadBuildInfo(); ok {
		for _, module := range append(info.Deps, &info.Main) {
			if module.Path == modulePath && module.Replace == nil {
				return buildName(release, module.Version)
			}
		}
	}

	return buildName(release, "")
}

// ProgramVersion is Version for the whole command. If a module of the user's has built that, its revision
// follows, as in "v1.2.3+custom.1a2b3c4". Else nobody could tell which nodes run the user's latest code.
func ProgramVersion(release string) string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return Version(release)
	}

	return withOwnRevision(Version(release), info)
}

// withOwnRevision adds build metadata, which Semantic Versioning ignores when it compares versions.
func withOwnRevision(version string, info *debug.BuildInfo) string {
	if info.Main.Path == modulePath || info.Main.Path == "" {
		return version
	}

	separator := "+"
	if strings.Contains(version, "+") {
		separator = "."
	}

	return version + separator + strings.Join(append([]string{"custom"}, ownRevision(info)...), ".")
}

// ownRevision returns the commit of the main module and "dirty" if the tree had changes. After go install
// of a published module there is only its version, and outside a repository nothing.
func ownRevision(info *debug.BuildInfo) (parts []string) {
	settings := map[string]string{}
	for _, s := range info.Settings {
		settings[s.Key] = s.Value
	}

	commit := settings["vcs.revision"]
	switch {
	case commit != "":
		parts = append(parts, commit[:min(len(commit), 7)])
	case strings.HasPrefix(info.Main.Version, "v"):
		parts = strings.Split(info.Main.Version, "+")
	}
	if settings["vcs.modified"] == "true" {
		parts = append(parts, "dirty")
	}

	return parts
}

// buildName names a build of the sources of a release, given the module version that the Go tool
// wrote into it. A tag stands as it is. For an untagged commit Go makes a number up, which this
// replaces with the release's, in the form that make dist uses.
func buildName(release, module string) string {
	if module == "" || module == "(devel)" {
		return "v" + release + "-DEV"
	}
	pseudo := regexp.MustCompile(`^v(\d+\.\d+\.)(\d+)-(?:0\.)?(\d{14})-([0-9a-f]{7})[0-9a-f]*(\+dirty)?$`).FindStringSubmatch(module)
	if pseudo == nil {
		return module
	}
	// Go counts one patch up from the last tag. If that tag is this release, -DEV would sort before it.
	patch, _ := strconv.Atoi(pseudo[2])
	if pseudo[1]+strconv.Itoa(patch-1) == release {
		return module
	}
	return fmt.Sprintf("v%s-DEV.%s.g%s%s", release, pseudo[3], pseudo[4], pseudo[5])
}
