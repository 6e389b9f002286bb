package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/lib/textfile"
	"github.com/ringcache/ringcache/internal/ops/controlclient"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/hotkey"
	"github.com/ringcache/ringcache/internal/protocol/keypattern"
)

func newHotKeys() *cobra.Command {
	cmd := &cobra.Command{
		Use: "hotkeys", Short: "Show hot keys, and decide what is done about them", Args: subcommandArgs,
		Example: "  ringcache hotkeys --watch\n  ringcache hotkeys rule set 'pay:*' never",
		Long: `Show the hot keys of a cluster. WANTED counts all reads per second, including those that
clients answer from memory; AT OWNER only those that reach the node. See docs/develop/hot-keys.md.`,
	}
	output := addOutput(cmd)
	watch := cmd.Flags().BoolP("watch", "w", false, "print the list every second until Ctrl-C")
	cmd.AddCommand(newHotRule(),
		query(&cobra.Command{Use: "log", Short: "Show what rules and people have done", Args: cobra.NoArgs, Example: "  ringcache hotkeys log",
			Long: "Show the latest changes of levels and rules, and who made them."},
			hotPart(func(h controlapi.Hot) []controlapi.HotAction { return h.Log }), hotLogTable),
		hotOrder("approve", "Accept the level proposed for a key", "It stays until the key has cooled. This also undoes cool.", "has its level"),
		hotOrder("cool", "Take a key's level away for ten minutes", "All its reads reach the owner again.", "has no level for ten minutes"),
		hotOrder("pin", "Keep a key at level 1, hot or not", "This sets the rule KEY pin.", "is pinned"),
		hotOrder("unpin", "Remove the pin of a key", "The other rules apply to it again.", "is not pinned any more"),
		hotOrder("never", "Never relieve a key", "This sets the rule KEY never; rule remove undoes it.", "will not be relieved"))
	return operator(cmd, func(c *controlclient.Client, _ []string) error {
		if *watch {
			return watchHotKeys(cmd, c, output)
		}
		hot, err := controlclient.Get[controlapi.Hot](cmd.Context(), c, "HOTKEYS")
		if err != nil {
			return err
		}
		return output.print(cmd.OutOrStdout(), hot, func(w io.Writer) { hotTable(w, hot) })
	})
}

// watchHotKeys prints a table, or a line of JSON, every second. It turns to other members when the
// first is gone.
func watchHotKeys(cmd *cobra.Command, c *controlclient.Client, output *output) error {
	ctx, out := cmd.Context(), cmd.OutOrStdout()
	_, _ = c.Nodes(ctx) // only to learn their addresses
	for heard := (time.Time{}); ; {
		hot, err := controlclient.Get[controlapi.Hot](ctx, c, "HOTKEYS")
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil && time.Since(heard) < watchTimeout:
			_, err = fmt.Fprintln(cmd.ErrOrStderr(), err)
		case err != nil:
		case output.format == "json":
			heard, err = time.Now(), json.NewEncoder(out).Encode(hot)
		default:
			heard = time.Now()
			if isTerminal(out) {
				steer(out, "\x1b[H\x1b[2J")
			}
			fmt.Fprintln(out, heard.Format(time.TimeOnly))
			err = output.print(out, hot, func(w io.Writer) { hotTable(w, hot) })
		}
		if err != nil || !await.Sleep(ctx, time.Second) {
			return err
		}
	}
}

func hotPart[T any](part func(controlapi.Hot) T) func(context.Context, *controlclient.Client, []string) (T, error) {
	return func(ctx context.Context, c *controlclient.Client, _ []string) (T, error) {
		hot, err := controlclient.Get[controlapi.Hot](ctx, c, "HOTKEYS")
		return part(hot), err
	}
}

func hotOrder(verb, short, more, done string) *cobra.Command {
	return order(&cobra.Command{Use: verb + " KEY", Short: short, Long: short + ". " + more, Args: cobra.ExactArgs(1),
		Example: "  ringcache hotkeys " + verb + " sku:88121",
	}, "HOT "+verb, func(args []string, _ string) string { return args[0] + " " + done })
}

const ruleHelp = `

A rule is KEYS MODE [OPTION]..., and the first rule that fits a key counts.
  KEYS    a key, or a prefix followed by *
  MODE    never, ask (a person approves), auto, or pin (always)
  OPTION  reads=3000 writes=3000 bytes=32mb share=5% are the thresholds, per second;
          if you give any, only those apply. level=0|1|1t|2 is the greatest level.
          age=1s allows answers of that age, up to 5s, whatever others write.`

func newHotRule() *cobra.Command {
	cmd := &cobra.Command{Use: "rule", Aliases: []string{"rules"}, Short: "List, try and change the rules for hot keys", Args: subcommandArgs, RunE: help,
		Long: "List, try and change the rules for hot keys. All members share them." + ruleHelp}
	rules := hotPart(func(h controlapi.Hot) []controlapi.HotRule { return h.Rules })
	set := &cobra.Command{Use: "set KEYS MODE [OPTION]...", Aliases: []string{"add"}, Short: "Add or replace a rule", Args: cobra.MinimumNArgs(1),
		Example: "  ringcache hotkeys rule set 'sku:*' ask reads=1000 level=1", Long: "Add a rule, or replace the one for the same keys." + ruleHelp}
	try := &cobra.Command{Use: "try KEYS MODE [OPTION]...", Short: "Try a rule on the last 24 hours", Args: cobra.MinimumNArgs(1),
		Example: "  ringcache hotkeys rule try 'sku:*' auto reads=500", Long: "List the keys that a rule would have found hot, each at its peak. Nothing changes." + ruleHelp}
	setWords, tryWords := ruleArgs(set, "HOT", "RULE", "SET"), ruleArgs(try, "HOTKEYS", "TRY")
	change := func(words func([]string) ([]string, error)) func(context.Context, *controlclient.Client, []string) ([]controlapi.HotRule, error) {
		return func(ctx context.Context, c *controlclient.Client, args []string) ([]controlapi.HotRule, error) {
			all, err := words(args)
			if err != nil {
				return nil, usage(err)
			}
			if _, err := c.Order(ctx, all...); err != nil {
				return nil, err
			}
			return rules(ctx, c, nil)
		}
	}
	cmd.AddCommand(query(set, change(setWords), rulesTable),
		query(try, func(ctx context.Context, c *controlclient.Client, args []string) (controlapi.HotTrial, error) {
			all, err := tryWords(args)
			if err != nil {
				return controlapi.HotTrial{}, usage(err)
			}
			return controlclient.Get[controlapi.HotTrial](ctx, c, all...)
		}, trialTable),
		query(&cobra.Command{Use: "list", Short: "List the rules in order", Args: cobra.NoArgs, Example: "  ringcache hotkeys rule list",
			Long: "List the rules in order, with what each has done in the last 24 hours."}, rules, rulesTable),
		query(&cobra.Command{Use: "export", Short: "Print the cluster's rules as a file for load", Args: cobra.NoArgs,
			Example: "  ringcache hotkeys rule export > rules.txt", Long: "Print the cluster's rules, one on each line."}, rules, rulesFile),
		query(&cobra.Command{Use: "load FILE", Short: "Replace the cluster's rules by those of a file", Args: cobra.ExactArgs(1),
			Example: "  ringcache hotkeys rule load rules.txt",
			Long:    "Replace the cluster's rules by those of a file, one on each line. # starts a comment." + ruleHelp}, change(loadWords), rulesTable),
		order(&cobra.Command{Use: "remove KEYS", Short: "Remove a rule", Args: cobra.ExactArgs(1), Example: "  ringcache hotkeys rule remove 'sku:*'",
			Long: "Remove the rule for exactly these keys."}, "HOT RULE REMOVE",
			func(args []string, _ string) string { return "the rule for " + args[0] + " is removed" }))
	return cmd
}

// ruleArgs adds --position to a command, and returns what turns its arguments into those of RING.
func ruleArgs(cmd *cobra.Command, words ...string) func(args []string) ([]string, error) {
	position := cmd.Flags().Uint16("position", 0, "place in the list, from 1; by default before the first rule that would hide it")
	return func(args []string) ([]string, error) {
		if p, err := keypattern.Parse(args[0]); err == nil && len(args) > 1 {
			args[0] = p.String() // the shell has removed the quotes of a key with spaces
		}
		rule, err := hotkey.ParseRule(strings.Join(args, " "))
		if *position == 0 {
			return append(words, rule.String()), err
		}
		return append(words, rule.String(), fmt.Sprint(*position)), err
	}
}

// maxRuleFile bounds a file of rules, in bytes.
const maxRuleFile = 1 << 20

func loadWords(args []string) ([]string, error) {
	text, err := textfile.ReadUpTo(args[0], maxRuleFile)
	if err != nil {
		return nil, err
	}
	if strings.TrimSpace(string(text)) == "" {
		return nil, fmt.Errorf("%s is empty; to remove all rules, load a file with only a # comment", args[0])
	}
	if _, err := hotkey.ParseRules(string(text)); err != nil {
		return nil, fmt.Errorf("%s: %w", args[0], err)
	}
	return []string{"HOT", "RULE", "LOAD", string(text)}, nil
}

func newBigKeys() *cobra.Command {
	cmd := &cobra.Command{
		Use: "bigkeys", Short: "Show the largest values, the heaviest reads and refused writes", Args: cobra.NoArgs,
		Example: "  ringcache bigkeys --count 5",
		Long: `Show the largest values of a cluster, those with the greatest size times reads in the last
second, and the writes refused for exceeding max-value. Each node scans the sizes of its
keys in the background, using 5% of one processor.`,
	}
	count := cmd.Flags().Int("count", 20, "number of keys in each list, up to 100")
	return query(cmd, func(ctx context.Context, c *controlclient.Client, _ []string) (controlapi.Big, error) {
		if *count < 1 || *count > 100 {
			return controlapi.Big{}, usage(fmt.Errorf("--count %d: must be from 1 to 100", *count))
		}
		line := newProgress(cmd.ErrOrStderr(), "", "")
		defer line.clear()
		big, err := controlclient.Get[controlapi.Big](ctx, c, "BIGKEYS", "SCAN")
		for err == nil && big.Scanning {
			line.say(fmt.Sprintf("%d keys scanned", big.Scanned))
			await.Sleep(ctx, watchPeriod)
			big, err = controlclient.Get[controlapi.Big](ctx, c, "BIGKEYS")
		}
		big.BySize, big.ByTraffic = big.BySize[:min(*count, len(big.BySize))], big.ByTraffic[:min(*count, len(big.ByTraffic))]
		big.Refused = big.Refused[:min(*count, len(big.Refused))]
		return big, err
	}, bigTable)
}
