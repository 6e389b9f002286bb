// Command customise is ringcache with two eviction policies and a placement of its own. The guide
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
			"costly-last":   func() eviction.Policy { return costlyLast{} },
			"tenant-quotas": func() eviction.Policy { return tenantQuotas{} },
		},
		Placements: map[string]func() placement.Strategy{
			"eu-tenants-1": func() placement.Strategy { return euTenants{} },
		},
	})
}
