package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringcache/ringcache/cmd/cli/internal/config"
	"github.com/ringcache/ringcache/cmd/cli/internal/entrypoint"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// healthWait is below the timeout of the image's health check, so that the reason gets into its log.
const healthWait = 4 * time.Second

func newHealth() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "health",
		Short: "Check that the node or proxy of a container answers",
		Long: `Send PING to the server that runs as a process of this Linux machine or container. Its
address and TLS files follow from its command line, environment and file. No password is
sent: a server that asks for one has answered. The exit code is 1 if it does not answer.

For the state of a whole cluster, use "ringcache cluster wait".`,
		Example: "  ringcache health\n  ringcache health --pid 4711",
	}
	pid := cmd.Flags().Int("pid", 1, "process ID of the server, or of the init that a container has in front of it")

	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		a, err := accessOfProcess(*pid)
		if err != nil {
			return errors.New(err.Error()) // Docker reserves the exit code of a wrong configuration
		}

		// The certificate need not name loopback, and nothing secret is sent.
		access := accessFlags{insecure: a.TLS}
		addrs := a.Addrs
		_, err = access.ask(cmd, addrs, a, "PING")
		if err != nil && !strings.Contains(err.Error(), "NOAUTH") && !strings.Contains(err.Error(), "NOPERM") {
			return err
		}

		_, err = fmt.Fprintln(cmd.OutOrStdout(), addrs[0], "answers")
		return err
	}
	return cmd
}

// accessOfProcess finds out how to reach a server. It enters that one's directory, for relative paths.
func accessOfProcess(pid int) (config.Access, error) {
	dir := fmt.Sprintf("/proc/%d/", pid)

	// Root in a container may not look into another user's process, but may become that user.
	if _, err := os.Readlink(dir + "cwd"); errors.Is(err, fs.ErrPermission) && (os.Getuid() == 0) {
		_ = entrypoint.BecomeOwnerOf(dir) // if not, the reads below say what to do
	}

	argv, argvErr := readStrings(dir + "cmdline")
	environ, environErr := readStrings(dir + "environ")
	if err := cmp.Or(argvErr, environErr, os.Chdir(dir+"cwd")); err != nil {
		return config.Access{}, fmt.Errorf("%w; give the --pid of a server of this user", err)
	}
	if len(argv) > 2 && argv[1] == "--" { // docker-init -- /ringcache serve
		argv = argv[2:]
	}

	root := newRoot()
	server, args, err := root.Find(commandLine(root, argv))
	if err != nil || !slices.Contains([]string{"serve", "proxy", "dev"}, server.Name()) ||
		server.ParseFlags(args) != nil || server.ValidateArgs(server.Flags().Args()) != nil {
		return config.Access{}, fmt.Errorf("process %d is no node or proxy; give the --pid of one", pid)
	}
	if server.Name() == "dev" {
		return config.Access{Addrs: []string{net.JoinHostPort("127.0.0.1", server.Flag("port").Value.String())}}, nil
	}

	in, err := server.Flag("addr").Value.(*keyFlag).input.with(environ)
	if err != nil {
		return config.Access{}, err
	}
	return config.OwnAccess(in), nil
}

// readStrings reads a file of /proc in which each string ends with a zero byte.
func readStrings(path string) ([]string, error) {
	text, err := os.ReadFile(path)
	return strings.Split(strings.TrimSuffix(string(text), "\x00"), "\x00"), err
}

// ask sends one command on a connection of its own.
func (f *accessFlags) ask(cmd *cobra.Command, addrs []string, a config.Access, args ...string) (v resp.Value, err error) {
	if err := f.useURL(&addrs, &a, cmd); err != nil {
		return v, err
	}
	f.inherit(a, func(string) bool { return false })
	dial, err := f.dialer()
	if err != nil {
		return v, err
	}

	ctx, cancel := context.WithTimeout(cmd.Context(), healthWait)
	defer cancel()
	conn, err := respclient.Dial(ctx, addrs[0], respclient.Options{Dialer: dial, Username: f.user, Password: f.password, Proto: 2})
	if err != nil {
		return v, err
	}
	defer conn.Close()

	v, err = conn.Do(ctx, resp.AppendCommandStrings(nil, args...))
	return v, cmp.Or(err, v.Err())
}
