// Command customise is ringcache with an eviction policy and a placement of its own. The guide
// docs/develop/customise.md explains it.
package main

import (
	"github.com/ringcache/ringcache/cmd/cli"
	"github.com/ringcache/ringcache/eviction"
	"github.com/ringcache/ringcache/placement"
)

func main() {
	cli.Main(cli.Options{
		Policies: map[string]func() eviction.Policy{
			"costly-last": func() eviction.Policy { return costlyLast{} },
		},
		Placements: map[string]func() placement.Strategy{
			"eu-tenants-1": func() placement.Strategy { return euTenants{} },
		},
	})
}
