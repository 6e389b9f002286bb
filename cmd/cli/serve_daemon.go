package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"

	"github.com/ringcache/ringcache/cmd/cli/internal/config"
	"github.com/ringcache/ringcache/cmd/cli/internal/inplace"
)

// This file has what init scripts expect of a server: a log file, a PID file and the background.

// servingLine begins the line that a node prints when it has started.
const servingLine = "ringcache: serving "

// logFile is opened for each line, as Redis does it, so that its rules for logrotate go on working.
type logFile string

func (path logFile) Write(line []byte) (int, error) {
	f, err := os.OpenFile(string(path), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o640)
	if err != nil {
		_, _ = os.Stderr.Write(line) // the last resort
		return 0, err
	}

	n, err := f.Write(line)
	return n, errors.Join(err, f.Close())
}

// openLog returns where a node's log goes.
func openLog(c *config.Config, stderr io.Writer) (io.Writer, error) {
	if c.LogFile == "" {
		return stderr, nil
	}

	if _, err := logFile(c.LogFile).Write(nil); err != nil {
		return nil, fmt.Errorf(`logfile: %w; let this user write there, or give --logfile "" for stderr`, err)
	}
	return textOnly{w: logFile(c.LogFile)}, nil
}

// writePID writes the PID file. As in Redis, a failure does not stop the node: stock files name a
// path that only root can write.
func writePID(c *config.Config) (remove func()) {
	if c.PIDFile == "" {
		return func() {}
	}

	if err := os.WriteFile(c.PIDFile, fmt.Appendln(nil, os.Getpid()), 0o644); err != nil {
		c.Options.Logger.Warn("pidfile is not written", "error", err)
		return func() {}
	}
	return removerOf(c.PIDFile)
}

// removerOf returns a function that removes a file or socket, unless a successor has replaced it.
func removerOf(path string) func() {
	was, err := os.Lstat(path)
	if err != nil || was.Mode().Type()&^os.ModeSocket != 0 { // such as /dev/null
		return func() {}
	}

	return func() {
		if now, err := os.Lstat(path); err == nil && os.SameFile(was, now) && now.ModTime().Equal(was.ModTime()) {
			_ = os.Remove(path) // the next start replaces it
		}
	}
}

// supervised reports whether systemd or a container would take the end of this process for that of the node.
func supervised() bool { return os.Getpid() == 1 || os.Getenv("NOTIFY_SOCKET") != "" }

// detach starts the node again in the background. It shows what that prints, until it serves or fails.
func detach(ctx context.Context, out io.Writer, c *config.Config, self *inplace.Process) error {
	if path := c.Options.Diagnostics.ConfigFile; !inplace.CanReadAgain(path) {
		return usage(fmt.Errorf("daemonize: %s cannot be read a second time; put the configuration into a file", path))
	}

	child := exec.Command(self.Binary())
	child.Args = slices.Concat(os.Args, []string{"--daemonize", "no"})
	child.SysProcAttr = ownSession()
	printed, err := child.StdoutPipe()
	if err != nil {
		return startError(err)
	}
	child.Stderr = child.Stdout
	if err := child.Start(); err != nil {
		return startError(err)
	}
	defer context.AfterFunc(ctx, func() { _ = child.Process.Signal(syscall.SIGTERM) })()

	for lines := bufio.NewScanner(printed); lines.Scan(); {
		fmt.Fprintln(out, lines.Text())
		if strings.HasPrefix(lines.Text(), servingLine) {
			return nil
		}
	}
	return startError(child.Wait())
}
