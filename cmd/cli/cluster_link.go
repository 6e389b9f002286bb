package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/ringcache/ringcache/internal/ops/controlclient"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

// completionWait bounds how long the shell waits for the names of links.
const completionWait = time.Second

func newClusterLink() *cobra.Command {
	cmd := &cobra.Command{
		Use: "link", Short: "Link this cluster with one in another data centre", Args: subcommandArgs, RunE: help,
		Long: `Link this cluster with one in another data centre, its twin. A key that is deleted or
changed in one is dropped in the other, and each keeps the other warm. All nodes of both
need the same link-secret. See docs/operate/two-data-centres.md.`,
	}
	cmd.AddCommand(query(&cobra.Command{
		Use: "status [NAME]", Short: "Show both sides of the links", Args: cobra.MaximumNArgs(1), Example: "  ringcache cluster link status\n  ringcache cluster link status west -o json",
		Long: `Show both sides of all links, or of one. The state is up, catching-up or down. "owed" counts
the deletes and changes that the other side has not confirmed. "expected hits" is the hit
ratio that a side's clients would get if they switched over now. Slots are aged when
deletes for them were lost: their keys then go within ten minutes.`,
	}, question[[]controlapi.Link]("LINK", "STATUS"), linksTable), order(&cobra.Command{
		Use: "pause NAME", Short: "Stop copying values; deletes go on", Args: cobra.ExactArgs(1), Example: "  ringcache cluster link pause west",
		Long: `Stop copying values over a link, for example to save bandwidth. Deletes and changes still
drop the key on the other side, so the twin grows colder but not stale.`,
	}, "LINK PAUSE", linkDone("is paused; deletes still cross it")), order(&cobra.Command{
		Use: "resume NAME", Short: "Copy values again after a pause", Args: cobra.ExactArgs(1), Example: "  ringcache cluster link resume west",
		Long: `Copy values over a link again after a pause.`,
	}, "LINK RESUME", linkDone("is resumed")), order(&cobra.Command{
		Use: "remove NAME", Short: "Remove this side of a link", Args: cobra.ExactArgs(1), Example: "  ringcache cluster link remove west",
		Long: `Remove this side of a link, and forget the deletes that it still owes. Remove the other
side too, or it will report the link as down. Values that were copied stay until they expire.`,
	}, "LINK REMOVE", linkDone("is removed; remove it in the other cluster too")))
	for _, sub := range cmd.Commands() {
		sub.ValidArgsFunction = completeLink
	}
	cmd.AddCommand(newClusterLinkAdd())
	return cmd
}

func linkDone(text string) func([]string, string) string {
	return func(args []string, _ string) string { return "link " + args[0] + " " + text }
}

func newClusterLinkAdd() *cobra.Command {
	cmd := &cobra.Command{
		Use: "add NAME HOST:PORT... --skip PREFIXES", Short: "Add this side of a link", Args: cobra.MinimumNArgs(2), ValidArgsFunction: cobra.NoFileCompletions,
		Example: "  ringcache cluster link add west 10.1.0.1:7001 10.1.0.2:7001 --skip lock:,limit: --addr 10.0.0.1:7001\n" +
			"  ringcache cluster link add east 10.0.0.1:7001 10.0.0.2:7001 --skip lock:,limit: --addr 10.1.0.1:7001",
		Long: `Add this side of a link. It comes up once both clusters have added each other. NAME is
your name for the twin, and HOST:PORT are the data ports of some of its nodes. Adding a
name again replaces its addresses and prefixes.

Locks and counters belong to one cluster, so --skip is required: list their prefixes, or
say --skip none.`,
	}
	skip := cmd.Flags().StringArray("skip", nil, "comma-separated `prefixes` of keys that stay in one cluster, or none (required)")
	_ = cmd.RegisterFlagCompletionFunc("skip", cobra.FixedCompletions([]string{"none"}, cobra.ShellCompDirectiveNoFileComp)) // the flag exists
	return query(cmd, func(ctx context.Context, c *controlclient.Client, args []string) ([]controlapi.Link, error) {
		prefixes, addrs := strings.Join(*skip, ","), strings.Fields(strings.ReplaceAll(strings.Join(args[1:], " "), ",", " "))
		if prefixes == "" {
			return nil, usage(errors.New("--skip is required, because locks and counters must stay in one cluster: give their prefixes, as in --skip lock:,limit:, or --skip none"))
		}
		if _, err := netip.ParseAddrPort(args[0]); err == nil {
			return nil, usage(fmt.Errorf("%s is an address: give a name for the twin first, such as west", args[0]))
		}
		if err := checkAddrs(addrs); err != nil {
			return nil, usage(err)
		}
		if _, err := c.Order(ctx, append([]string{"LINK", "ADD", args[0], prefixes}, addrs...)...); err != nil {
			return nil, err
		}
		return controlclient.Get[[]controlapi.Link](ctx, c, "LINK", "STATUS", args[0])
	}, func(w io.Writer, links []controlapi.Link) {
		for _, l := range links {
			fmt.Fprintf(w, "link %s is added; %s\n", l.Name, linkState(&l.Total))
			if l.Total.State == controlapi.LinkDown {
				fmt.Fprintln(w, pasteable(w, "it comes up once both clusters have added each other; see `ringcache cluster link status`"))
			}
		}
	})
}

// completeLink offers the names of the links in the cluster that the flags so far lead to.
func completeLink(cmd *cobra.Command, args []string, _ string) (names []string, _ cobra.ShellCompDirective) {
	ctx, cancel := context.WithTimeout(context.Background(), completionWait)
	defer cancel()
	ask := operator(new(cobra.Command), func(c *controlclient.Client, _ []string) error {
		links, err := controlclient.Get[[]controlapi.Link](ctx, c, "LINK", "STATUS")
		for _, l := range links {
			names = append(names, l.Name)
		}
		return err
	})
	cmd.Flags().Visit(func(f *pflag.Flag) {
		value := f.Value.String()
		if list, ok := f.Value.(pflag.SliceValue); ok {
			value = strings.Join(list.GetSlice(), ",")
		}
		_ = ask.Flags().Set(f.Name, value) // only those for connecting exist
	})
	if len(args) == 0 && ask.PreRunE(ask, nil) == nil {
		_ = ask.RunE(ask, nil) // without an answer there is nothing to offer
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}

func linkState(f *controlapi.LinkFigures) string {
	return f.State + yes(f.Problem != "", ": "+f.Problem)
}

func agoText(ms int64) string {
	return (time.Duration(ms) * time.Millisecond).Round(100*time.Millisecond).String() + " ago"
}

// sampledText is a ratio that may lack a sample.
func sampledText(ratio float64) string { return cmp.Or(yes(ratio < 0, "-"), percentText(ratio)) }

func linksTable(w io.Writer, links []controlapi.Link) {
	if len(links) == 0 {
		fmt.Fprintln(w, pasteable(w, "no links; `ringcache cluster link add NAME HOST:PORT... --skip PREFIXES` makes one"))
	}
	for i, l := range links {
		t := &l.Total
		fmt.Fprintf(w, "%slink\t%s (%s)\n", yes(i > 0, "\n"), l.Name, strings.Join(l.Addrs, ", "))
		fmt.Fprintf(w, "state\t%s%s\n", linkState(t), yes(l.Paused, ", paused"))
		fmt.Fprintf(w, "skips\t%s\n", cmp.Or(strings.Join(l.Skip, ","), "none"))
		fmt.Fprintf(w, "heard\t%s\n", agoText(t.HeardMS))
		fmt.Fprintf(w, "owed\t%d keys, %s%s\n", t.OwedKeys, memoryText(t.OwedBytes, t.BacklogBytes), yes(t.OwedSlots > 0, fmt.Sprintf("; the twin has to age %d slots", t.OwedSlots)))
		fmt.Fprintf(w, "budget\t%s/s of %s/s, %d values left out\n", bytesText(t.BytesPerSec), bytesText(t.BudgetBytes), t.ValuesLeftOut)
		fmt.Fprintf(w, "expected hits\t%s\n", cmp.Or(yes(t.ExpectedHitRatio < 0, "no reads sampled yet"), percentText(t.ExpectedHitRatio)+" at the twin, "+sampledText(t.HitRatio)+" here"))
		fmt.Fprintf(w, "aged\t%d slots, %d still ageing\n", t.AgedSlots, t.AgeingSlots)
		fmt.Fprintln(w, "\nSIDE\tADDR\tHEARD\tOWED\tEXPECTED HITS\tSTATE")
		for _, n := range l.Nodes {
			fmt.Fprintf(w, "here\t%s\t%s\t%d\t%s\t%s\n", n.Addr, agoText(n.HeardMS), n.OwedKeys, sampledText(n.ExpectedHitRatio), linkState(&n))
		}
		for _, addr := range l.Silent {
			fmt.Fprintf(w, "here\t%s\t-\t-\t-\tno answer\n", addr)
		}
		for _, n := range l.Twins {
			fmt.Fprintf(w, "%s\t%s\t%s\t%d\t%s\t%s%s\n", l.Name, n.Addr, agoText(n.HeardMS), n.OwedKeys, sampledText(n.ExpectedHitRatio),
				cmp.Or(n.Problem, fmt.Sprintf("round trip %d ms", n.RoundTripMS)), yes(n.Paused, ", paused"))
		}
	}
}
