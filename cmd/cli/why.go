package cli

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringcache/ringcache/internal/ops/controlclient"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

func newWhy() *cobra.Command {
	var db uint16
	var cmd *cobra.Command
	cmd = query(&cobra.Command{
		Use: "why KEY", Short: "Say why a key is missing", Args: cobra.ExactArgs(1),
		Example: "  ringcache why user:42\n  ringcache why user:42 --addr 10.0.0.1:7001 -o json",
		Long: `Say what became of a key: it is present, was never written, expired, was evicted,
deleted, flushed, refused, lost with a node or dropped. The answer says when, and how
sure it is. Any member can be asked. Write a binary key as '"a\x00b"'.
See docs/operate/troubleshooting.md.`,
	}, func(ctx context.Context, c *controlclient.Client, args []string) (controlapi.Why, error) {
		key, err := typedKey(cmd, args[0], int(db))
		if err != nil {
			return controlapi.Why{}, usage(err)
		}

		words := []string{"WHY", key.Key}
		if key.DB != 0 {
			words = append(words, "DB", key.DB.String())
		}
		return controlclient.Get[controlapi.Why](ctx, c, words...)
	}, printWhy)
	cmd.Flags().Uint16Var(&db, "db", 0, "`number` of the key's database")
	return cmd
}

func printWhy(w io.Writer, v controlapi.Why) {
	for _, other := range v.Elsewhere {
		fmt.Fprintf(w, "In database %d (--db %[1]d): %s\n\n", other.DB, other.Text)
	}
	fmt.Fprint(w, yes(len(v.Elsewhere) > 0, "In this database: "))
	fmt.Fprintf(w, "%s\n\n", strings.TrimSpace(v.Text+"\n"+pasteable(w, v.Advice)))
	fmt.Fprintf(w, "cause\t%s (%s)\nslot\t%d on %s\n", v.Cause, v.Sure, v.Slot, v.Owner)
	away := func(ms int64) time.Duration { return time.Since(time.UnixMilli(ms)).Abs().Truncate(time.Second) }
	if v.At != 0 {
		fmt.Fprintf(w, "when\t%s ago\n", away(v.At))
	}
	if v.Deadline != 0 {
		fmt.Fprintf(w, "expires\tin %s\n", away(v.Deadline))
	}
	fmt.Fprintf(w, "records\treach back %s\n", away(v.Since))
	for _, s := range v.States {
		fmt.Fprintf(w, "state\t%s on %s\n", s.State, s.Node)
	}
	if len(v.Silent) > 0 {
		fmt.Fprintf(w, "no answer\t%s\n", strings.Join(v.Silent, ", "))
	}
}
