package cli

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/hotkey"
)

func hotTable(w io.Writer, hot controlapi.Hot) {
	hotRows(w, hot.Keys, "SINCE")
	if hot.Sample == 0 {
		fmt.Fprintln(w, "detection is off on this node: hotkey-sample is 0")
	}
	unheard, unrelieved, written := false, false, false
	for _, k := range hot.Keys {
		unheard = unheard || k.Remedy.Level != hotkey.None.String() && k.Remedy.Processes == 0
		unrelieved = unrelieved || k.Level != hotkey.None.String() && k.Source == "" && !k.Relieved && k.OwnerReads > 0
		written = written || k.State == string(hotkey.Written)
		r := k.Remedy
		if k.State == string(hotkey.Proposed) {
			fmt.Fprintf(w, "\nLevel %s would leave about %d of %d reads/s at the owner if all readers follow it; %d processes take part, and a read may be %d ms old:\n",
				r.Level, r.OwnerReads, k.WantedReads, r.Processes, r.StalenessMS)
			suggest(w, "  ", "ringcache hotkeys approve", k.Key)
		}
	}
	switch {
	case unrelieved:
		fmt.Fprintln(w, "\nSome keys have a level, but most of their reads still reach the owner. "+pasteable(w, whoFollows))
	case unheard:
		fmt.Fprintln(w, "\nNo client follows the level of some keys. "+pasteable(w, whoFollows))
	}
	hotHelp(w, hot.Keys)
	if written {
		fmt.Fprintln(w, "\nNo level helps a key that is mostly written. Split it, as client.Counter does for sums.")
	}
	silentLine(w, hot.Silent)
}

const whoFollows = "A level relieves only\n" +
	"  - groups in Go, and programs that set client.Options.Near to NearHot (typed caches) or NearPlain;\n" +
	"  - all reads in Go, if a rule or pin covers the key (`ringcache hotkeys pin KEY`);\n" +
	"  - any client of a proxy that runs with --near-cache."

func hotRows(w io.Writer, keys []controlapi.HotKey, when string) {
	if len(keys) == 0 {
		fmt.Fprintln(w, "no hot keys")
		return
	}
	fmt.Fprintln(w, "KEY\tOWNER\tWANTED/S\tAT OWNER/S\tWRITES/S\tBYTES/S\tLEVEL\tSTATE\tRULE\t"+when)
	for _, k := range keys {
		reached := fmt.Sprint(k.OwnerReads)
		if k.Source != "" {
			reached = "-"
		}
		fmt.Fprintf(w, "%s\t%s\t%d\t%s\t%d\t%s\t%s\t%s\t%d %s\t%s\n", k.Key, cmp.Or(k.Source, k.Addr), k.WantedReads, reached,
			k.Writes, bytesText(k.Bytes), k.Level, k.State, k.Rule, k.Mode, timeText(k.SinceMS))
	}
}

func silentLine(w io.Writer, addrs []string) {
	if len(addrs) > 0 {
		fmt.Fprintln(w, "\nMissing, because they did not answer:", strings.Join(addrs, ", "))
	}
}

func trialTable(w io.Writer, t controlapi.HotTrial) {
	fmt.Fprintf(w, "With rule %d (%s), since %s:\n", t.Rule.Position, t.Rule.Text, timeText(t.SinceMS))
	hotRows(w, t.Keys, "PEAK")
	silentLine(w, t.Silent)
}

func rulesTable(w io.Writer, rules []controlapi.HotRule) {
	fmt.Fprintln(w, "#\tKEYS\tMODE\tHOT FROM\tLEVEL\tORIGIN\tUSER\tLAST 24 HOURS")
	for _, r := range rules {
		rule, _ := hotkey.ParseRule(r.Text) // a node has written it
		if rule.Age > 0 {
			r.Level += " age=" + rule.Age.String()
		}
		fmt.Fprintf(w, "%d\t%s\t%s\t%s\t%s\t%s\t%s\t%d hot, %d level changes\n", r.Position, r.Keys, r.Mode, cmp.Or(rule.Thresholds.String(), "-"),
			r.Level, r.Origin, cmp.Or(r.User, "-"), r.HotKeys, r.Changes)
	}
}

func rulesFile(w io.Writer, rules []controlapi.HotRule) {
	fmt.Fprintln(w, "# Rules for hot keys. The first that fits a key counts.")
	for _, r := range rules {
		if r.Origin == "cluster" {
			fmt.Fprintln(w, r.Text)
		}
	}
}

func hotLogTable(w io.Writer, log []controlapi.HotAction) {
	fmt.Fprintln(w, "TIME\tKEY\tWHAT\tLEVEL\tUSER\tRULE")
	for _, a := range slices.Backward(log) {
		level := cmp.Or(a.To, "-")
		if a.From != a.To {
			level = a.From + " -> " + a.To
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\n", timeText(a.AtMS), a.Key, a.What, level, cmp.Or(a.User, "-"), cmp.Or(a.Rule, "-"))
	}
}

func bigTable(w io.Writer, big controlapi.Big) {
	list := func(title string, keys []controlapi.BigKey) {
		fmt.Fprintln(w, title+"\nKEY\tOWNER\tSIZE\tREADS/S\tBYTES/S\tTYPE")
		for _, k := range keys {
			kind := "string"
			if k.Type != "" {
				kind = fmt.Sprintf("%s of %d", k.Type, k.Elements)
			}
			fmt.Fprintf(w, "%s\t%s\t%s\t%d\t%s\t%s\n", k.Key, k.Addr, bytesText(k.Size), k.Reads, bytesText(k.Traffic), kind)
		}
	}
	list(fmt.Sprintf("Largest of %d keys:", big.Scanned), big.BySize)
	list("\nBy size times reads:", big.ByTraffic)
	for _, k := range big.BySize {
		if k.Warning != "" {
			fmt.Fprintf(w, "\nwarning: %s %s", k.Key, k.Warning)
		}
	}
	if slices.ContainsFunc(big.BySize, func(k controlapi.BigKey) bool { return k.Warning != "" }) {
		fmt.Fprintln(w)
	}
	if len(big.Refused) > 0 {
		fmt.Fprintf(w, "\nRefused, above max-value (%s):\nKEY\tSIZE\tTIMES\tCLIENT\tNAME\tUSER\tLAST\n", bytesText(big.MaxValue))
	}
	for _, r := range big.Refused {
		fmt.Fprintf(w, "%s\t%s\t%d\t%s\t%s\t%s\t%s\n", r.Key, bytesText(r.Size), r.Count, cmp.Or(r.Client, "-"), cmp.Or(r.ClientName, "-"),
			cmp.Or(r.User, "-"), timeText(r.LastMS))
	}
	if len(big.Refused) > 0 {
		fmt.Fprintln(w, "If the size is intended: "+accessOf(w).Complete("ringcache cluster max-value SIZE"))
	}
	silentLine(w, big.Silent)
}
