package cli

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/ringcache/ringcache/internal/ops/controlclient"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/keypattern"
)

const (
	compressHelp = `

PATTERN is a prefix followed by *, or '*' for all keys; db3:"product:"* names one database.
` + compressCaution
	compressCaution = "Leave secrets out, and give each tenant a rule of its own: see docs/operate/compression.md."
)

func newCompress() *cobra.Command {
	cmd := &cobra.Command{
		Use: "compress", Short: "Fit more entries into the same memory, and show the saving", Args: subcommandArgs,
		Example: "  ringcache compress try 'product:*'\n  ringcache compress set 'product:*'\n  ringcache compress",
		Long: `Show what each rule of compression saves and, if the cluster is full, which other rules
would gain most. Under a rule, a node that is nearly full compresses values before it
evicts any. Clients get the bytes that they stored. See docs/operate/compression.md.`,
	}

	cmd.AddCommand(
		query(&cobra.Command{Use: "try PATTERN", Short: "Say what a rule would gain and cost", Args: patternArg,
			Example: "  ringcache compress try 'product:*'",
			Long:    "Compress a sample of the stored values, and print the gain and the cost. Nothing changes." + compressHelp},
			question[controlapi.CompressTrial]("COMPRESSION", "TRY"), compressTrialText),
		query(&cobra.Command{Use: "set PATTERN", Aliases: []string{"add"}, Short: "Add a rule", Args: patternArg,
			Example: "  ringcache compress set 'product:*'",
			Long:    "Have all members compress the values of these keys when their memory is nearly full." + compressHelp},
			changeCompression("SET"), compressionText),
		query(&cobra.Command{Use: "remove PATTERN", Short: "Remove a rule", Args: patternArg,
			Example: "  ringcache compress remove 'product:*'",
			Long:    "Remove the rule for exactly these keys. Their entries stay compressed until they are written again."},
			changeCompression("REMOVE"), compressionText))
	return query(cmd, question[controlapi.Compression]("COMPRESSION"), compressionText)
}

func patternArg(_ *cobra.Command, args []string) error {
	if len(args) != 1 {
		return usage(fmt.Errorf("got %d arguments; give one pattern, in quotes so that the shell leaves it alone: 'product:*'", len(args)))
	}
	if _, err := keypattern.Parse(args[0]); err != nil {
		return usage(err)
	}
	return nil
}

// changeCompression gives an order, and returns the state after it.
func changeCompression(verb string) func(context.Context, *controlclient.Client, []string) (controlapi.Compression, error) {
	return func(ctx context.Context, c *controlclient.Client, args []string) (controlapi.Compression, error) {
		if _, err := c.Order(ctx, "COMPRESS", verb, args[0]); err != nil {
			return controlapi.Compression{}, err
		}
		return controlclient.Get[controlapi.Compression](ctx, c, "COMPRESSION")
	}
}

func compressionText(w io.Writer, c controlapi.Compression) {
	if len(c.Rules) > 0 {
		compressRulesTable(w, c)
	} else {
		fmt.Fprintln(w, "no rules")
	}

	switch {
	case c.SavedBytes > 0 || len(c.Advice) > 0:
		savingText(w, c)
	case !c.Full:
		fmt.Fprintln(w, "\nAll nodes have room. A node compresses only when its memory is nearly full.")
	case len(c.Rules) > 0:
		fmt.Fprintln(w, "\nA new rule takes a few seconds to begin. If it saves nothing then, try its pattern to see why.")
	}
	silentLine(w, c.Silent)
}

func compressRulesTable(w io.Writer, c controlapi.Compression) {
	fmt.Fprintln(w, "KEYS\tORIGIN\tENTRIES\tBEFORE\tAFTER\tRATIO")
	for _, r := range c.Rules {
		switch {
		case r.Hidden:
			fmt.Fprintf(w, "%s\t%s\thidden\t-\t-\t-\n", r.Keys, r.Origin)
		case r.Entries == 0:
			fmt.Fprintf(w, "%s\t%s\t0\t-\t-\t-\n", r.Keys, r.Origin)
		default:
			fmt.Fprintf(w, "%s\t%s\t%d\t%s\t%s\t%.1f\n", r.Keys, r.Origin, r.Entries,
				bytesText(r.OriginalBytes), bytesText(r.StoredBytes), float64(r.OriginalBytes)/float64(r.StoredBytes))
		}
	}

	for _, r := range c.Rules {
		patternNote(w, r.Keys)
		if r.Members > 0 && r.Members < c.Members {
			fmt.Fprintf(w, "\nOnly %d of %d members have the rule %s. Give all the same setting compress.\n", r.Members, c.Members, r.Keys)
		}
	}
}

// patternNote names the pattern that the user has probably meant, if this one is a common slip.
func patternNote(w io.Writer, keys string) {
	p, err := keypattern.Parse(keys)
	if err != nil {
		return
	}

	var db uint
	var rest string
	if !p.Prefix {
		fmt.Fprintf(w, "\n%s is a single key, which is too little to train on. Did you mean %s*?\n", keys, keys)
	} else if n, _ := fmt.Sscanf(keys, "db%d:%s", &db, &rest); n == 2 && !p.OneDB {
		fmt.Fprintf(w, "\n%s means keys that begin with db%d. For those in database %[2]d, write 'db%[2]d:%q*'.\n", keys, db, rest[:len(rest)-1])
	}
}

// savingText prints what the rules save and what others would gain, if there is anything to say.
func savingText(w io.Writer, c controlapi.Compression) {
	if c.SavedBytes > 0 {
		fmt.Fprintf(w, "\nCompression saves %s.\n", bytesText(c.SavedBytes))
	}

	for _, a := range c.Advice {
		fmt.Fprintf(w, "\n%s takes %.0f%% of the memory. Compressed, %.1f times as many would fit, for %s more per read:\n",
			a.Keys, 100*a.Share, a.Gain, nanosText(a.ReadNS))
		suggest(w, "  ", "ringcache compress set", a.Keys)
	}
	if len(c.Advice) > 0 {
		fmt.Fprintln(w, compressCaution)
	}
}

func compressTrialText(w io.Writer, t controlapi.CompressTrial) {
	defer silentLine(w, t.Silent)

	if t.Sampled == 0 {
		fmt.Fprintf(w, "%s has about %d values that could be compressed, too few to tell. Those are strings and small\n"+
			"collections of 64 bytes or more. A framework may add a prefix to your keys.\n", t.Keys, t.Entries)
		patternNote(w, t.Keys)
		return
	}

	fmt.Fprintf(w, "%s has about %d values that could be compressed. By a sample of %d:\n", t.Keys, t.Entries, t.Sampled)
	fmt.Fprintf(w, "  memory\t%s instead of %s, so %.1f times as many fit\n", bytesText(t.MemoryThen), bytesText(t.MemoryNow), t.Gain())
	fmt.Fprintf(w, "  a read\t%s more\n", nanosText(t.ReadNS))
	fmt.Fprintf(w, "  a write\t%s more, in the background\n", nanosText(t.WriteNS))
	if t.Collections {
		fmt.Fprintln(w, "\nThere are hashes or other collections among them. A read of one field, as by HGET, decompresses\n"+
			"the whole value. If that must stay quick, choose a pattern that leaves those keys out.")
	}

	if !t.Worthwhile() {
		fmt.Fprintln(w, "\nA rule would gain little. The values may be compressed already, encrypted, or very short.")
		return
	}
	fmt.Fprintln(w, "\nTo set the rule:")
	suggest(w, "  ", "ringcache compress set", t.Keys)
	fmt.Fprintln(w, compressCaution)
}

func nanosText(ns int64) string { return fmt.Sprintf("%.1f µs", float64(ns)/1000) }
