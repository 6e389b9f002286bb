package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/ringcache/ringcache/cmd/cli/internal/config"
	"github.com/ringcache/ringcache/internal/node/setting"
)

// keyFlag is the flag of one configuration key. It keeps the text: parsing is
// cmd/cli/internal/config's, so that all faults come together.
type keyFlag struct {
	key   setting.Key
	input *flagInput
}

// flagInput is what the flags of a command say about the configuration.
type flagInput struct {
	config.Input
	directives []string // the values of directiveFlag
}

// with completes the input, once the command line has been parsed.
func (f *flagInput) with(environ []string) (in config.Input, err error) {
	in = f.Input
	in.Environ = environ
	in.RedisFlags, err = splitDirectives(f.directives)
	if in.AsRedis { // the variable names a file for `serve`, as in the image
		enterImageDirectory()
		return in, err
	}

	for _, pair := range environ {
		if path, ok := strings.CutPrefix(pair, config.FileVariable+"="); ok {
			in.File = cmp.Or(in.File, path)
		}
	}
	return in, err
}

func (f *keyFlag) String() string { return f.key.Default }
func (f *keyFlag) Set(s string) error {
	f.input.Flags = append(f.input.Flags, config.Flag{Name: f.key.Name, Value: s})
	return nil
}

// Type is the placeholder in the help text.
func (f *keyFlag) Type() string {
	switch f.key.Type {
	case "one of":
		return "name"
	case "size or per cent":
		return "size"
	}
	return strings.TrimSuffix(f.key.Type, " or auto")
}

// addConfigFlags adds --config and a flag for every key. The function that it returns
// reads the file, the environment and those flags.
func addConfigFlags(cmd *cobra.Command, custom setting.Custom) (load func() (*config.Config, error)) {
	return addFlagsOf(cmd, config.Input{Custom: custom})
}

// addFlagsOf is addConfigFlags for a node or, with base.Proxy, for a proxy.
func addFlagsOf(cmd *cobra.Command, base config.Input) (load func() (*config.Config, error)) {
	in := flagInput{Input: base}
	cmd.Flags().SortFlags = false // the table is ordered by subject
	cmd.Flags().StringVar(&in.File, "config", "", "configuration file (or "+config.FileVariable+"); see docs/reference/configuration.md")
	for _, k := range config.KeysWith(in.Custom) {
		if in.Proxy {
			var used bool
			k, used = k.ForProxy()
			if !used {
				continue
			}
		}
		flag := cmd.Flags().VarPF(&keyFlag{k, &in}, k.Name, "", k.Help())
		if k.Type == "switch" {
			flag.NoOptDefVal = "on"
		}
		setSubject(cmd.Flags(), k.Group, k.Name)
		if k.Secret {
			file := config.FileKey(k)
			cmd.Flags().Var(&keyFlag{file, &in}, file.Name, file.Usage)
			setSubject(cmd.Flags(), k.Group, file.Name)
		}
	}
	if in.Proxy {
		showEssentialsFirst(cmd, proxyEssentials)
	} else {
		addRedisFlags(cmd, &in)
		showEssentialsFirst(cmd, nodeEssentials)
	}
	return func() (*config.Config, error) {
		whole, err := in.with(os.Environ())
		if err != nil {
			return nil, err
		}
		return config.Load(whole)
	}
}

func newConfig(custom setting.Custom) *cobra.Command {
	cmd := &cobra.Command{Use: "config", Short: "Show or check the configuration", Args: subcommandArgs, RunE: help}
	show := &cobra.Command{
		Use:   "show",
		Short: "Print the effective values and where each came from",
		Long: `Print every configuration key with its effective value and its origin: a flag, a
variable, a line of the file, or the default. Secrets are not printed.`,
		Example: `  ringcache config show
  RINGCACHE_MAX_MEMORY=1gb ringcache config show --config ring.yaml -o json`,
	}
	load := addConfigFlags(show, custom)
	output := addOutput(show)
	show.RunE = func(cmd *cobra.Command, _ []string) error {
		c, err := load()
		if err != nil {
			return err
		}
		return output.print(cmd.OutOrStdout(), c.Entries, func(w io.Writer) {
			fmt.Fprintln(w, "KEY\tVALUE\tORIGIN")
			for _, e := range c.Entries {
				fmt.Fprintf(w, "%s\t%s\t%s\n", e.Key, e.Value, e.Origin)
			}
		})
	}
	check := &cobra.Command{
		Use:   "check FILE",
		Short: "Check a configuration file",
		Long: `Check one YAML file or redis.conf. The environment is ignored, except for secrets such as
RINGCACHE_CLUSTER_SECRET and RINGCACHE_PASSWORD, which are best kept out of files.
All faults are reported at once with line and column; the exit code is then 2.`,
		Example: `  ringcache config check ring.yaml`,
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := config.Load(config.Input{File: args[0], Environ: secretsOf(os.Environ()), Custom: custom})
			if err != nil {
				return err
			}
			for _, text := range slices.Concat(c.Warnings(), c.CertificateWarnings(), setting.PlacementWarnings(c.Options.PlaceSlots, c.Options.Zone)) {
				fmt.Fprintln(cmd.ErrOrStderr(), "warning: "+text)
			}
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s is valid\n", args[0])
			return err
		},
	}
	cmd.AddCommand(show, check, newConfigRules())
	return cmd
}

// secretsOf keeps the variables that hold secrets.
func secretsOf(environ []string) []string {
	keys := config.Keys()
	return slices.DeleteFunc(environ, func(pair string) bool {
		name, _, _ := strings.Cut(pair, "=")
		return !slices.ContainsFunc(keys, func(k setting.Key) bool { return k.Secret && strings.TrimSuffix(name, "_FILE") == k.Env() })
	})
}

// output is the -o flag: a table for people or JSON for programs.
type output struct{ format string }

func addOutput(cmd *cobra.Command) *output {
	o := &output{format: "table"}
	cmd.Flags().VarP(o, "output", "o", "output format: table or json")
	return o
}

func (o *output) String() string { return o.format }
func (o *output) Type() string   { return "format" }
func (o *output) Set(s string) error {
	if s != "table" && s != "json" {
		return fmt.Errorf("%q is no format: table or json", s)
	}
	o.format = s
	return nil
}

// print writes v as JSON, or what table writes in aligned columns.
func (o *output) print(w io.Writer, v any, table func(io.Writer)) error {
	if o.format == "json" {
		enc := json.NewEncoder(w)
		enc.SetIndent("", "  ")
		return enc.Encode(v)
	}
	tw := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	table(textOnly{tw, new(accessOf(w))}) // before the columns are measured
	return tw.Flush()
}
