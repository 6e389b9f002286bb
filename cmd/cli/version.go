package cli

import (
	"fmt"
	"io"
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"

	"github.com/ringcache/ringcache"

	"github.com/ringcache/ringcache/internal/lib/buildinfo"
)

type versionInfo struct {
	Version  string `json:"version"`
	Revision string `json:"revision,omitempty"` // commit, with + when the tree was changed
	Go       string `json:"go"`
	Platform string `json:"platform"`
}

// Set by the linker in make dist, whose binaries must not depend on the state of a checkout.
var releaseRevision string

// buildVersion is what make dist or the Go tool wrote into the binary.
func buildVersion() versionInfo {
	v := versionInfo{Version: buildinfo.ProgramVersion(ringcache.Version()), Go: runtime.Version(), Platform: runtime.GOOS + "/" + runtime.GOARCH}
	if releaseRevision != "" {
		v.Revision = releaseRevision
		return v
	}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return v
	}
	changed := ""
	for _, s := range info.Settings {
		switch s.Key {
		case "vcs.revision":
			v.Revision = s.Value
		case "vcs.modified":
			if s.Value == "true" {
				changed = "+"
			}
		}
	}
	if v.Revision != "" {
		v.Revision += changed
	}
	return v
}

func newVersion() *cobra.Command {
	cmd := &cobra.Command{Use: "version", Short: "Print the version", Example: "  ringcache version -o json", Args: cobra.NoArgs}
	output := addOutput(cmd)
	asRedis := cmd.Flags().Bool(asRedisFlag, false, "print it as redis-server does")
	cmd.Flags().Lookup(asRedisFlag).Hidden = true
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		v := buildVersion()
		if *asRedis {
			return printRedisVersion(cmd.OutOrStdout(), v)
		}
		return output.print(cmd.OutOrStdout(), v, func(w io.Writer) {
			fmt.Fprintf(w, "ringcache %s", v.Version)
			if v.Revision != "" {
				fmt.Fprintf(w, " (%s)", v.Revision)
			}
			fmt.Fprintf(w, ", %s, %s\n", v.Go, v.Platform)
		})
	}
	return cmd
}
