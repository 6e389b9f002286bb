package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/ops/controlclient"
)

func newClusterMaxValue() *cobra.Command {
	cmd := &cobra.Command{
		Use: "max-value [SIZE | default]", Short: "Show or change the size of the largest value", Args: cobra.MaximumNArgs(1),
		Example: "  ringcache cluster max-value 1mb\n  ringcache cluster max-value default",
		Long: `Set max-value on all members at once, without a restart. Members that join later follow,
and with a data-dir it outlasts a restart of all. A node returns to its configuration when
you change max-value there; "default" does that for all. Larger values that are already
stored stay until they are replaced.`,
	}
	return operator(cmd, func(c *controlclient.Client, args []string) error {
		bytes, err := controlclient.Get[int64](cmd.Context(), c, append([]string{"MAXVALUE"}, args...)...)
		if err != nil {
			return err
		}
		_, err = fmt.Fprintln(cmd.OutOrStdout(), "max-value is", setting.FormatSize(bytes))
		return err
	})
}
