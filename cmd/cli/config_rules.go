package cli

import (
	"github.com/spf13/cobra"

	"github.com/ringcache/ringcache/cmd/cli/internal/config"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

func newConfigRules() *cobra.Command {
	return query(&cobra.Command{
		Use: "rules", Short: "Print a running node's rules about keys, for the file", Args: cobra.NoArgs,
		Example: "  ringcache config rules --addr 127.0.0.1:7001",
		Long: `Print the key classes and the rules for stampedes, compression and hot keys that a node
follows, as YAML. In the configuration file they outlast a restart of all nodes, even
without a data directory. See docs/reference/rules.md.`,
	}, question[[]controlapi.Rules]("RULES"), config.WriteRules)
}
