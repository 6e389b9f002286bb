package cli

import (
	"io"
	"log/slog"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringcache/ringcache/cmd/cli/internal/config"
	"github.com/ringcache/ringcache/internal/lib/logqueue"
)

// queueOutput is the PreRun of servers, which must go on if nobody reads what they print.
func queueOutput(cmd *cobra.Command, _ []string) {
	root := cmd.Root()
	root.SetOut(logqueue.New(withPriorities(root.OutOrStdout(), "INFO")))
	root.SetErr(logqueue.New(withPriorities(root.ErrOrStderr(), "ERROR")))
}

// flushOutput comes before the end of the process.
func flushOutput(outputs ...io.Writer) {
	for _, w := range outputs {
		if queue, ok := w.(*logqueue.Writer); ok {
			queue.Flush(time.Second)
		}
	}
}

func newLogger(w io.Writer, c *config.Config) *slog.Logger {
	var level slog.Level
	_ = level.UnmarshalText([]byte(c.LogLevel)) // Load has checked it

	return queuedLogger(w, level, c.LogFormat)
}

func queuedLogger(w io.Writer, level slog.Level, format string) *slog.Logger {
	queue, ok := w.(*logqueue.Writer)
	if !ok {
		queue = logqueue.New(w)
	}

	o := &slog.HandlerOptions{Level: level}
	if format == "json" {
		return queue.Logger(slog.NewJSONHandler(queue, o))
	}
	return queue.Logger(slog.NewTextHandler(queue, o))
}
