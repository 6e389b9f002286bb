package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringcache/ringcache/internal/ops/controlclient"
	"github.com/ringcache/ringcache/internal/ops/diagnose"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

// waitGoal is what `cluster wait` waits for.
type waitGoal struct {
	healthy    bool
	replicated bool
	verified   bool
	nodes      int
	patience   controlapi.Patience
}

// missing says what a status lacks after some time of waiting; "" if nothing.
func (g *waitGoal) missing(s *controlapi.Status, waited time.Duration) string {
	switch {
	case (s.Primary != "") && (1+s.Standbys < g.nodes):
		return fmt.Sprintf("%d of %d nodes have joined", 1+s.Standbys, g.nodes)
	case (s.Primary == "") && (s.Owners < g.nodes):
		return fmt.Sprintf("%d of %d nodes own slots", s.Owners, g.nodes)
	case s.State != controlapi.StateOK && (g.healthy || g.replicated || g.verified || g.nodes == 0):
		return s.State + ": " + strings.Join(s.Problems, "; ")
	case g.verified && withheldText(s) != "":
		return "withheld: " + withheldText(s)
	}
	return g.patience.Awaits(s.Absent, waited)
}

func newClusterWait() *cobra.Command {
	cmd := &cobra.Command{
		Use: "wait", Short: "Wait until the cluster is healthy or has enough nodes", Args: cobra.NoArgs,
		Example: "  ringcache cluster wait --healthy --nodes 3 --timeout 1m && deploy",
		Long: `Wait until the cluster is healthy or has enough nodes. --healthy, the default, waits for
the state ok: all members answer and agree, every slot is served, and nothing is moving.
--replicated also waits until the replicas are complete: use it between two restarts.
--verified also waits until no saved keys are withheld: use it after a stop of all nodes.
Without it, withheld keys are only a warning.

Without --nodes it also waits for a member that has stopped and may be restarting: while
a node runs at its address, and otherwise for 30 s after it went or half the timeout. It
then goes on with a warning. One that was drained or forgotten is not waited for.

On a timeout the exit code is 1 and the reason is printed to standard error.`,
	}
	output := addOutput(cmd)
	var goal waitGoal
	timeout := time.Minute
	cmd.Flags().BoolVar(&goal.healthy, "healthy", false, "wait until the state is ok")
	cmd.Flags().BoolVar(&goal.replicated, "replicated", false, "wait until the state is ok and all replicas are complete")
	cmd.Flags().BoolVar(&goal.verified, "verified", false, "wait until the state is ok and no saved keys are withheld")
	cmd.Flags().IntVar(&goal.nodes, "nodes", 0, "wait until at least this many members own slots")
	cmd.Flags().DurationVar(&goal.patience.Absence, "absence", controlapi.ReturnWithin, "wait for a stopped member until it has been gone this long; 0: not at all")
	cmd.Flags().DurationVar(&timeout, "timeout", timeout, "give up after this time")
	return operator(cmd, func(c *controlclient.Client, _ []string) error {
		switch {
		case goal.nodes < 0 || timeout <= 0:
			return usage(fmt.Errorf("--nodes %d and --timeout %s: must be above 0", goal.nodes, timeout))
		case goal.patience.Absence < 0:
			return usage(fmt.Errorf("--absence %s: must be at least 0", goal.patience.Absence))
		case cmd.Flags().Changed("absence"):
		case goal.nodes > 0: // the operator has said who is to be there
			goal.patience.Absence = 0
		default: // the member may be gone for good, so a guess must not end in a timeout
			goal.patience.Most = timeout / 2
		}
		s, err := awaitGoal(cmd, c, &goal, timeout)
		if err != nil {
			return err
		}
		if goal.patience.Absence > 0 {
			for _, a := range s.Absent {
				if !a.Unlisted {
					fmt.Fprintf(cmd.ErrOrStderr(), "warning: %s went %v ago and has not come back; to wait for it, give --nodes\n", a.Addr, a.Ago())
				}
			}
		}
		if text := withheldText(&s); text != "" {
			fmt.Fprintf(cmd.ErrOrStderr(), "warning: withheld: %s; to fail on that, give --verified\n", text)
		}
		if text := passwordTrouble(&s); text != "" {
			fmt.Fprintln(cmd.ErrOrStderr(), "warning:", text)
		}
		return output.print(cmd.OutOrStdout(), s, func(w io.Writer) {
			fmt.Fprintf(w, "%s\t%d node%s\t%d slots served\n", s.State, s.Members, yes(s.Members != 1, "s"), s.SlotsServed)
		})
	})
}

// passwordTrouble says why clients may be refused by a cluster that is healthy to its members; "" if nothing is known.
func passwordTrouble(s *controlapi.Status) string {
	switch {
	case (s.Finding.Rule == diagnose.RefusedPasswordRule) || (s.Finding.Rule == diagnose.NoPasswordRule):
		return s.Finding.Title
	case slices.Contains(s.Differing, "password"):
		return "members differ in their passwords; unless each accepts the one that clients and proxies use, requests fail"
	}

	return ""
}

func awaitGoal(cmd *cobra.Command, c *controlclient.Client, goal *waitGoal, timeout time.Duration) (controlapi.Status, error) {
	ctx, cancel := context.WithTimeout(cmd.Context(), timeout)
	defer cancel()
	line, began := newProgress(cmd.ErrOrStderr(), "", ""), time.Now()
	missing := func(s *controlapi.Status) string {
		if why := goal.missing(s, time.Since(began)); why != "" || !goal.replicated {
			return why
		}

		nodes, err := c.Nodes(ctx)
		if err != nil {
			return "the replicas are not known: " + err.Error()
		}

		return controlapi.Unreplicated(controlclient.Living(nodes))
	}
	s, err := c.Wait(ctx, watchPeriod, missing, line.waiting)
	line.clear()
	switch {
	case err == nil:
		return s, nil
	case cmd.Context().Err() != nil:
		return s, errors.New("interrupted")
	case errors.Is(err, context.DeadlineExceeded):
		return s, fmt.Errorf("not so within %s: %s", timeout, strings.TrimPrefix(err.Error(), context.DeadlineExceeded.Error()+": "))
	}
	return s, err
}
