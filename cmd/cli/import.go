package cli

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringcache/ringcache/internal/gateway/importer"
	"github.com/ringcache/ringcache/internal/lib/textfile"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

func newImport() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "import",
		Short: "Migrate from Redis, Valkey, Twemproxy, Codis or memcached",
		Long: `Migrate from another cache while it is in use. Put proxies with --old in front of it,
take them to steps 1, 2 and 3, copy, verify, and go on to steps 4 and 5.
See docs/operate/moving-in.md.`,
		Args: subcommandArgs,
		RunE: help,
	}
	cmd.AddCommand(newImportExamine(), newImportWindow(), newImportCopy(), newImportVerify(), newImportStep(), newImportStatus(), newImportBack(), newImportForget())
	return cmd
}

// importCommand completes a command that needs the new cluster and, if it has --from, the old cache.
// What run returns is printed, also beside an error.
func importCommand[T any](cmd *cobra.Command, f *importFlags, table func(io.Writer, *T),
	run func(context.Context, *importer.Cluster, []importer.Source) (*T, error)) *cobra.Command {
	addrs := cmd.Flags().StringSlice("addr", []string{"127.0.0.1:7001"}, "addresses of members of the new cluster")
	f.access.addInherited(cmd, addrs)
	output := addOutput(cmd)
	cmd.RunE = func(*cobra.Command, []string) error {
		o, err := f.access.linkOptions()
		if err = cmp.Or(checkAddrs(*addrs), err, f.check()); err != nil {
			return usage(err)
		}
		sources, err := f.open(cmd.Context())
		for _, s := range sources {
			defer s.Close()
		}
		if err != nil {
			return plain(err)
		}
		cluster, err := importer.Connect(cmd.Context(), o, *addrs...)
		if err != nil {
			return fmt.Errorf("--addr: %w", err)
		}
		defer cluster.Close()
		result, err := run(cmd.Context(), cluster, sources)
		if result != nil {
			err = cmp.Or(err, output.print(cmd.OutOrStdout(), result, func(w io.Writer) { table(w, result) }))
		}
		if errors.Is(err, context.Canceled) {
			return errors.New("interrupted; it is safe to run this again")
		}
		return err
	}
	return cmd
}

func sayOpening(cmd *cobra.Command) {
	fmt.Fprintf(cmd.ErrOrStderr(), "opening the window; this takes %v\n", controlapi.Settle)
}

func newImportWindow() *cobra.Command {
	cmd := &cobra.Command{
		Use: "window", Short: "Open a new window for values from the old cache, or close it",
		Long: `Open a new window. From then on the nodes remember which keys clients change, and accept
values from the old cache for all other keys. Open it when all proxies are at step 3,
and before you take a snapshot to copy from.`,
		Example: "  ringcache import window --addr 127.0.0.1:7001\n  ringcache import window --close",
	}
	closing := cmd.Flags().Bool("close", false, "close the window and free its memory")
	return importCommand(cmd, &importFlags{}, windowTable, func(ctx context.Context, c *importer.Cluster, _ []importer.Source) (*controlapi.Window, error) {
		w, err := c.Window(ctx)
		if err == nil && *closing {
			w.ID, w.Slots, w.ReadyMS, err = 0, 0, 0, c.CloseWindow(ctx)
		} else if err == nil {
			sayOpening(cmd)
			w, err = c.OpenWindow(ctx)
		}
		if err != nil {
			return nil, err
		}
		return &w.Window, nil
	})
}

func windowTable(w io.Writer, win *controlapi.Window) {
	if win.ID == 0 {
		fmt.Fprintln(w, "window\tclosed")
		return
	}
	fmt.Fprintf(w, "window\t%d, open in %d of %d slots since %s\n", win.ID, win.Slots, ring.Slots, timeText(win.ReadyMS))
}

func newImportCopy() *cobra.Command {
	cmd := &cobra.Command{
		Use: "copy", Short: "Copy the keys of the old cache, with their TTLs",
		Long: `Copy the keys of the old cache with their TTLs, and open the window if necessary. A key
that the cluster has, or that a client has changed there, is left alone, so the copy
can run beside live traffic and can be repeated. A file must be a snapshot that began
after the window was opened; an older one needs an empty cluster and --force.`,
		Example: `  ringcache import copy --from redis:6379 --addr 127.0.0.1:7001
  ringcache import copy --from shard1:6379,shard2:6379 --through twemproxy:22121
  ringcache import copy --from memcached://cache1:11211
  ringcache import copy --from dump.rdb --force`,
	}
	f, o := &importFlags{}, importer.CopyOptions{Opening: func() { sayOpening(cmd) }}
	f.addSources(cmd.Flags())
	f.addProxies(cmd.Flags(), "addresses of the proxies, to check that their step allows a copy")
	cmd.Flags().BoolVar(&o.Force, "force", false, "load files from before the window into an empty cluster")
	list := cmd.Flags().String("skipped", "", "file to create, with mode 0600, with the reason and name of every skipped key")
	return importCommand(cmd, f, copyTable, func(ctx context.Context, c *importer.Cluster, from []importer.Source) (r *importer.Report, err error) {
		if err := f.fleet().CheckCopy(ctx, from); err != nil {
			return nil, err
		}
		if *list != "" {
			file, failed := textfile.CreatePrivate(*list)
			if failed != nil {
				return nil, usage(failed)
			}
			w := bufio.NewWriter(file)
			defer func() { err = errors.Join(err, w.Flush(), file.Close()) }()
			o.Skipped = func(key []byte, reason string) { fmt.Fprintf(w, "%s\t%q\n", reason, key) }
		}
		for _, source := range from {
			if m, ok := source.(*importer.Memcached); ok {
				m.Waiting = func() { fmt.Fprintf(cmd.ErrOrStderr(), "waiting for the crawler of %s, which is busy\n", m) }
			}
		}
		bar := newProgress(cmd.ErrOrStderr(), "", "")
		defer bar.clear()
		o.Rate, o.Progress = f.rate, func(r *importer.Report) {
			bar.say(fmt.Sprintf("%d keys read, %d stored in %v", r.Read, r.Stored, time.Since(bar.start).Round(time.Second)))
		}
		if r, err = c.Copy(ctx, from, o); err != nil && r.Read == 0 {
			return nil, err
		}
		return r, err
	})
}

func copyTable(w io.Writer, r *importer.Report) {
	fmt.Fprintf(w, "read\t%d\nstored\t%d (%s)\n", r.Read, r.Stored, bytesText(r.Bytes))
	fmt.Fprintf(w, "refused\t%d%s\n", r.Refused, yes(r.Refused > 0, " (already in the cluster, or changed there)"))
	fmt.Fprintf(w, "skipped\t%d\n", r.Skipped)
	for _, reason := range slices.Sorted(maps.Keys(r.Reasons)) {
		tallyLine(w, "  "+reason, *r.Reasons[reason])
	}
	if r.Evicted > 0 {
		fmt.Fprintf(w, "evicted\t%d (the cluster is full, so not all that was stored is still there; add memory or nodes, and copy again)\n", r.Evicted)
	}
}

func tallyLine(w io.Writer, name string, t importer.Tally) {
	fmt.Fprintf(w, "%s\t%d", name, t.Count)
	for _, key := range t.Examples {
		fmt.Fprintf(w, " %q", key)
	}
	fmt.Fprintln(w, yes(t.Count > int64(len(t.Examples)), " ..."))
}

func newImportVerify() *cobra.Command {
	cmd := &cobra.Command{
		Use: "verify", Short: "Compare a sample of the old cache with the cluster",
		Long: `Compare keys of the old cache with the cluster, and name those that are missing there,
have a different value, or live longer. The exit code is 1 if there are any.`,
		Example: "  ringcache import verify --from redis:6379 --addr 127.0.0.1:7001",
	}
	f := &importFlags{}
	f.addSources(cmd.Flags())
	sample := cmd.Flags().Uint32("sample", 10000, "keys to compare for each server or file; 0 for all")
	table := func(w io.Writer, c *importer.Comparison) {
		fmt.Fprintf(w, "checked\t%d\nskipped\t%d\n", c.Checked, c.Skipped)
		tallyLine(w, "missing", c.Missing)
		tallyLine(w, "different", c.Different)
		tallyLine(w, "longer-lived", c.LongerLived)
	}
	return importCommand(cmd, f, table, func(ctx context.Context, c *importer.Cluster, from []importer.Source) (*importer.Comparison, error) {
		result, err := c.Verify(ctx, from, int(*sample), f.rate)
		switch {
		case err != nil:
			return nil, err
		case result.Faults() > result.Missing.Count:
			err = errors.New("the two sides differ; `ringcache import status` shows whether a client writes past the proxies")
		case result.Missing.Count > 0:
			err = errors.New("keys are missing; check that the cluster has room for them, run `ringcache import window` and copy again")
		}
		return result, err
	})
}
