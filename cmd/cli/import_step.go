package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringcache/ringcache/internal/gateway/cutover"
	"github.com/ringcache/ringcache/internal/gateway/importer"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

func newImportStep() *cobra.Command {
	cmd := &cobra.Command{
		Use: "step STEP", Short: "Take all proxies one step forward or back", Args: cobra.ExactArgs(1),
		Long: `Take all proxies one step forward or back. None is changed unless all can go there.

  step  reads                             writes
  0     old                               old
  1     old                               old, then delete on new
  2     old, on a miss new                old, then delete on new
  3     new, on a miss old (and copy it)  new, then delete on old
  4     new                               new, then delete on old
  5     new                               new

A step that would break requests which the proxies have seen, or leave keys behind,
names them and needs --force. The cluster remembers the step, so a proxy that restarts
resumes it.`,
		Example: "  ringcache import step 1 --proxy proxy1:6380,proxy2:6380",
	}
	f := &importFlags{}
	f.access.addInherited(cmd, nil)
	f.addProxies(cmd.Flags(), "address of every proxy, not of a load balancer")
	force := cmd.Flags().Bool("force", false, "accept what the step would break, or leave step 0 or 5 although the other side is not known to be empty")
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		to, err := strconv.Atoi(args[0])
		if err != nil || to < 0 || to > cutover.LastStep {
			return usage(fmt.Errorf("step %q must be 0 to %d", args[0], cutover.LastStep))
		}
		if err := f.checkFleet(); err != nil {
			return usage(err)
		}
		before, err := f.fleet().SetStep(cmd.Context(), to, *force)
		for _, p := range before {
			fmt.Fprintf(cmd.OutOrStdout(), "%s: step %d -> %d\n", p.Addr, p.Step.Step, to)
		}
		if err != nil {
			return err
		}
		after, _ := f.fleet().Status(cmd.Context()) // the step is set either way
		if !slices.ContainsFunc(after, func(p cutover.ProxyStatus) bool { return !p.Unsaved }) {
			fmt.Fprintf(cmd.OutOrStdout(), "The cluster has not saved the step. Until it has, keep a proxy running, or one that restarts may resume an earlier step. "+
				"Set `step: %d` in the proxies' configuration too.\n", to)
		}
		return nil
	}
	return cmd
}

// checkFleet is check for a command that needs the proxies and nothing else.
func (f *importFlags) checkFleet() error {
	if len(f.proxies) == 0 {
		return errors.New("--proxy is missing: name every proxy")
	}
	_, err := f.access.dialer()
	return cmp.Or(err, f.check())
}

func newImportBack() *cobra.Command {
	cmd := &cobra.Command{
		Use: "back", Short: "Copy the cluster's values to the old cache, before going back to it",
		Long: `Copy the values that the old cache lacks from the cluster, with their TTLs, so that it is warm
when you go back to step 0. Run it at step 2, where the values stay; at step 4, each later write
removes its copy again. All proxies must be at that step, and cannot leave it meanwhile.
The copy runs beside live traffic and can be repeated. Run one at a time.`,
		Example: "  ringcache import back --proxy proxy1:6380,proxy2:6380",
	}
	f := &importFlags{}
	f.access.addInherited(cmd, nil)
	f.addProxies(cmd.Flags(), "address of every proxy, not of a load balancer")
	const defaultRate = 5000
	cmd.Flags().IntVar(&f.rate, "rate", defaultRate, "maximum keys per second")
	cmd.RunE = func(*cobra.Command, []string) error {
		if err := f.checkFleet(); err != nil {
			return usage(err)
		}
		text := func(c controlapi.CopiedBack) string {
			done := fmt.Sprintf("%d keys read, %d stored", c.Read, c.Stored)
			if c.Skipped > 0 {
				done += fmt.Sprintf(", %d skipped because the old cache cannot take them", c.Skipped)
			}
			return done
		}
		bar := newProgress(cmd.ErrOrStderr(), "", "")
		sum, err := f.fleet().CopyBack(cmd.Context(), cmp.Or(f.rate, defaultRate), func(c controlapi.CopiedBack) { bar.say(text(c)) })
		bar.clear()
		if err == nil || sum.Read > 0 {
			fmt.Fprintln(cmd.OutOrStdout(), text(sum))
		}
		return err
	}
	return cmd
}

func newImportForget() *cobra.Command {
	cmd := &cobra.Command{
		Use: "forget", Short: "Make the cluster forget the steps of all moves, for example after a rehearsal",
		Long: `Make the cluster forget the steps of all moves. Proxies then start at their configured step
again, so do this only when no proxy with --old is in use.`,
		Example: "  ringcache import forget --addr 127.0.0.1:7001",
	}
	table := func(w io.Writer, _ *struct{}) { fmt.Fprintln(w, "Proxies start at their configured step again.") }
	return importCommand(cmd, &importFlags{}, table, func(ctx context.Context, c *importer.Cluster, _ []importer.Source) (*struct{}, error) {
		if err := c.ForgetSteps(ctx); err != nil {
			return nil, err
		}
		return &struct{}{}, nil
	})
}

func newImportStatus() *cobra.Command {
	cmd := &cobra.Command{
		Use: "status", Short: "Show the window, the steps, what the next ones would break, and who still writes to the old cache",
		Example: "  ringcache import status --addr 127.0.0.1:7001 --proxy proxy1:6380,proxy2:6380 --from redis:6379",
	}
	f := &importFlags{}
	f.addFrom(cmd.Flags(), "host:port of each old server (one node of a cluster), to count its writes")
	f.addProxies(cmd.Flags(), "address of every proxy")
	span := cmd.Flags().Duration("for", 2*time.Second, "how long to count writes to the old servers")
	table := func(w io.Writer, o *cutover.Overview) {
		windowTable(w, &o.Window)
		fmt.Fprintf(w, "offers\t%d stored (%s), %d refused, %d skipped\n", o.Window.Stored, bytesText(o.Window.Bytes), o.Window.Refused, o.Window.Skipped)
		for _, p := range o.Proxies {
			fmt.Fprintf(w, "proxy %s\tstep %d, %d second reads (%d hits), %d failed deletes (%d spooled)\n",
				p.Addr, p.Step.Step, p.SecondReads, p.SecondHits, p.FailedDeletes, p.Spooled)
		}
		for _, s := range o.Old {
			fmt.Fprintf(w, "old %s\t%d writes other than deletes in %v", s.Addr, s.Writes, *span)
			for _, name := range slices.Sorted(maps.Keys(s.Commands)) {
				fmt.Fprintf(w, ", %s %d", name, s.Commands[name])
			}
			fmt.Fprintln(w)
		}
		for _, text := range o.Problems {
			fmt.Fprintln(w, "problem\t"+pasteable(w, text))
		}
		for _, text := range o.Pending {
			fmt.Fprintln(w, "pending\t"+pasteable(w, text))
		}
	}
	return importCommand(cmd, f, table, func(ctx context.Context, c *importer.Cluster, from []importer.Source) (*cutover.Overview, error) {
		return f.fleet().Overview(ctx, c, from, *span)
	})
}
