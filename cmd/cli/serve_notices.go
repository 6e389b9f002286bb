package cli

import (
	"io"
	"log/slog"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"github.com/ringcache/ringcache/cmd/cli/internal/config"
	"github.com/ringcache/ringcache/internal/node"
)

// startLines returns where a server says that it serves. Scripts wait for those lines on the standard
// output. On a terminal they would stand between the records of the log, so there they become records too.
func startLines(cmd *cobra.Command, c *config.Config) io.Writer {
	log := c.Options.Logger
	if c.LogFile == "" && isTerminal(cmd.OutOrStdout()) && isTerminal(cmd.ErrOrStderr()) && log.Enabled(cmd.Context(), slog.LevelInfo) {
		return loggedLines{log}
	}

	return cmd.OutOrStdout()
}

// loggedLines makes a record of each write.
type loggedLines struct{ log *slog.Logger }

func (l loggedLines) Write(line []byte) (int, error) {
	l.log.Info(strings.TrimSpace(string(line)))

	return len(line), nil
}

// warnOfOvercommit logs in the background which machines have too little memory for their nodes.
func warnOfOvercommit(parts *node.Parts, log *slog.Logger) (wait func()) {
	var asking sync.WaitGroup
	asking.Go(func() { // ends with one question to all members
		for _, note := range parts.Control.NotesAtStart() {
			log.Warn(note)
		}
	})

	return asking.Wait
}
