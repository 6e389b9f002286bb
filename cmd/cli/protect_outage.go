package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringcache/ringcache/internal/ops/controlclient"
	"github.com/ringcache/ringcache/internal/ops/diagnose"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/keypattern"
	"github.com/ringcache/ringcache/internal/protocol/protection"
)

// outageFlags are those of `protect outage`.
type outageFlags struct {
	lasts    time.Duration
	end      bool
	keys, by string
}

func newProtectOutage() *cobra.Command {
	cmd := &cobra.Command{
		Use: "outage", Short: "Declare that the database is down, so that expired values are served", Args: cobra.NoArgs,
		Example: `  pg_isready || ringcache protect outage --for 30s
  ringcache protect outage --for 10m --keys 'page:*' --by ann
  ringcache protect outage --end`,
		Long: `Declare a database outage to the whole cluster. While it lasts, rules such as
"page:* collapse=1s grace=10m when=outage" serve expired values, and only a few readers
reload. Set the rule beforehand: it keeps the values that are stored from then on.

An outage ends by itself. Declaring it again extends it, and never shortens it.
See docs/develop/outage.md.`,
	}

	var f outageFlags
	cmd.Flags().DurationVar(&f.lasts, "for", 0, "how long it lasts from now, from 1s to 24h")
	cmd.Flags().BoolVar(&f.end, "end", false, "end all outages within --keys")
	cmd.Flags().StringVar(&f.keys, "keys", "*", "a key, or a prefix followed by *")
	cmd.Flags().StringVar(&f.by, "by", "", "a name that status and alerts show beside the user")

	return query(cmd, f.send, f.print)
}

func (f *outageFlags) words() ([]string, error) {
	keys, err := keypattern.Parse(f.keys)
	if err != nil {
		return nil, fmt.Errorf("--keys: %w", err)
	}

	words := []string{"OUTAGE", "FOR", f.lasts.String()}
	switch {
	case f.end == (f.lasts != 0):
		return nil, errors.New(`give either a time, as in --for 30s, or --end; "ringcache protect" shows what is declared`)
	case f.end:
		words = []string{"OUTAGE", "END"}
	case f.lasts < time.Second || f.lasts > protection.MaxOutage:
		return nil, fmt.Errorf("--for %v: must be from 1s to 24h; repeat the command to extend an outage", f.lasts)
	}

	words = append(words, "KEYS", keys.String())
	if f.by != "" {
		words = append(words, "BY", f.by)
	}

	return words, nil
}

func (f *outageFlags) send(ctx context.Context, c *controlclient.Client, _ []string) (controlapi.Outages, error) {
	words, err := f.words()
	if err != nil {
		return controlapi.Outages{}, usage(err)
	}

	return controlclient.Get[controlapi.Outages](ctx, c, words...)
}

func (f *outageFlags) print(w io.Writer, now controlapi.Outages) {
	if len(now.Outages) == 0 {
		fmt.Fprintln(w, "No outage is in force for", f.keys)
	} else if f.end {
		fmt.Fprintln(w, "A wider outage remains in force:")
	}

	for _, o := range now.Outages {
		fmt.Fprintf(w, "%s.\n", diagnose.OutageTitle(o).EN)
		if len(o.Rules) == 0 {
			fmt.Fprintln(w, "It does nothing, because no rule for these keys has grace.")
		} else {
			fmt.Fprintln(w, "Expired values are served under the rules for", strings.Join(o.Rules, ", "))
		}
	}
}
