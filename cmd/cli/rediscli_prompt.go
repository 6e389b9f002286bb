package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// hasKeyboard reports whether a person types a command's input.
func hasKeyboard(cmd *cobra.Command) bool {
	return (cmd.InOrStdin() == os.Stdin) && term.IsTerminal(int(os.Stdin.Fd()))
}

// prompt sends what is typed, until quit, Ctrl-C or Ctrl-D. No error of a command ends it.
func (c *redisCLI) prompt(ctx context.Context) error {
	c.session.wait = 0 // the person decides how long to wait

	editor := term.NewTerminal(struct {
		io.Reader
		io.Writer
	}{os.Stdin, unfiltered(c.out)}, "")

	for ctx.Err() == nil {
		editor.SetPrompt(c.promptText())

		args, err := readTyped(ctx, editor)
		switch {
		case (err == io.EOF) || (ctx.Err() != nil):
			return nil
		case errors.Is(err, errQuotes):
			fmt.Fprintln(c.err, err)
		case err != nil:
			return err
		case len(args) > 0:
			c.runTyped(ctx, args)
		}
	}

	return nil
}

func (c *redisCLI) promptText() string {
	switch s := &c.session; {
	case s.conn == nil:
		return "not connected> "
	case s.db != 0:
		return fmt.Sprintf("%s[%d]> ", harmless(s.name), s.db)
	default:
		return harmless(s.name) + "> "
	}
}

// readTyped keeps the terminal raw only while a line is edited, so that Ctrl-C interrupts a command.
func readTyped(ctx context.Context, editor *term.Terminal) ([]string, error) {
	keyboard := int(os.Stdin.Fd())
	before, err := term.MakeRaw(keyboard)
	if err != nil {
		return nil, err
	}
	defer term.Restore(keyboard, before)

	if width, height, _ := term.GetSize(keyboard); width > 0 { // a container's terminal gets its size late
		_ = editor.SetSize(width, height) // if it cannot write, neither can ReadLine
	}

	return readCommand(ctx, editor.ReadLine)
}

func (c *redisCLI) runTyped(ctx context.Context, args []string) {
	err := c.session.send(ctx, args, func(reply resp.Value) error {
		if c.raw || (answersWithReport(args) && (reply.Kind != resp.Error)) {
			_, err := io.WriteString(c.out, rawReply(reply))
			return err
		}

		_, err := io.WriteString(c.out, typedReply(reply, ""))
		return err
	})

	if err != nil {
		fmt.Fprintln(c.err, err)
	}
}
