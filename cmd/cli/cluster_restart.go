package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringcache/ringcache/internal/ops/controlclient"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

// pauseMargin is how many times its expected pause a node may take, unless --timeout is given.
const pauseMargin = 10

// rollingRestart is one run of `cluster restart`.
type rollingRestart struct {
	checkOnly bool
	force     bool
	timeout   time.Duration
	settle    time.Duration

	cmd     *cobra.Command
	client  *controlclient.Client
	members []controlapi.Node
	addrs   []string // of those to restart, in order
}

func newClusterRestart() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "restart [NODE]...",
		Short:   "Restart nodes in place, one by one, keeping their slots and keys",
		Args:    cobra.ArbitraryArgs,
		Example: "  ringcache cluster restart --check\n  ringcache cluster restart\n  ringcache cluster restart 127.0.0.1:7003",
		Long: `Restart all members in place, or the named ones. Each saves its entries and executes the
file that is now at the path it was started from, which reads the configuration anew. Its
ports stay open and no slot moves. Its clients connect again, and wait until it is back.
Unless restart-handover is off, the other members serve its
slots meanwhile. The next node follows when all replicas are complete.

Nothing is restarted unless the binary and configuration of each node pass a check. The
command stops at the first node that does not return. Nodes need Linux and a folder for
their entries, and this command must reach each at its own address.`,
	}

	r := &rollingRestart{cmd: cmd}
	cmd.Flags().BoolVar(&r.checkOnly, "check", false, "only check whether the nodes could restart")
	cmd.Flags().BoolVar(&r.force, "force", false, "restart although changes made at run time are lost, or limits of memory change")
	cmd.Flags().DurationVar(&r.timeout, "timeout", time.Minute, "how long a node may take to return, not counting a handover; unless given, longer for large nodes")
	cmd.Flags().DurationVar(&r.settle, "settle", 30*time.Minute, "how long to wait between nodes for moves and replicas")

	return operator(cmd, func(c *controlclient.Client, names []string) error {
		if r.timeout <= 0 || r.settle <= 0 {
			return usage(fmt.Errorf("--timeout %s and --settle %s: must be above 0", r.timeout, r.settle))
		}

		r.client = c
		if err := r.choose(names); err != nil {
			return err
		}
		if err := r.check(); err != nil || r.checkOnly {
			return err
		}
		return r.run()
	})
}

// choose finds the members that are meant.
func (r *rollingRestart) choose(names []string) error {
	nodes, err := r.client.Nodes(r.cmd.Context())
	if err != nil {
		return err
	}
	r.members = controlclient.Living(nodes)

	for _, name := range names {
		n, err := findNode(r.cmd, r.client, name)
		if err != nil {
			return err
		}
		if !slices.Contains(r.addrs, n.Addr) {
			r.addrs = append(r.addrs, n.Addr)
		}
	}

	switch {
	case len(names) > 0:
	case len(r.members) == 1: // it may be behind a forwarded port
		r.addrs = []string{r.client.Addr()}
	default:
		for _, m := range r.members {
			r.addrs = append(r.addrs, m.Addr)
		}
		slices.Sort(r.addrs)
	}

	// The keys of an unsharded cluster then move only once, and to a node that has restarted already.
	for _, m := range r.members {
		if at := slices.Index(r.addrs, m.Addr); (at >= 0) && (m.Role == controlapi.RolePrimary) {
			r.addrs = append(slices.Delete(r.addrs, at, at+1), m.Addr)
		}
	}

	return nil
}

// check asks every node before the first one restarts, and reports all refusals at once.
func (r *rollingRestart) check() error {
	var refusals []string
	for _, addr := range r.addrs {
		check, err := r.client.CheckRestart(r.cmd.Context(), addr)
		if err != nil {
			refusals = append(refusals, addr+": "+err.Error())
			continue
		}

		fmt.Fprintf(r.cmd.OutOrStdout(), "%s runs %s; %s is %s\n", addr, check.Version, check.Binary, check.Next)
		if check.HandoverMS > 0 {
			fmt.Fprintf(r.cmd.OutOrStdout(), "%s hands its slots over first\n", addr)
			for _, warning := range controlapi.AbsenceWarnings(r.members, addr) {
				fmt.Fprintln(r.cmd.ErrOrStderr(), "warning:", warning)
			}
		}
		if check.Warning != "" {
			fmt.Fprintf(r.cmd.ErrOrStderr(), "warning: %s: %s\n", addr, check.Warning)
		}
		if !r.cmd.Flags().Changed("timeout") {
			r.timeout = max(r.timeout, pauseMargin*time.Duration(check.PauseMS)*time.Millisecond)
		}

		for _, caution := range check.Cautions {
			if r.force {
				fmt.Fprintf(r.cmd.ErrOrStderr(), "warning: %s: %s\n", addr, caution)
			} else {
				refusals = append(refusals, addr+": "+caution+"; --force restarts all the same")
			}
		}
	}

	if len(refusals) > 0 {
		return errors.New("nothing was restarted:\n  " + strings.Join(refusals, "\n  "))
	}
	return r.cmd.Context().Err()
}

func (r *rollingRestart) run() error {
	out := r.cmd.OutOrStdout()
	before, err := r.awaitSettled()
	if err != nil {
		return r.stopped(err, r.addrs)
	}

	for i, addr := range r.addrs {
		step := fmt.Sprintf("[%d/%d] %s", i+1, len(r.addrs), addr)
		fmt.Fprintln(out, step, "restarts")
		status, err := r.client.Restart(r.cmd.Context(), addr, r.force, r.timeout)
		if err != nil {
			return r.stopped(fmt.Errorf("%s: %w", addr, err), r.addrs[i+1:])
		}

		pause := time.Duration(status.PauseMS) * time.Millisecond
		fmt.Fprintf(out, "%s is back after %s with %d keys, and runs %s\n", step, pause, status.Keys, status.Version)

		after, err := r.awaitSettled()
		if err != nil {
			return r.stopped(err, r.addrs[i+1:])
		}

		if loss := controlapi.RestartLoss(before, after, r.idOf(addr)); loss != "" {
			fmt.Fprintf(r.cmd.ErrOrStderr(), "warning: %s: %s\n", addr, loss)
		}
		before = after
	}

	_, err = fmt.Fprintf(out, "%d of %d members have restarted in place\n", len(r.addrs), len(r.members))
	return err
}

// idOf returns the ID of the member at one of addrs.
func (r *rollingRestart) idOf(addr string) string {
	for _, m := range r.members {
		if m.Addr == addr || len(r.members) == 1 {
			return m.ID
		}
	}

	return ""
}

func (r *rollingRestart) awaitSettled() ([]controlapi.Node, error) {
	line := newProgress(r.cmd.ErrOrStderr(), "", "")
	defer line.clear()

	return r.client.AwaitSettled(r.cmd.Context(), r.members, r.settle, line.waiting)
}

// stopped says why the restarts end early, and which nodes have not had their turn.
func (r *rollingRestart) stopped(why error, left []string) error {
	text := why.Error()
	if r.cmd.Context().Err() != nil {
		text = "interrupted; a node that has begun its restart completes it"
	}
	if len(left) > 0 {
		text += "\n  not restarted: " + strings.Join(left, " ")
	}

	return errors.New(text)
}
