// Package cli is the program ringcache, for a main of your own that adds eviction policies and placements:
//
//	func main() {
//		cli.Main(cli.Options{
//			Policies: map[string]func() eviction.Policy{"keep-reports": newKeepReports},
//		})
//	}
//
// That program is the whole product, with every subcommand, the console, metrics and the restart in place. Its
// configuration chooses your additions by name, as in "policy: keep-reports". See docs/develop/customise.md.
//
// The package is thin: it turns the command line into options of the other packages, prints what they report and
// chooses the exit code. It never holds logic that a test would want to call without a process. Main takes over the
// process, with its signals and its Go runtime, so it is called once.
package cli

import (
	"os"

	"github.com/ringcache/ringcache/eviction"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/placement"
)

// Options are what a program adds to ringcache. The zero value adds nothing.
//
// A name has up to 32 small letters, digits, dots, hyphens and underscores, and is none of the built-in ones. A constructor
// is called whenever a configuration that names it is read or checked, so it should be quick and have no effects.
type Options struct {
	// Policies are further values of the setting policy. A policy does not decide which keys keep their replicas:
	// a crash of a full node can lose its whole share of the keys that the policy keeps. Name those in key-classes too.
	Policies map[string]func() eviction.Policy
	// Placements are further values of the setting placement, each under the result of its Name method.
	Placements map[string]func() placement.Strategy
}

// Main runs the command in os.Args, and exits with its code.
func Main(o Options) { os.Exit(run(setting.Custom(o))) }
