package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringcache/ringcache/internal/ops/controlclient"
	"github.com/ringcache/ringcache/internal/ops/top"
)

func newTop() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "top",
		Short: "Watch a cluster in the terminal: what is wrong, nodes, hot keys, moves, events",
		Long: `Show what is wrong, since when and what to do, then nodes, hot keys, moves and events.
It uses the data port and changes nothing. If its member fails, it goes on with another.
Without a terminal, or with -o json, it prints once.

` + top.Help,
		Example: `  ringcache top --addr 10.0.0.1:7001
  ringcache top --once --sort memory
  ringcache top -o json | jq -r .sentence.level
  ringcache top --lines --interval 10s >> cache.log`,
	}
	var o top.Options
	flags, output := cmd.Flags(), addOutput(cmd)
	once := flags.Bool("once", false, "print once and exit")
	lines := flags.Bool("lines", false, "print one line per interval: the totals, or everything with -o json")
	noColor := flags.Bool("no-color", false, "use no colours; so does the variable NO_COLOR")
	flags.DurationVar(&o.Every, "interval", time.Second, "time between updates, 1s or more")
	flags.StringVar(&o.Sort, "sort", "health", "order of the nodes: "+strings.Join(top.Sorts(), ", "))
	flags.StringVar(&o.Filter, "filter", "", "show only rows that contain this text")
	flags.StringVar(&o.Lang, "lang", "", "language of the findings and the events, en or zh; the locale's if not given")
	return operator(cmd, func(c *controlclient.Client, _ []string) error {
		switch {
		case !slices.Contains(top.Sorts(), o.Sort):
			return usage(fmt.Errorf("--sort %q: choose one of %s", o.Sort, strings.Join(top.Sorts(), ", ")))
		case o.Every < time.Second:
			return usage(fmt.Errorf("--interval %v: must be 1s or more, because nodes count by the second", o.Every))
		case !slices.Contains([]string{"", "en", "zh"}, strings.ToLower(fmt.Sprintf("%.2s", o.Lang))):
			return usage(fmt.Errorf("--lang %q: choose en or zh", o.Lang))
		}
		o.Lang = cmp.Or(o.Lang, os.Getenv("LC_ALL"), os.Getenv("LC_MESSAGES"), os.Getenv("LANG"))
		o.Color = !*noColor && os.Getenv("NO_COLOR") == ""
		o.Access = accessOf(cmd.OutOrStdout())
		tls, _ := flags.GetBool("tls")
		first, err := top.Fetch(cmd.Context(), c, tls)
		out, asJSON := cmd.OutOrStdout(), output.format == "json"
		printLine := func(s *top.Snapshot, failure error) bool {
			switch {
			case failure != nil:
				fmt.Fprintln(cmd.ErrOrStderr(), "ringcache:", plain(failure))
			case asJSON:
				err = json.NewEncoder(out).Encode(o.Select(*s))
			default:
				_, err = fmt.Fprintln(out, s.Line(o.Lang))
			}
			return err == nil
		}
		switch {
		case err != nil:
		case *lines:
			if printLine(first, nil) && !*once {
				top.Follow(cmd.Context(), c, first, o.Every, printLine)
			}
		case asJSON:
			err = output.print(out, o.Select(*first), nil)
		case *once || !top.Interactive():
			_, err = fmt.Fprint(out, o.Text(first))
		default:
			err = top.Run(cmd.Context(), c, first, o)
		}
		return err
	})
}
