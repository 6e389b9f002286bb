package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/ringcache/ringcache"
	"github.com/ringcache/ringcache/cmd/cli/internal/config"
	"github.com/ringcache/ringcache/cmd/cli/internal/entrypoint"
	"github.com/ringcache/ringcache/internal/lib/logqueue"
	"github.com/ringcache/ringcache/internal/node/setting"
)

// Exit codes; a second signal exits with 128 + its number.
const (
	exitOK     = 0
	exitFailed = 1 // failed while running
	exitUsage  = 2 // wrong command line or configuration
	exitStart  = 3 // could not start: port taken, no seed, refused by the cluster
)

const exitCodes = `Exit codes: 0 stopped cleanly, 1 failed while running, 2 wrong command line or
configuration, 3 could not start (port taken, no seed answered, refused by the
cluster), 128 + signal on a second signal.`

func run(custom setting.Custom) int {
	if err := custom.Validate(); err != nil {
		fmt.Fprintln(os.Stderr, "ringcache:", err)
		return exitUsage
	}
	if len(os.Args) > 0 && filepath.Base(os.Args[0]) == entrypoint.Name {
		fmt.Fprintln(os.Stderr, "ringcache:", entrypoint.Run(os.Args[1:], os.Stderr))
		return exitStart
	}
	ctx, stop := signals()
	defer stop()
	cobra.EnableCommandSorting = false // commands are added in the order of their use
	root := newRootWith(custom)
	root.SetOut(textOnly{w: os.Stdout})
	root.SetErr(textOnly{w: os.Stderr})
	root.SetContext(ctx)
	hideSecrets(root)
	root.SetArgs(commandLine(root, os.Args))
	cmd, err := root.ExecuteC()
	defer flushOutput(root.OutOrStdout(), root.ErrOrStderr())
	if err == nil {
		return exitOK
	}
	text := pasteable(cmd.ErrOrStderr(), err.Error())
	fmt.Fprintln(root.ErrOrStderr(), "ringcache: "+urlPassword.ReplaceAllString(text, "$1:xxxxx@"))
	var coded *codedError
	switch {
	case errors.Is(err, ringcache.ErrConfig):
		return exitUsage
	case errors.As(err, &coded):
		return coded.code
	}
	return exitFailed
}

// urlPassword finds the password in a URL that was given for an address, and that an error quotes.
var urlPassword = regexp.MustCompile(`(://[^\s:/@"]*):[^\s"]*@`)

// codedError is an error that chooses the exit code.
type codedError struct {
	error
	code int
}

func (e *codedError) Unwrap() error { return e.error }

func usage(err error) error { return &codedError{err, exitUsage} }

// signals returns a context that ends with the first SIGINT or SIGTERM. The
// second one ends the process at once.
func signals() (context.Context, func()) {
	ctx, cancel := context.WithCancel(context.Background())
	ch := make(chan os.Signal, 2)
	signal.Notify(ch, syscall.SIGINT, syscall.SIGTERM)
	patient := new(atomic.Bool)
	go twoSignals(ch, patient, cancel, os.Exit) // ends with the process
	return context.WithValue(ctx, patienceKey{}, patient), cancel
}

type patienceKey struct{}

// ignoreRepeatedTerm leaves it to SIGINT to cut a stop short, as in Redis. Its init scripts repeat
// SIGTERM until the process has gone, which would end the saving of the keys.
func ignoreRepeatedTerm(ctx context.Context) {
	if patient, ok := ctx.Value(patienceKey{}).(*atomic.Bool); ok {
		patient.Store(true)
	}
}

func twoSignals(ch <-chan os.Signal, patient *atomic.Bool, first func(), second func(code int)) {
	<-ch
	first()
	sig := <-ch
	for sig == syscall.SIGTERM && patient.Load() {
		sig = <-ch
	}
	code := exitFailed
	if s, ok := sig.(syscall.Signal); ok {
		code = 128 + int(s)
	}
	stderr := logqueue.New(os.Stderr)
	fmt.Fprintf(stderr, "ringcache: %s again, stopping at once\n", sig)
	flushOutput(stderr)
	second(code)
}

// newRoot is the command line of the stock program. Any other has the same commands and flags.
func newRoot() *cobra.Command { return newRootWith(setting.Custom{}) }

func newRootWith(custom setting.Custom) *cobra.Command {
	root := &cobra.Command{
		Use:   "ringcache",
		Short: "A distributed in-memory cache that speaks the Redis Cluster protocol",
		Long: `ring-cache is a distributed in-memory cache. Nodes speak the Redis Cluster
protocol, so most Redis Cluster clients work unchanged. Others use its proxy.`,
		Example: `  ringcache dev --demo                     three nodes on this machine, with traffic and a console
  ringcache serve --config ring.yaml       one node, configured by a file
  ringcache serve redis.conf               one node in place of a Redis
  ringcache top --config ring.yaml         watch that node's cluster
  ringcache why user:42                    why is this key missing?`,
		Args:          subcommandArgs,
		RunE:          help,
		Version:       buildVersion().Version,
		SilenceErrors: true,
		SilenceUsage:  true,
	}
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		if cmd.HasSubCommands() && cmd.Flags().NArg() > 0 { // the flag belongs to a misspelt command
			if err := cmd.ValidateArgs(cmd.Flags().Args()); err != nil {
				return err
			}
		}
		if text, _, hasValue := strings.Cut(err.Error(), "="); hasValue && unknownFlag.MatchString(text) {
			err = errors.New(text) // as in -password=...
		}
		return usage(fmt.Errorf("%w; %s", err, flagHint(cmd, err)))
	})
	for _, group := range commands(custom) {
		root.AddGroup(&cobra.Group{ID: group.title, Title: group.title + ":"})
		for _, cmd := range group.commands {
			cmd.GroupID = group.title
			checkArgs(cmd)
			root.AddCommand(cmd)
		}
	}
	root.SetHelpCommandGroupID(aboutGroup)
	root.SetCompletionCommandGroupID(aboutGroup)
	showBySubject(root)
	return root
}

// checkArgs makes wrong positional arguments a usage error, for a command and all below it.
func checkArgs(cmd *cobra.Command) {
	check := cmd.Args
	if check == nil {
		check = cobra.NoArgs
	}
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		err := check(cmd, args)
		if _, coded := errors.AsType[*codedError](err); err == nil || coded {
			return err
		}
		if strings.HasPrefix(err.Error(), "unknown command") && !cmd.HasSubCommands() {
			err = fmt.Errorf("unexpected argument %q%s", args[0], argumentHint(cmd, args[0]))
			if name := secretFlag(cmd); name != "" {
				err = fmt.Errorf("unexpected argument, not shown since it may belong to --%s; put a value with spaces in quotes", name)
			}
		}
		return usage(fmt.Errorf("%w; see `%s --help`", err, cmd.CommandPath()))
	}
	for _, sub := range cmd.Commands() {
		checkArgs(sub)
	}
}

// secretFlag names a flag that was given and takes a secret, or returns "".
func secretFlag(cmd *cobra.Command) (name string) {
	cmd.Flags().Visit(func(f *pflag.Flag) {
		key, isKey := f.Value.(*keyFlag)
		if _, isPassword := f.Value.(*passwordFlag); isPassword || isKey && key.key.Secret {
			name = f.Name
		}
	})
	return name
}

// argumentHint guesses which flag a stray argument belongs to.
func argumentHint(cmd *cobra.Command, arg string) (hint string) {
	if _, err := os.Stat(arg); err == nil && cmd.Flag("config") != nil {
		return "; did you mean --config " + arg
	}
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if f.NoOptDefVal != "" {
			hint = "; a switch takes its value after an equals sign, as in --" + f.Name + "=false"
		}
	})
	return hint
}

// commandGroup is the commands of one purpose, in the order of the help.
type commandGroup struct {
	title    string
	commands []*cobra.Command
}

const aboutGroup = "Settings and help"

// commands is the list of subcommands; each has its own file.
func commands(custom setting.Custom) []commandGroup {
	return []commandGroup{
		{"Run", []*cobra.Command{
			newDev(),
			newServe(custom),
			newProxy(),
		}},
		{"Watch and diagnose", []*cobra.Command{
			newConsole(),
			newTop(),
			newWhy(),
			newProtect(),
			newHotKeys(),
			newBigKeys(),
			newHealth(),
			newRedisCLI(),
		}},
		{"Operate", []*cobra.Command{
			newCluster(),
			newClasses(),
			newCompress(),
			newMigrate(),
			newImport(),
			newDelete(),
		}},
		{aboutGroup, []*cobra.Command{
			newConfig(custom),
			newVersion(),
		}},
		{"Laboratory: loads, faults and models, not for production", []*cobra.Command{
			newBench(),
			newReplay(custom),
			newDrill(),
			newPlacement(custom),
		}},
	}
}

// help is what a command does that only groups others.
func help(cmd *cobra.Command, _ []string) error { return cmd.Help() }

// subcommandArgs refuses an unknown subcommand of a group.
func subcommandArgs(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	var names []string
	nested := "" // a command of that meaning, or of that name one level down
	for _, c := range cmd.Commands() {
		names = append(names, c.Name())
		if slices.Contains(c.SuggestFor, args[0]) {
			nested = c.Name()
		}
		if sub, _, _ := c.Find(args[:1]); sub != c {
			nested = cmp.Or(nested, c.Name()+" "+sub.Name())
		}
	}
	hint := fmt.Sprintf("`%s --help` lists all commands", cmd.CommandPath())
	if s := cmp.Or(nested, setting.Suggest(args[0], names)); s != "" {
		hint = fmt.Sprintf("did you mean `%s %s`?", cmd.CommandPath(), s)
	}
	return usage(fmt.Errorf("unknown command %q; %s", args[0], hint))
}

// unknownFlag finds the name in the errors for --name and -name.
var unknownFlag = regexp.MustCompile(`^unknown (?:flag: --|shorthand flag: .* in -)([^=]+)`)

// flagHint says what to do about a fault of a flag.
func flagHint(cmd *cobra.Command, err error) string {
	if m := unknownFlag.FindStringSubmatch(err.Error()); m != nil {
		switch {
		case setting.IsRemoved(m[1]):
			return "it was removed; " + setting.SeeChangelog
		case m[1] == "json" && cmd.Flag("output") != nil:
			return "did you mean -o json?"
		case strings.TrimRight(m[1], "0123456789") == "p" && cmd.Flag("addr") != nil:
			return "did you mean --addr HOST:PORT?"
		}

		var names []string
		cmd.Flags().VisitAll(func(f *pflag.Flag) { names = append(names, f.Name) })
		s := setting.Suggest(m[1], names)
		if cmd.Flag("config") != nil && s != "config" && cmd.Flag(config.Nearest(m[1])) != nil {
			s = cmp.Or(config.Nearest(m[1]), s)
		}
		if s != "" {
			return "did you mean --" + s + "?"
		}
	}
	return fmt.Sprintf("`%s --help` lists all flags", cmd.CommandPath())
}
