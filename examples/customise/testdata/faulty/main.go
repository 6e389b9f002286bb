// Command faulty is ringcache with the policy and the placements of package faulty.
package main

import (
	"github.com/ringcache/ringcache/cmd/cli"
	"github.com/ringcache/ringcache/eviction"
	"github.com/ringcache/ringcache/internal/testkit/faulty"
	"github.com/ringcache/ringcache/placement"
)

func main() {
	cli.Main(cli.Options{
		Policies: map[string]func() eviction.Policy{
			"drafts": func() eviction.Policy { return faulty.Policy{} },
		},
		Placements: map[string]func() placement.Strategy{
			faulty.Panics.Name(): func() placement.Strategy { return faulty.Panics },
			faulty.Leaves.Name(): func() placement.Strategy { return faulty.Leaves },
		},
	})
}
