package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringcache/ringcache/cmd/cli/internal/config"
	"github.com/ringcache/ringcache/cmd/cli/internal/redisconf"
	"github.com/ringcache/ringcache/internal/gateway/examine"
	"github.com/ringcache/ringcache/internal/gateway/importer"
	"github.com/ringcache/ringcache/internal/lib/errs"
)

const maxExamined = 1_000_000 // keys

func newImportExamine() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "examine",
		Short: "Find out whether ring-cache can replace a running Redis",
		Long: `Read the command statistics, the configuration and a sample of the keys of a Redis or Valkey.
Say whether a single node, the proxy or a cluster would serve its clients, what would not
work, and how much memory the keys would take. Nothing is written, and no node is needed.

The exit code is 1 if ring-cache would not serve, or if the server tells too little.`,
		Example: "  ringcache import examine --from 127.0.0.1:6379\n  ringcache import examine --from unix:///run/redis/redis.sock -o json",
	}
	f := &importFlags{}
	f.addFrom(cmd.Flags(), "the running Redis: a URL, or host:port of each server (one node of a cluster)")
	sample := cmd.Flags().Int64("sample", 10000, "about how many keys to read")
	all := cmd.Flags().Bool("all", false, "read every key; a sample alone never gives the verdict yes")
	output := addOutput(cmd)

	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if *sample < 1 || *sample > maxExamined {
			return usage(fmt.Errorf("--sample is %d; give 1 to %d, or --all", *sample, maxExamined))
		}
		if err := f.useServers(cmd); err != nil {
			return usage(err)
		}

		report, err := f.examine(cmd, *sample, *all)
		if errors.Is(err, errs.ErrAuth) { // plain would name the flags for a node
			return errors.New("--from: the server wants another login; give --from-password and perhaps --from-user, or set RINGCLI_OLD_PASSWORD")
		}
		if err != nil {
			return plain(err)
		}
		if err := output.print(cmd.OutOrStdout(), report, func(w io.Writer) { examinationTable(w, report) }); err != nil {
			return err
		}

		// What rules out a single node rules out the other ways too.
		switch report.Verdicts.Single {
		case examine.No:
			return errors.New("ring-cache cannot replace this Redis as it is used now")
		case examine.Unknown:
			return errors.New("this Redis tells too little for an answer")
		}
		return nil
	}
	return cmd
}

// useServers checks --from, which may be the URL that an application has.
func (f *importFlags) useServers(cmd *cobra.Command) error {
	if len(f.from) == 0 {
		return errors.New("--from is missing: name the running Redis, as in --from 127.0.0.1:6379")
	}

	a := config.Access{Password: f.oldAccess.password}
	if err := f.oldAccess.useURL(&f.from, &a, cmd); err != nil {
		return err
	}
	if f.oldAccess.socket != "" {
		f.from = []string{socketSeed}
	}
	f.oldAccess.inherit(a, func(name string) bool { return cmd.Flags().Changed("from-" + name) })

	return cmp.Or(checkAddrs(f.from), f.check())
}

func (f *importFlags) examine(cmd *cobra.Command, sample int64, all bool) (*examine.Report, error) {
	sources, err := f.open(cmd.Context())

	var servers []*importer.Redis
	for _, source := range sources {
		defer source.Close()
		server, running := source.(*importer.Redis)
		if !running {
			err = fmt.Errorf("--from: %s is no running Redis, so it has no statistics of commands", source)
		}
		servers = append(servers, server)
	}
	if err != nil {
		return nil, err
	}

	return examine.Run(cmd.Context(), servers, examine.Options{Sample: sample, All: all, Objections: redisconf.Objections})
}

func examinationTable(w io.Writer, r *examine.Report) {
	fmt.Fprintf(w, "single node\t%s\nproxy\t%s\ncluster\t%s\n", r.Verdicts.Single, r.Verdicts.Proxy, r.Verdicts.Cluster)
	fmt.Fprintf(w, "memory\tabout %s, or %s with compression; Redis uses %s\n", bytesText(r.Memory), bytesText(r.MemoryCompressed), bytesText(r.MemoryNow))
	fmt.Fprintf(w, "examined\t%d of %d keys, and the commands of at most %v\n", r.Sampled, r.Keys, time.Duration(r.UptimeS)*time.Second)
	// Not by the verdicts: any script makes both "check", and scripts are the usual reason for that kind of cluster.
	if slices.ContainsFunc(r.Findings, func(f examine.Finding) bool { return f.Single != f.Proxy }) {
		fmt.Fprintln(w, "unsharded\tsuch a cluster has replicas, and takes any keys together as a single node does: docs/start/replace-sentinel.md")
	}

	fmt.Fprintln(w, "\nSINGLE\tPROXY\tCLUSTER\tFINDING")
	for _, f := range r.Findings {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n\t\t\t  %s\n", f.Single, f.Proxy, f.Cluster, strings.Join(f.Evidence, ", "), f.Text)
	}
}
