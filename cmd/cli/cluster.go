package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringcache/ringcache/internal/ops/controlclient"
	"github.com/ringcache/ringcache/internal/ops/diagnose"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

const (
	// watchPeriod is how often a command looks at what runs.
	watchPeriod = 250 * time.Millisecond
	// watchTimeout is how long nobody may answer meanwhile.
	watchTimeout = 15 * time.Second
)

func newCluster() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "cluster",
		Short: "Inspect a running cluster, plan changes and make them",
		Long: `Inspect a running cluster, plan changes and make them. Each command sends RING, which
needs administrator rights, to the first member of --addr that answers. NODE is a node
ID, a unique prefix of one, or host:port. See docs/operate/operations.md.`,
		Args: subcommandArgs,
		RunE: help,
	}
	cmd.AddCommand(newClusterStatus(), newClusterNodes(), newClusterMemory(), newClusterSlots(), newClusterPlan(), newClusterWeight(), newClusterDrain(), newClusterForget(), newClusterRestart(), newClusterStop(), newClusterTrust(),
		newClusterMaxValue(), newClusterPin(), newClusterUnpin(), newClusterPins(), newClusterGroup(), newClusterUngroup(), newClusterEvents(), newClusterWait(), newClusterLink())
	return cmd
}

// query is a command that asks for something and prints it.
func query[T any](cmd *cobra.Command, get func(ctx context.Context, c *controlclient.Client, args []string) (T, error), table func(w io.Writer, v T)) *cobra.Command {
	output := addOutput(cmd)
	return operator(cmd, func(c *controlclient.Client, args []string) error {
		v, err := get(cmd.Context(), c, args)
		if err != nil {
			return err
		}
		return output.print(cmd.OutOrStdout(), v, func(w io.Writer) { table(w, v) })
	})
}

// question sends RING with words and the arguments of the command.
func question[T any](words ...string) func(context.Context, *controlclient.Client, []string) (T, error) {
	return func(ctx context.Context, c *controlclient.Client, args []string) (T, error) {
		return controlclient.Get[T](ctx, c, slices.Concat(words, args)...)
	}
}

func newClusterStatus() *cobra.Command {
	return query(&cobra.Command{
		Use: "status", Short: "Show the cluster as a whole", Args: cobra.NoArgs, Example: "  ringcache cluster status --addr 127.0.0.1:7001",
		Long: `Show the cluster as a whole. The state is ok, changing (slots or keys are moving) or
degraded. Problems are listed below it. Whatever the state, further lines tell of the
console's top finding, slots that fade, links that are not up, and the members and keys
lost in the last hour.`,
	}, statusWithHeadline, statusTable)
}

// statusWithHeadline asks for the status, and gives it the top finding of the console and top.
func statusWithHeadline(ctx context.Context, c *controlclient.Client, _ []string) (controlapi.Status, error) {
	s, err := controlclient.Get[controlapi.Status](ctx, c, "STATUS")
	if err != nil {
		return s, err
	}
	s.Finding = diagnose.Headline(&s, func() (controlapi.Protection, error) {
		return controlclient.Get[controlapi.Protection](ctx, c, "PROTECTION")
	})
	return s, nil
}

func newClusterNodes() *cobra.Command {
	return query(&cobra.Command{
		Use: "nodes", Short: "List the members with their load", Args: cobra.NoArgs, Example: "  ringcache cluster nodes -o json",
		Long: `List the members. SHARE compares a member's slots with its fair share by weight; 1 is
even. Rates are averages over ten seconds.`,
	}, question[[]controlapi.Node]("NODES"), nodesTable)
}

func newClusterSlots() *cobra.Command {
	return query(&cobra.Command{
		Use: "slots [FIRST [LAST]]", Short: "List slots with owner, keys and bytes", Args: cobra.MaximumNArgs(2),
		Example: "  ringcache cluster slots\n  ringcache cluster slots 0 99",
		Long:    `List runs of slots with one owner, all of them or those from FIRST to LAST.`,
	}, func(ctx context.Context, c *controlclient.Client, args []string) ([]controlapi.SlotRange, error) {
		words := []string{"SLOTS"}
		for _, a := range args {
			n, err := strconv.Atoi(a)
			if err != nil {
				return nil, usage(fmt.Errorf("slot %q: must be a number from 0 to 16383", a))
			}
			words = append(words, strconv.Itoa(n))
		}
		return controlclient.Get[[]controlapi.SlotRange](ctx, c, words...)
	}, slotsTable)
}

func newClusterPlan() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "plan",
		Short: "Show what a change would move, without making it",
		Long: `Show what a change would move: slots, keys and bytes, how long that takes at the
current rate limits, and how many more reads would reach the origin.`,
		Args: subcommandArgs,
		RunE: help,
	}
	var count int
	var weight float64
	var zone string
	add := query(&cobra.Command{
		Use: "add [ADDR]...", Short: "Plan adding nodes", Args: cobra.ArbitraryArgs,
		Example: "  ringcache cluster plan add --count 2\n  ringcache cluster plan add 10.0.0.4:7001",
		Long: `Plan adding nodes. Their IDs are not known yet, so they will take different slots, but
about as many. Only nodes with data-dir off take these very slots, if you give the
addresses that they will advertise.`,
	}, func(ctx context.Context, c *controlclient.Client, args []string) (controlapi.Plan, error) {
		if err := checkAddrs(args); err != nil {
			return controlapi.Plan{}, usage(err)
		}
		if count < 1 {
			return controlapi.Plan{}, usage(fmt.Errorf("--count %d: must be at least 1", count))
		}
		words := []string{"PLAN", "ADD", "COUNT", strconv.Itoa(max(count, len(args))), "WEIGHT", strconv.FormatFloat(weight, 'g', -1, 64)}
		if zone != "" {
			words = append(words, "ZONE", zone)
		}
		for _, a := range args {
			words = append(words, "ADDR", a)
		}
		return controlclient.Get[controlapi.Plan](ctx, c, words...)
	}, planTable)
	add.Flags().IntVar(&count, "count", 1, "number of new nodes, if there are more than addresses")
	add.Flags().Float64Var(&weight, "weight", 1, "weight of each new node")
	add.Flags().StringVar(&zone, "zone", "", "zone of each new node, for a custom placement that looks at zones")
	cmd.AddCommand(add, query(&cobra.Command{
		Use: "remove NODE...", Short: "Plan removing nodes", Args: cobra.MinimumNArgs(1), Example: "  ringcache cluster plan remove 127.0.0.1:7003",
		Long: `Plan removing nodes. "worst" is the load on the origin if they crash instead.`,
	}, question[controlapi.Plan]("PLAN", "REMOVE"), planTable), query(&cobra.Command{
		Use: "weight NODE W [NODE W]...", Short: "Plan other weights", Args: cobra.MinimumNArgs(2), Example: "  ringcache cluster plan weight 127.0.0.1:7003 0.5",
		Long: `Plan other weights of nodes, each 0 to 100.`,
	}, question[controlapi.Plan]("PLAN", "WEIGHT"), planTable))
	return cmd
}

// order is a command that sends RING with words and its arguments, and prints the result.
func order(cmd *cobra.Command, words string, done func(args []string, reply string) string) *cobra.Command {
	return operator(cmd, func(c *controlclient.Client, args []string) error {
		reply, err := c.Order(cmd.Context(), append(strings.Fields(words), args...)...)
		if err != nil {
			return err
		}
		_, err = fmt.Fprintln(cmd.OutOrStdout(), done(args, reply))
		return err
	})
}

func newClusterPin() *cobra.Command {
	return order(&cobra.Command{
		Use: "pin SLOT[-SLOT] NODE", Short: "Pin slots to a node", Args: cobra.ExactArgs(2), Example: "  ringcache cluster pin 5798 127.0.0.1:7001\n  ringcache cluster pin 0-99 4f1c",
		Long: `Assign slots to a node until they are unpinned, overriding the ring. While that node is
away, the ring places them. "CLUSTER KEYSLOT key" shows the slot of a key.`,
	}, "PIN", func(args []string, _ string) string { return "slots " + args[0] + " are pinned to " + args[1] })
}

func newClusterUnpin() *cobra.Command {
	return order(&cobra.Command{
		Use: "unpin SLOT[-SLOT]", Short: "Remove pins", Args: cobra.ExactArgs(1), Example: "  ringcache cluster unpin 0-16383",
		Long: `Remove the pins of slots, so that the ring places them again.`,
	}, "UNPIN", func(_ []string, reply string) string { return reply + " slots were unpinned" })
}

func newClusterPins() *cobra.Command {
	return query(&cobra.Command{
		Use: "pins", Short: "List the pins", Args: cobra.NoArgs, Example: "  ringcache cluster pins",
		Long: `List the pins, those of groups too, with the node that owns each slot now.`,
	}, question[[]controlapi.Pin]("PINS"), pinsTable)
}

func newClusterGroup() *cobra.Command {
	return order(&cobra.Command{
		Use: "group NAME NODE[,NODE]... TAG...", Short: "Keep the keys of some hash tags on some nodes", Args: cobra.MinimumNArgs(3),
		Example: "  ringcache cluster group eu 10.0.0.1:7001,10.0.0.2:7001 tenant:{1..40}    # the shell writes the 40 tags",
		Long: `Keep the keys of some hash tags on some nodes. The slot of each tag is pinned to one of
the nodes. If that node is away, another one of the group takes over; if all are, the
ring decides. TAG is the part of a key in braces ("tenant:7" in "{tenant:7}:cart"), or a
whole key. Other keys in the same slots move too. List every tag: a prefix would match
all slots. An existing group of the same name is replaced.`,
	}, "GROUP", func(args []string, reply string) string {
		return fmt.Sprintf("group %s: %d tags lie in %s slots, which are pinned", args[0], len(args)-2, reply)
	})
}

func newClusterUngroup() *cobra.Command {
	return order(&cobra.Command{
		Use: "ungroup NAME", Short: "Remove the pins of a group", Args: cobra.ExactArgs(1), Example: "  ringcache cluster ungroup eu",
		Long: `Remove the pins of a group, so that the ring places its slots again.`,
	}, "UNGROUP", func(_ []string, reply string) string { return reply + " slots were unpinned" })
}

func newClusterEvents() *cobra.Command {
	cmd := &cobra.Command{
		Use: "events", Short: "Show the recent events of a member", Args: cobra.NoArgs, Example: "  ringcache cluster events -f",
		Long: `Show the recent events of the member that answers: joins, leaves and suspicions, and
changes of owners, pins and weights. A member keeps 1024 events.`,
	}
	output := addOutput(cmd)
	count, follow := 32, false
	cmd.Flags().IntVar(&count, "count", count, "number of events to show")
	cmd.Flags().BoolVarP(&follow, "follow", "f", false, "keep printing new events until Ctrl-C")
	return operator(cmd, func(c *controlclient.Client, _ []string) error {
		if count < 0 {
			return usage(fmt.Errorf("--count %d: must be at least 0", count))
		}
		if follow {
			return followEvents(cmd, c, count, output.format == "json")
		}
		events, err := c.Events(cmd.Context(), count)
		if err != nil {
			return err
		}
		return output.print(cmd.OutOrStdout(), events, func(w io.Writer) { eventsTable(w, events) })
	})
}

// followEvents prints events as they come. Another member, when the first is gone,
// has a list of its own, which is shown from its end on.
func followEvents(cmd *cobra.Command, c *controlclient.Client, count int, asJSON bool) error {
	ctx, out := cmd.Context(), cmd.OutOrStdout()
	events, err := c.Events(ctx, max(count, 1))
	asked, last, shown := c.Addr(), int64(0), max(1-count, 0)
	t := time.NewTicker(watchPeriod)
	defer t.Stop()
	heard := time.Now()
	for {
		if ctx.Err() != nil {
			return nil
		}
		if err == nil {
			heard = time.Now()
		} else if time.Since(heard) > watchTimeout {
			return err
		}
		if addr := c.Addr(); err == nil && addr != asked {
			fmt.Fprintf(cmd.ErrOrStderr(), "%s does not answer any more; the events of %s follow\n", asked, addr)
			asked, shown, last = addr, 1, 0
			if events, err = c.Events(ctx, 1); err != nil {
				continue
			}
		}
		for i := range events {
			last = events[i].ID
			if i >= shown {
				if err := printEvent(out, &events[i], asJSON); err != nil {
					return err
				}
			}
		}
		shown = 0
		select {
		case <-t.C:
		case <-ctx.Done():
		}
		events, err = c.EventsSince(ctx, last)
	}
}

func printEvent(w io.Writer, e *controlapi.Event, asJSON bool) error {
	if asJSON {
		return json.NewEncoder(w).Encode(e)
	}
	_, err := fmt.Fprintln(w, eventLine(e, " "))
	return err
}
