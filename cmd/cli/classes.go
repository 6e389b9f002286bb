package cli

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringcache/ringcache/internal/ops/controlclient"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/keyclass"
)

func newClasses() *cobra.Command {
	const example = "  ringcache classes set 'carts high cart:* quota=5%'"

	cmd := &cobra.Command{
		Use: "classes", Short: "Name the keys that must stay, and show what they take", Args: subcommandArgs,
		Example: example + "\n  ringcache classes",
		Long: `Show each key class with its memory, replicas and evictions. Within the quota of its class,
a key is not evicted and keeps its replica. See docs/reference/eviction.md.`,
	}

	cmd.AddCommand(
		query(&cobra.Command{Use: "set NAME high PATTERN... [quota=SIZE]", Short: "Add or replace a class", Args: cobra.MinimumNArgs(1),
			Example: example,
			Long: `Add a class on all members, or replace the whole class of that name, even a configured one.

PATTERN is a prefix followed by *, or one key in double quotes; db3:"cart:"* names one database.
The quota is a size or a share of each node's memory, such as 512mb or 10%. Classes without
one share the default quota, so a new one takes from the others.`},
			setClass, classesTable),
		query(&cobra.Command{Use: "remove NAME", Short: "Remove a class", Args: cobra.ExactArgs(1),
			Example: "  ringcache classes remove carts",
			Long:    "Remove a class that a command has set. No key is deleted. A configured class of that name applies again."},
			removeClass, classesTable))
	return query(cmd, askClasses, classesTable)
}

// classReport is the use of classes in the cluster, and what they are on the node that was asked.
type classReport struct {
	controlapi.Classes
	controlapi.Rules
}

func askClasses(ctx context.Context, c *controlclient.Client, _ []string) (report classReport, err error) {
	kinds, err := controlclient.Get[[]controlapi.Rules](ctx, c, "RULES")
	if err != nil {
		return report, err
	}
	for _, kind := range kinds {
		if kind.Setting == controlapi.SettingClasses {
			report.Rules = kind
		}
	}

	report.Classes, err = controlclient.Get[controlapi.Classes](ctx, c, "INSPECT", "CLASSES")
	return report, err
}

func setClass(ctx context.Context, c *controlclient.Client, args []string) (classReport, error) {
	class, err := keyclass.Parse(strings.Join(args, " "))
	if err != nil {
		return classReport{}, usage(err)
	}

	if _, err := c.Order(ctx, "CLASS", "SET", class.String()); err != nil {
		return classReport{}, err
	}
	return askClasses(ctx, c, nil)
}

func removeClass(ctx context.Context, c *controlclient.Client, args []string) (classReport, error) {
	if _, err := c.Order(ctx, "CLASS", "REMOVE", args[0]); err != nil {
		return classReport{}, err
	}
	return askClasses(ctx, c, nil)
}

func classesTable(w io.Writer, report classReport) {
	defer silentLine(w, report.Silent)

	classes := report.Classes.Classes
	if len(classes) == 0 {
		fmt.Fprintln(w, "no classes")
		return
	}

	fmt.Fprintln(w, "CLASS\tMEMORY\tREPLICAS\tEVICTED\tFULLEST NODE")
	for _, c := range classes {
		u := c.Use
		fmt.Fprintf(w, "%s\t%s\t%s\t%d\t%s on %s\n", u.Name, memoryText(u.Bytes, u.Quota), memoryText(u.ReplicaBytes, u.ReplicaQuota),
			u.Evicted, percentText(c.Fill), c.Fullest)
	}

	fmt.Fprintln(w, "\nORIGIN\tRULE")
	for _, r := range report.Rules.Rules {
		fmt.Fprintf(w, "%s\t%s\n", r.Origin, r.Text)
	}
	for _, r := range report.Overruled {
		fmt.Fprintf(w, "%s, overruled\t%s\n", r.Origin, r.Text)
	}

	classNotes(w, report)
}

func classNotes(w io.Writer, report classReport) {
	for _, r := range report.Rules.Rules {
		class, _ := keyclass.Parse(r.Text)
		for _, p := range class.Patterns {
			if p.Prefix { // a single key is in quotes, and so no slip
				patternNote(w, p.String())
			}
		}
	}

	for _, c := range report.Classes.Classes {
		if c.AtQuota {
			fmt.Fprintf(w, "\n%s is at its quota, beyond which its least recently used keys can be evicted or lose their replicas.\n"+
				"Set it again with a larger quota. Its replicas must also fit into replica-memory.\n", c.Use.Name)
		}
		if c.Unused() {
			fmt.Fprintf(w, "\n%s matches no key. Compare its patterns with the names of your keys; docs/develop/frameworks.md lists those of sessions.\n", c.Use.Name)
		}
		for _, note := range c.Notes() {
			fmt.Fprintf(w, "\nnote: %s\n", note)
		}
	}

	// All classes shrink alike, so the first speaks for the others.
	if use := report.Classes.Classes[0].Use; use.ReplicaQuota == 0 {
		fmt.Fprintln(w, "\nThese keys outlast a crash only in a cluster that has replicas.")
	} else if use.ReplicaQuota < use.Quota-use.Quota/100 {
		fmt.Fprintln(w, "\nThe classes have less room for replicas than for keys. Raise replica-memory, or lower the quotas.")
	}
}

// classLines are the classes in a status.
func classLines(w io.Writer, classes []controlapi.Class) {
	for _, c := range classes {
		u := c.Use
		remarks := yes(c.AtQuota, "; at its quota on "+c.Fullest) +
			yes(u.UsualQuota > 0 && u.Quota > u.UsualQuota+u.UsualQuota/100, "; grown from "+bytesText(u.UsualQuota)+" for an absent member") +
			yes(c.Unused(), "; it matches no key, so it protects nothing (`ringcache classes` shows its patterns; docs/develop/frameworks.md has those of Laravel and others)")

		fmt.Fprintf(w, "class\t%s: %s, replicas %s, %d evicted%s\n", u.Name, memoryText(u.Bytes, u.Quota), bytesText(u.ReplicaBytes),
			u.Evicted, remarks)
	}
}
