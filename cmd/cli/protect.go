package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringcache/ringcache/internal/ops/controlclient"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/keypattern"
	"github.com/ringcache/ringcache/internal/protocol/protection"
)

const protectHelp = `

A rule is KEYS OPTION..., and the narrowest rule that fits a key counts.
  KEYS            a key, or a prefix followed by *
  collapse=500ms  after a miss, other readers of the key wait for its SET, at most so long
  slow=5s         they wait so long instead if the key has had a value; clients need a longer timeout
  early=on        one reader of a much-read key misses just before it expires, and refills it
  overtaken=2s    a value whose load a DEL has overtaken lives only until so long after the DEL
  holdoff=2s      the same for every value that is stored so soon after a DEL
  jitter=10%      TTLs are up to so much shorter
  grace=10m       values are kept so long past their TTL; never for what grants access
  when=outage     they are served only during "ringcache protect outage"; give it with grace
  yield=on        waits end early where they hold up a shared connection; more readers load then
  versions=any    a version or commit in KEYS stands for any, so the rule outlasts a deploy
  off             no option: exempts these keys from a wider rule
Give rules only to keys that are loaded after a miss, never to sessions or locks.`

func newProtect() *cobra.Command {
	cmd := &cobra.Command{
		Use: "protect", Short: "Show duplicate loads of the database, and set rules against them", Args: subcommandArgs,
		Example: "  ringcache protect\n  ringcache protect rule set 'page:* collapse=500ms early=on'",
		Long: `Show which prefixes send duplicate loads to the database, the rule that would help, and
what the rules have saved. A load is a miss that is followed by a store of its key. Rates
are estimated from a sample of the last ten minutes or less. See docs/develop/protect.md.`,
	}
	cmd.AddCommand(newProtectRule(), newProtectOutage())
	return query(cmd, question[controlapi.Protection]("PROTECTION"), protectionTable)
}

// unmatchedNote warns of a rule that fits none of the keys that are being loaded. Most frameworks
// store a key under another name than the application uses.
func unmatchedNote(w io.Writer, rule string, loaded []controlapi.LoadedPrefix) {
	r, err := protection.ParseRule(rule)
	if err != nil || len(loaded) == 0 {
		return
	}
	hint := pasteable(w, "`ringcache protect` lists those that are.")
	for _, row := range slices.Backward(loaded) {
		p, err := keypattern.Parse(row.Keys)
		if err != nil || r.Reach().Overlaps(p) {
			return
		}
		if strings.Contains(p.Key, r.Key) {
			hint = "Did you mean " + row.Keys + "?"
		}
	}
	fmt.Fprintf(w, "note: no key that fits %s has been seen loading lately; a framework may add a prefix. %s\n", r.Pattern, hint)
}

// graceNote says what a rule with grace risks. No node can tell a cached row from a code that has run out.
func graceNote(w io.Writer, rule string) {
	r, err := protection.ParseRule(rule)
	if err != nil || r.Grace == 0 {
		return
	}

	fmt.Fprintln(w, "note: grace must not cover anything that grants access, such as one-time codes, tokens, API keys or permissions.")
	if r.LacksWhen() {
		fmt.Fprintln(w, "note: expired values are served only during an outage that ringcache protect outage declares; add when=outage to confirm that.")
	}
}

func newProtectRule() *cobra.Command {
	cmd := &cobra.Command{Use: "rule", Aliases: []string{"rules"}, Short: "List, try and change the rules that protect the database",
		Args: subcommandArgs, RunE: help, Long: "List, try and change the rules that protect the database. All members share them." + protectHelp}
	// It must come before a rule is set, which makes the nodes forget the earlier loads of its keys.
	checkMatch := func(ctx context.Context, c *controlclient.Client, rule string) {
		if p, err := controlclient.Get[controlapi.Protection](ctx, c, "PROTECTION"); err == nil {
			unmatchedNote(cmd.ErrOrStderr(), rule, p.Prefixes)
		}
		graceNote(cmd.ErrOrStderr(), rule)
	}
	list := func(ctx context.Context, c *controlclient.Client, _ []string) ([]controlapi.ProtectRule, error) {
		p, err := controlclient.Get[controlapi.Protection](ctx, c, "PROTECTION")
		silentLine(cmd.ErrOrStderr(), p.Silent)
		return p.Rules, err
	}
	set := func(ctx context.Context, c *controlclient.Client, args []string) ([]controlapi.ProtectRule, error) {
		rule, err := protectRuleOf(args)
		if err == nil {
			checkMatch(ctx, c, rule)
			_, err = c.Order(ctx, "PROTECT", "SET", rule)
		}
		if err != nil {
			return nil, err
		}
		return list(ctx, c, nil)
	}
	try := func(ctx context.Context, c *controlclient.Client, args []string) (controlapi.ProtectTrial, error) {
		rule, err := protectRuleOf(args)
		if err != nil {
			return controlapi.ProtectTrial{}, err
		}
		checkMatch(ctx, c, rule)
		return controlclient.Get[controlapi.ProtectTrial](ctx, c, "PROTECTION", "TRY", rule)
	}
	cmd.AddCommand(
		query(&cobra.Command{Use: "set KEYS OPTION...", Aliases: []string{"add"}, Short: "Add or replace a rule", Args: cobra.MinimumNArgs(1),
			Example: "  ringcache protect rule set 'page:* collapse=500ms early=on'",
			Long:    "Add a rule, or replace the one for the same keys." + protectHelp}, set, protectRulesTable),
		query(&cobra.Command{Use: "list", Short: "List the rules, and what each has done", Args: cobra.NoArgs, Example: "  ringcache protect rule list",
			Long: "List the rules, the narrowest first, with what each has done since it was set or the nodes were started."}, list, protectRulesTable),
		query(&cobra.Command{Use: "try KEYS OPTION...", Short: "Try a rule on the last minutes", Args: cobra.MinimumNArgs(1),
			Example: "  ringcache protect rule try 'page:* collapse=500ms'",
			Long:    "Say what a rule would have saved in the last minutes, and what else it would cover. Nothing changes." + protectHelp}, try, protectTrialText),
		order(&cobra.Command{Use: "remove KEYS", Short: "Remove a rule", Args: cobra.ExactArgs(1), Example: "  ringcache protect rule remove 'page:*'",
			Long: "Remove the rule that a command has set for exactly these keys. One in the setting protect-rules then applies again."}, "PROTECT REMOVE",
			func(args []string, _ string) string { return "the rule for " + args[0] + " is removed" }))
	return cmd
}

// protectRuleOf reads a rule that is given as one argument or as several.
func protectRuleOf(args []string) (string, error) {
	if p, err := keypattern.Parse(args[0]); err == nil && len(args) > 1 && !strings.Contains(args[0], "=") {
		args[0] = p.String() // the shell has removed the quotes of a key with spaces
	}
	rule, err := protection.ParseRule(strings.Join(args, " "))
	if err != nil {
		return "", usage(err)
	}
	return rule.String(), nil
}

func percentOf(part, all int64) int64 { return (200*part + all) / max(2*all, 1) }

func protectionTable(w io.Writer, p controlapi.Protection) {
	if len(p.Prefixes) == 0 {
		fmt.Fprintln(w, "no recent loads")
	} else {
		fmt.Fprintln(w, "KEYS\tLOADS/MIN\tDUPLICATES\tLOAD TIME\tNEVER STORED/MIN\tAFTER DEL/MIN\tRULE")
	}
	for _, row := range p.Prefixes {
		l := row.PerMinute
		fmt.Fprintf(w, "%s\t%d\t%d%%\t%d ms\t%d\t%d\t%s\n", row.Keys, l.Loads, percentOf(l.Duplicates, l.Loads), l.LoadMS, l.Unfilled, l.AfterDelete, cmp.Or(row.Rule, "-"))
	}
	for _, row := range p.Prefixes {
		if row.Advice == "" && row.Withheld == "" {
			continue
		}
		l := row.PerMinute
		fmt.Fprintf(w, "\n%s caused %d loads a minute, %d%% of them duplicates.", row.Keys, l.Loads, percentOf(l.Duplicates, l.Loads))
		if l.Raced > 0 {
			fmt.Fprintf(w, " A DEL overtook %d a minute, which may have stored an old row.", l.Raced)
		}
		adviceText(w, row)
	}
	if len(p.Rules) > 0 {
		fmt.Fprintln(w)
		protectRulesTable(w, p.Rules)
	}
	databaseTroubleText(w, p)
	silentLine(w, p.Silent)
}

// fewWaits is up to how many waits in vain say nothing about a rule: one stall of the application has as many.
const fewWaits = 50

func protectRulesTable(w io.Writer, rules []controlapi.ProtectRule) {
	if len(rules) == 0 {
		fmt.Fprintln(w, "no rules")
		return
	}
	fmt.Fprintln(w, "RULE\tUSER\tLOADS/MIN BEFORE\tNOW\tLOADS SAVED\tWAITS IN VAIN\tEARLY\tHELD OFF\tJITTERED")
	for _, r := range rules {
		n := r.Counts
		user := cmp.Or(r.User, yes(r.Origin == controlapi.RuleByConfig, "(config)"), "-")
		fmt.Fprintf(w, "%s\t%s\t%d\t%d\t%d\t%d\t%d\t%d\t%d\n", r.Rule, user, r.Before.Loads, r.Now.Loads, n.Saved, n.InVain, n.Early, n.HeldOff, n.Jittered)
	}
	for _, r := range rules {
		protectTroubleText(w, controlapi.Protection{Rules: []controlapi.ProtectRule{r}})
		if r.Harm != controlapi.HarmWaits && r.Counts.InVain > max(r.Counts.Saved, fewWaits) {
			fmt.Fprintf(w, "\nMost waits for %s were in vain: its rows are missing, its loads take longer than collapse, or its loaders\n"+
				"read the cache on the connection that waits for them.\n", r.Keys)
		}
		pausedText(w, r)
		if r.Counts.OverLimit > 0 {
			fmt.Fprintf(w, "\n%d requests for %s were answered as without the rule, because a node's table was full.\n", r.Counts.OverLimit, r.Keys)
		}
	}
}

func protectTrialText(w io.Writer, t controlapi.ProtectTrial) {
	l := t.PerMinute
	if l == (controlapi.Loads{}) && t.HeldOff == 0 {
		fmt.Fprintf(w, "The rule %s has met no recent loads. Try it again while the application is at work.\n", t.Rule)
		trialCautions(w, t)
		silentLine(w, t.Silent)
		return
	}
	fmt.Fprintf(w, "With the rule %s, in each of the last minutes:\n", t.Rule)
	fmt.Fprintf(w, "  %d of %d loads would have been saved; %d were duplicates, and a load took up to %d ms\n", t.Saved, l.Loads, l.Duplicates, l.LoadMS)
	fmt.Fprintf(w, "  %d stores after a DEL would have had a short life; a DEL overtook %d loads\n", t.HeldOff, l.Raced)
	fmt.Fprintf(w, "  %d misses were never followed by a store; under collapse, readers of such a key wait once\n", l.Unfilled)
	trialCautions(w, t)
	silentLine(w, t.Silent)
}
