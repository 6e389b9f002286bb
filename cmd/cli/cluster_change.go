package cli

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringcache/ringcache/internal/ops/controlclient"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

const detachNote = "detached; the change goes on in the cluster (`ringcache migrate watch` and `ringcache cluster events -f` show it)"

// change is a command that sends RING verb about one node, and follows the change until it is done.
func change(cmd *cobra.Command, verb, done string) *cobra.Command {
	gone := verb == "DRAIN"
	detach := false
	cmd.Flags().BoolVar(&detach, "detach", false, "return at once, do not follow the change")
	cmd.Long += "\nThe command shows the progress until the change is done. Ctrl-C does not cancel it."
	return operator(cmd, func(c *controlclient.Client, args []string) error {
		n, err := findNode(cmd, c, args[0])
		if err != nil {
			return err
		}
		if _, err := c.Order(cmd.Context(), append([]string{verb, n.ID}, args[1:]...)...); err != nil {
			return err
		}
		if detach {
			_, err = fmt.Fprintln(cmd.OutOrStdout(), "begun; "+pasteable(cmd.OutOrStdout(), detachNote))
			return err
		}
		back, err := followChange(cmd, c, n, gone)
		if err != nil {
			if cmd.Context().Err() != nil {
				fmt.Fprintln(cmd.ErrOrStderr(), pasteable(cmd.ErrOrStderr(), detachNote))
				return nil
			}
			return err
		}
		text := n.Addr + " " + done
		if gone {
			text += lossOf(cmd, c, n)
		}
		if back {
			text += ", and is back as a new process: to keep it away, stop whatever starts it again"
		}
		_, err = fmt.Fprintln(cmd.OutOrStdout(), text)
		if gone && !back {
			fmt.Fprintln(cmd.ErrOrStderr(), "it joins again if it is started; under systemd, run `systemctl disable ringcache` on its machine")
		}
		return err
	})
}

// lossOf says what the latest drain of a node has dropped, if anything.
func lossOf(cmd *cobra.Command, c *controlclient.Client, n *controlapi.Node) string {
	events, _ := c.EventsSince(cmd.Context(), 0) // after the last member, nobody is left to ask
	text := ""
	for _, e := range events {
		switch {
		case e.Node != n.ID:
		case e.Kind == controlapi.EventLoss:
			text = " (it " + e.Text + ")"
		case e.Kind == "state" && strings.HasPrefix(e.Text, "draining"):
			text = ""
		}
	}
	return text
}

// findNode finds the node that is meant, by the rules of RING.
func findNode(cmd *cobra.Command, c *controlclient.Client, name string) (*controlapi.Node, error) {
	nodes, err := c.Nodes(cmd.Context())
	if err != nil {
		return nil, err
	}
	var found []*controlapi.Node
	for i := range nodes {
		n := &nodes[i]
		if n.Addr == name {
			return n, nil
		}
		if name != "" && strings.HasPrefix(n.ID, strings.ToLower(name)) {
			found = append(found, n)
		}
	}
	switch len(found) {
	case 0:
		return nil, fmt.Errorf("no member is called %q; `ringcache cluster nodes` lists them, and \"cluster forget\" dismisses one that has gone", name)
	case 1:
		return found[0], nil
	}
	return nil, fmt.Errorf("%q is the beginning of %d node IDs: give more of it", name, len(found))
}

// settleTime is how long nothing must run for a change to count as done: after an
// order it takes a moment until the members know.
const settleTime = time.Second

// lastTimeout is watchTimeout for the end of a cluster's last member.
const lastTimeout = 2 * time.Second

// followChange shows a bar until the change is done: the node is gone, or nothing
// runs any more in the cluster. back says that it is gone and was started again.
func followChange(cmd *cobra.Command, c *controlclient.Client, of *controlapi.Node, gone bool) (back bool, err error) {
	bars := newBars(cmd.ErrOrStderr())
	defer bars.clear()
	line := newProgress(cmd.ErrOrStderr(), "", "")
	quiet, timeout := time.Now(), watchTimeout
	alone := gone && isAlone(cmd, c)
	if alone {
		timeout = lastTimeout
	}
	err = c.Watch(cmd.Context(), watchPeriod, timeout, func(nodes []controlapi.Node, changes []controlapi.Change) bool {
		var at *controlapi.Node
		busy := len(changes) > 0
		for i := range nodes {
			n := &nodes[i]
			if n.ID == of.ID {
				at = n
			}
			busy = busy || n.State != "active" || n.Figures.Opening+n.Figures.Releasing > 0
		}
		lines := changeLines(changes)
		if at != nil && gone {
			given := max(of.Slots-at.Slots, 0)
			lines = append([]string{barLine("leaving "+of.Addr, ratioOf(given, of.Slots), fmt.Sprintf("%d of %d slots", given, of.Slots))}, lines...)
		}
		bars.show(lines)
		if at != nil && busy {
			line.noteWait(fmt.Sprintf("%s is %s with %d slots; transfers under way: %d", at.Addr, at.State, at.Slots, len(changes)))
		}
		if gone {
			back = at != nil && at.Answers && at.Figures.UptimeMS < of.Figures.UptimeMS
			return at == nil || back
		}
		if busy {
			quiet = time.Now()
		}
		return time.Since(quiet) >= settleTime
	})
	var said resp.ReplyError
	if alone && err != nil && cmd.Context().Err() == nil && !errors.As(err, &said) {
		err = nil // nobody is left to say so
	}
	return back, err
}

// isAlone tells whether the cluster has one member.
func isAlone(cmd *cobra.Command, c *controlclient.Client) bool {
	nodes, err := c.Nodes(cmd.Context())
	return err != nil || len(nodes) == 1
}

func ratioOf(done, total int) float64 {
	if total <= 0 {
		return 1
	}
	return float64(done) / float64(total)
}

func newClusterWeight() *cobra.Command {
	return change(&cobra.Command{
		Use: "weight NODE W", Short: "Change a node's share of the slots", Args: cobra.ExactArgs(2), Example: "  ringcache cluster weight 127.0.0.1:7003 0.5",
		Long: `Change a node's weight, 0 to 100, and so its share of the slots. With 0 it keeps running
but owns only the slots pinned to it. A node with a data directory keeps the weight over
restarts until you change it in its configuration; other nodes lose it at a restart.`,
	}, "WEIGHT", "has its new weight, and nothing moves any more")
}

func newClusterDrain() *cobra.Command {
	return change(&cobra.Command{
		Use: "drain NODE", SuggestFor: []string{"remove", "rm", "delete", "del-node", "leave"},
		Short: "Make a node hand over its slots and exit", Args: cobra.ExactArgs(1), Example: "  ringcache cluster drain 127.0.0.1:7003",
		Long: `Make a node hand over its slots, leave the cluster for good and exit. Keep its
supervisor from restarting it. For a restart, send SIGTERM instead: the node then also
saves its entries if it has a data directory, and the cluster expects it back.`,
	}, "DRAIN", "has left the cluster")
}

func newClusterForget() *cobra.Command {
	return order(&cobra.Command{
		Use: "forget NODE", SuggestFor: []string{"dismiss"}, Short: "End the warnings about a node that has gone for good",
		Args: cobra.ExactArgs(1), Example: "  ringcache cluster forget 127.0.0.1:7003",
		Long: `Say that a node which has stopped or died will not return. Findings, the status,
"cluster wait" and CLUSTER NODES then leave it out, and its keys get new replicas.
Quotas stay as large as sessions need. The node can still join again.
To remove a node that runs, use "cluster drain".`,
	}, "FORGET", func(args []string, _ string) string { return args[0] + " is no longer expected" })
}

func newClusterStop() *cobra.Command {
	cmd := &cobra.Command{
		Use: "stop", Short: "Stop the whole cluster, to start it again with its content", Args: cobra.NoArgs,
		Example: "  ringcache cluster stop\n  ringcache cluster stop --discard",
		Long: `Stop all members together and wait until they have ended. Each saves its entries for
the next start, which needs a folder with room for them on each, and no move under way.
If a member cannot take part, it is named and nothing is stopped. If a save fails after
all, so does the command. With --discard nothing is saved.`,
	}
	asksToKeep := cmd.Flags().Bool("keep", false, "keep the entries for the next start, which is the default")
	discard := cmd.Flags().Bool("discard", false, "drop all entries")

	return operator(cmd, func(c *controlclient.Client, _ []string) error {
		if *asksToKeep && *discard {
			return usage(errors.New("--keep and --discard contradict each other; choose one"))
		}

		keep := !*discard
		members, unseen, err := c.Stop(cmd.Context(), keep)
		if err != nil {
			return err
		}
		for _, addr := range unseen {
			fmt.Fprintf(cmd.ErrOrStderr(), "%s cannot be reached from here and may still be stopping%s\n", addr, yes(keep, "; its exit code tells whether it has saved"))
		}
		content := "their content is discarded"
		if keep {
			content = "start them with the same directories to get their content back"
		}
		_, err = fmt.Fprintf(cmd.OutOrStdout(), "%d members have stopped; %s\n", members, content)
		return err
	})
}

func newClusterTrust() *cobra.Command {
	return order(&cobra.Command{
		Use: "trust", Short: "Serve saved entries that wait for a node which will not come back", Args: cobra.NoArgs,
		Example: "  ringcache cluster trust",
		Long: `After all nodes were down, the entries from their warm files are withheld until those
that stopped last are back, since only they know the latest deletes. If such a node is
lost for good, this serves the entries anyway. Whatever clients changed on it after the
others had stopped is then undone. See docs/concepts/guarantees.md.`,
	}, "TRUST", func(_ []string, reply string) string { return reply + " slots serve their saved entries again" })
}

func newMigrate() *cobra.Command {
	cmd := &cobra.Command{
		Use: "migrate", Short: "Watch, pause and throttle moves between nodes (to leave Redis, see import)", Args: subcommandArgs, RunE: help,
		Long: `Watch slots and keys move, pause the transfer of keys, or limit its rate.
To migrate from another cache, use "ringcache import".
See docs/operate/operations.md.`,
	}
	cmd.AddCommand(newMigrateWatch(), order(&cobra.Command{
		Use: "pause", Short: "Pause the transfer of keys", Args: cobra.NoArgs, Example: "  ringcache migrate pause",
		Long: `Pause the transfer of keys on all members, until you resume it or a node restarts.
Requests still fetch the keys that they need. A node resumes by itself once keys have waited for
eight minutes. Joins and weight changes take no further steps meanwhile.`,
	}, "MIGRATE PAUSE", func([]string, string) string { return "paused on all members" }), order(&cobra.Command{
		Use: "resume", Short: "Resume the transfer of keys", Args: cobra.NoArgs, Example: "  ringcache migrate resume",
		Long: `Resume the transfer of keys on all members.`,
	}, "MIGRATE RESUME", func([]string, string) string { return "resumed on all members" }), newMigrateRate())
	return cmd
}

func newMigrateRate() *cobra.Command {
	cmd := &cobra.Command{
		Use: "rate KEYS [BYTES]", Short: "Limit the rate of transfers", Args: cobra.RangeArgs(1, 2), Example: "  ringcache migrate rate 20000\n  ringcache migrate rate 5000 16mb\n  ringcache migrate rate auto auto",
		Long: `Set how many keys, and bytes (such as 16mb), each node fetches per second from each
previous owner at most; auto lifts a limit. This lasts until a node restarts; to make it
permanent, configure warm-rate and warm-bytes.`,
	}
	return operator(cmd, func(c *controlclient.Client, args []string) error {
		words := []string{"MIGRATE", "RATE", args[0]}
		if len(args) > 1 && strings.EqualFold(args[1], "auto") {
			words = append(words, args[1])
		} else if len(args) > 1 {
			n, err := parseBytes(args[1])
			if err != nil {
				return usage(fmt.Errorf("bytes %q: %w", args[1], err))
			}
			words = append(words, fmt.Sprint(n))
		}
		if _, err := c.Order(cmd.Context(), words...); err != nil {
			return err
		}
		_, err := fmt.Fprintln(cmd.OutOrStdout(), "set on all members")
		return err
	})
}

func newMigrateWatch() *cobra.Command {
	cmd := &cobra.Command{
		Use: "watch", Short: "Show the progress of running changes", Args: cobra.NoArgs, Example: "  ringcache migrate watch --addr 127.0.0.1:7001",
		Long: `Show the running changes until all are done, or with --follow until Ctrl-C. A terminal
gets progress bars; other output gets a line for every ten per cent.`,
	}
	output := addOutput(cmd)
	follow := false
	cmd.Flags().BoolVarP(&follow, "follow", "f", false, "keep watching when no change is running")
	return operator(cmd, func(c *controlclient.Client, _ []string) error {
		w := watcher{bars: newBars(cmd.ErrOrStderr()), out: cmd.OutOrStdout(), asJSON: output.format == "json", tenths: map[string]int{}}
		var fault error
		err := c.Watch(cmd.Context(), watchPeriod, watchTimeout, func(_ []controlapi.Node, changes []controlapi.Change) bool {
			fault = w.look(changes)
			return fault != nil || len(changes) == 0 && !follow
		})
		w.bars.clear()
		switch {
		case cmd.Context().Err() != nil:
			if w.running > 0 {
				fmt.Fprintln(cmd.ErrOrStderr(), pasteable(cmd.ErrOrStderr(), detachNote))
			}
			return nil
		case err == nil && fault == nil && !w.asJSON:
			_, err = fmt.Fprintln(cmd.OutOrStdout(), "no change runs")
		}
		return cmp.Or(err, fault)
	})
}
