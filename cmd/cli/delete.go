package cli

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringcache/ringcache/internal/ops/controlclient"
	"github.com/ringcache/ringcache/internal/protocol/delprefix"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// deletion is the output of the command delete.
type deletion struct {
	Prefix string `json:"prefix"`
	DB     int    `json:"db"`
	DryRun bool   `json:"dry_run"`
	Keys   int64  `json:"keys"`
	Bytes  int64  `json:"bytes"`
	TookMS int64  `json:"took_ms"`

	text string // Prefix without its quotes and database
}

func newDelete() *cobra.Command {
	var d deletion
	cmd := &cobra.Command{
		Use: "delete --prefix PREFIX", Short: "Delete all keys that begin with a prefix", Args: cobra.NoArgs,
		Example: "  ringcache delete --prefix page: --dry-run\n  ringcache delete --prefix page: --addr 10.0.0.1:7001",
		Long: `Delete the keys that begin with PREFIX in the whole cluster, through any node or a
proxy. The prefix is plain text, not a pattern: give page: and not page:*. Write a
binary one as '"a\x00b"'. See docs/reference/delete-by-prefix.md.`,
	}
	cmd.Flags().StringVar(&d.Prefix, "prefix", "", "the beginning of the keys")
	cmd.Flags().IntVar(&d.DB, "db", 0, "number of the database")
	cmd.Flags().BoolVar(&d.DryRun, "dry-run", false, "only count the keys")
	output := addOutput(cmd)
	return operator(cmd, func(c *controlclient.Client, _ []string) error {
		if err := d.check(cmd); err != nil {
			return usage(err)
		}
		if err := d.run(cmd, c); err != nil {
			return err
		}
		return output.print(cmd.OutOrStdout(), d, d.print)
	})
}

func (d *deletion) check(cmd *cobra.Command) error {
	p, err := typedKey(cmd, d.Prefix, d.DB)
	d.text = p.Key
	d.DB = int(p.DB)

	switch {
	case err != nil:
		return err
	case d.text == "":
		return errors.New("--prefix is required, and must not be empty")
	case strings.HasSuffix(d.Prefix, "*"):
		return fmt.Errorf("--prefix is plain text, not a pattern: leave the * out or, if the keys have one, write '%q'", d.Prefix)
	}
	return nil
}

func (d *deletion) run(cmd *cobra.Command, c *controlclient.Client) error {
	ctx, began := cmd.Context(), time.Now()
	request := delprefix.Request{Prefix: d.text, DryRun: d.DryRun}
	bar := newProgress(cmd.ErrOrStderr(), "", "")
	defer bar.clear()
	c.Select(d.DB)
	p, err := delprefix.Follow(ctx, func(job int64) (delprefix.Progress, error) {
		p, err := delprefix.Read(c.Ask(ctx, request.Poll(job)...))
		text := fmt.Sprintf("%d keys", p.Keys)
		if p.Waiting != "" {
			text += "; waiting for " + p.Waiting
		}
		bar.say(barLine(d.Prefix, float64(p.Slots)/ring.Slots, text))
		return p, err
	})
	if err != nil && replycode.UnknownCommand(err.Error()) {
		return errors.New("the server does not know DELPREFIX: it is no ring-cache")
	}
	d.Keys, d.Bytes, d.TookMS = p.Keys, p.Bytes, time.Since(began).Milliseconds()
	return err
}

func (d *deletion) print(w io.Writer) {
	verb := "deleted"
	if d.DryRun {
		verb = "would delete"
	}
	fmt.Fprintf(w, "%s %d keys (%s) that begin with %q in database %d; took %v\n",
		verb, d.Keys, bytesText(d.Bytes), d.text, d.DB, time.Duration(d.TookMS)*time.Millisecond)
}
