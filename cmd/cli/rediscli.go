package cli

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringcache/ringcache/cmd/cli/internal/config"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// maxCLILine bounds a command on the standard input. It is above the largest value of a single node.
const maxCLILine = 64 << 20

var errQuotes = errors.New("the quotes are unbalanced; close each, with a space after it")

// redisCLI is one run of redis-cli.
type redisCLI struct {
	session  cliSession
	out, err io.Writer

	strict  bool // -e
	inImage bool // of the tag -redis
	raw     bool // also at the prompt
}

// newRedisCLI is as much of redis-cli as health checks and people need in a container.
func newRedisCLI() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "redis-cli [COMMAND...]",
		Short: "Send commands, as Redis's client does",
		Long: `Send one command, or each line of the standard input, or what you type at a prompt.

The exit code is 1 without a connection, and while the node loads. So it is after an error
reply other than NOAUTH, except in the image's tag -redis. With -e, it is after any.`,
		Example: "  ringcache redis-cli -p 6379 ping\n  ringcache redis-cli --scan --pattern 'user:*'",
		Args:    cobra.ArbitraryArgs,
		Hidden:  true,
	}

	var c redisCLI
	flags := cmd.Flags()
	flags.SetInterspersed(false)
	connect := addCLIConnectFlags(cmd, &c.session)
	scan := flags.Bool("scan", false, "list the keys")
	pattern := flags.String("pattern", "*", "with --scan, only the keys that match")
	count := flags.Int("count", 1000, "with --scan, how many keys to look at in one call")
	lastFromInput := flags.BoolP("stdin", "x", false, "take the command's last argument from the standard input")
	version := flags.BoolP("version", "v", false, "print the version")
	flags.BoolVarP(&c.strict, "strict", "e", false, "stop with exit code 1 at any error reply")
	flags.BoolVar(&c.raw, "raw", false, "print replies without quotes and types at the prompt too")
	flags.Bool("no-auth-warning", false, "has no effect")
	flags.Bool("help", false, "show this help") // cobra's own would take -h

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if *scan && (len(args) > 0) {
			return usage(errors.New("--scan takes no command; choose keys with --pattern"))
		}
		if *version {
			_, err := fmt.Fprintf(cmd.OutOrStdout(), "redis-cli %s (ringcache %s)\n", redisVersion(), buildVersion().Version)
			return err
		}
		if *lastFromInput {
			last, err := readLastArgument(cmd, args)
			if err != nil {
				return err
			}

			args = append(args, last)
		}

		if err := connect(); err != nil {
			return err
		}
		defer c.session.close()

		c.out = cmd.OutOrStdout()
		c.err = cmd.ErrOrStderr()
		c.inImage = os.Getenv(config.ImageVariable) == "1"

		ctx := cmd.Context()
		if err := c.open(ctx); err != nil {
			return err
		}

		switch {
		case *scan:
			return c.scan(ctx, *pattern, *count)
		case len(args) > 0:
			return c.run(ctx, args)
		case hasKeyboard(cmd):
			return c.prompt(ctx)
		}
		return c.runLines(ctx, cmd.InOrStdin())
	}
	return cmd
}

// addCLIConnectFlags adds the flags that say where to connect. The function that it returns applies them.
func addCLIConnectFlags(cmd *cobra.Command, s *cliSession) (apply func() error) {
	var a config.Access
	var access accessFlags

	flags := cmd.Flags()
	host := flags.StringP("host", "h", "127.0.0.1", "host of the server")
	port := flags.StringP("port", "p", "6379", "its port")
	socket := flags.StringP("socket", "s", "", "its Unix socket")
	uri := flags.StringP("uri", "u", "", "its URL")
	password := flags.StringP("pass", "a", "", "password for AUTH (or REDISCLI_AUTH)")
	seconds := flags.Float64P("timeout", "t", healthWait.Seconds(), "seconds to wait for an answer; 0 is no limit")
	flags.IntVarP(&s.db, "db", "n", 0, "number of the database")
	flags.BoolVarP(&s.follows, "follow-redirects", "c", false, "follow MOVED and ASK to other nodes of a cluster")
	flags.StringVar(&a.User, "user", "", "user name for AUTH")
	flags.BoolVar(&a.TLS, "tls", false, "connect with TLS")
	flags.StringVar(&a.TLSCA, "cacert", "", "CA file to verify the server with; the system's CAs if not given")
	flags.StringVar(&a.TLSCert, "cert", "", "certificate of this client, with --key")
	flags.StringVar(&a.TLSKey, "key", "", "key of that certificate")
	flags.StringVar(&a.TLSName, "sni", "", "name to ask for, and to expect in the server's certificate")
	flags.BoolVar(&access.insecure, "insecure", false, "do not verify the server's certificate")

	return func() error {
		if !((*seconds >= 0) && (*seconds <= maxCLIWait.Seconds())) {
			return usage(fmt.Errorf("-t %v: give up to %.0f seconds, or 0 for no limit", *seconds, maxCLIWait.Seconds()))
		}
		s.wait = time.Duration(*seconds * float64(time.Second))

		addrs := []string{cmp.Or(*uri, net.JoinHostPort(*host, *port))}
		if *socket != "" {
			addrs[0] = config.SocketScheme + *socket
		}
		a.Password = cmp.Or(*password, os.Getenv("REDISCLI_AUTH"))
		if err := access.useURL(&addrs, &a, cmd); err != nil {
			return err
		}

		if s.follows && (access.socket != "") {
			return usage(errors.New("-c leads to other nodes, which a Unix socket cannot; give -h and -p instead"))
		}

		return s.aim(addrs[0], a, access)
	}
}

// readLastArgument returns the whole standard input, byte for byte, for -x.
func readLastArgument(cmd *cobra.Command, args []string) (string, error) {
	if len(args) == 0 {
		return "", usage(errors.New("-x needs a command, as in: redis-cli -x set key <file"))
	}

	return untilSignal(cmd.Context(), func() (string, error) {
		value, err := io.ReadAll(io.LimitReader(cmd.InOrStdin(), maxCLILine+1))
		if len(value) > maxCLILine {
			return "", fmt.Errorf("-x: the input has more than %d bytes, which no node stores; split the value", maxCLILine)
		}

		return string(value), err
	})
}

// open connects and logs in. In the image it goes on after a refused login, as Redis's client does:
// many checks send a password to a server that has none.
func (c *redisCLI) open(ctx context.Context) error {
	reply, err := c.session.open(ctx)
	if (err != nil) || (reply.Kind != resp.Error) {
		return err
	}

	if c.isFailure(reply) {
		return fmt.Errorf("%s: AUTH failed: %w", c.session.name, reply.Err())
	}

	fmt.Fprintln(c.err, "AUTH failed:", reply.Text())
	return nil
}

// isFailure reports whether a reply ends the run with exit code 1.
func (c *redisCLI) isFailure(reply resp.Value) bool {
	if reply.Kind != resp.Error {
		return false
	}

	text := reply.Text()
	switch {
	case c.strict:
		return true
	case strings.HasPrefix(text, "LOADING"): // services that wait for the check would start too early
		return true
	case strings.Contains(text, "port requires TLS"): // Redis closes such a connection without a reply
		return true
	case strings.HasPrefix(text, "NOAUTH"): // many checks have no password
		return false
	}
	return !c.inImage
}

// run sends a command and prints what comes back.
func (c *redisCLI) run(ctx context.Context, args []string) error {
	return c.session.send(ctx, args, c.show)
}

func (c *redisCLI) show(reply resp.Value) error {
	if c.isFailure(reply) {
		return reply.Err()
	}

	_, err := io.WriteString(c.out, rawReply(reply))
	return err
}

// runLines sends each line as a command, all on one connection.
func (c *redisCLI) runLines(ctx context.Context, input io.Reader) error {
	lines := bufio.NewScanner(input)
	lines.Buffer(nil, maxCLILine)
	next := func() (string, error) {
		if !lines.Scan() {
			return "", cmp.Or(lines.Err(), io.EOF)
		}
		return lines.Text(), nil
	}

	for number := 1; ; number++ {
		args, err := readCommand(ctx, next)
		if err == io.EOF {
			return nil
		}
		if errors.Is(err, bufio.ErrTooLong) {
			err = fmt.Errorf("it has more than %d bytes; put each command on a line of its own", maxCLILine)
		}

		if (err == nil) && (len(args) > 0) {
			err = c.run(ctx, args)
		}
		if err != nil {
			return fmt.Errorf("line %d of the input: %w", number, err)
		}
	}
}

// untilSignal returns what read does. Unlike that, it obeys a signal.
func untilSignal(ctx context.Context, read func() (string, error)) (string, error) {
	var text string
	done := make(chan error, 1)
	go func() { // ends with the input, or with the process
		var err error
		text, err = read()
		done <- err
	}()

	select {
	case <-ctx.Done():
		return "", ctx.Err()
	case err := <-done:
		return text, err
	}
}

// readCommand returns the words of the next line, or io.EOF for quit and exit.
func readCommand(ctx context.Context, next func() (string, error)) ([]string, error) {
	line, err := untilSignal(ctx, next)
	if err != nil {
		return nil, err
	}

	args, ok := resp.Words(line)
	switch {
	case !ok:
		return nil, errQuotes
	case (len(args) == 1) && (strings.EqualFold(args[0], "quit") || strings.EqualFold(args[0], "exit")):
		return nil, io.EOF
	}
	return args, nil
}

// scan prints the keys that match. Any error reply fails, as in Redis's client: the list is incomplete.
func (c *redisCLI) scan(ctx context.Context, pattern string, count int) error {
	cursor := "0"
	printPage := func(page resp.Value) error {
		if len(page.Elems) != 2 {
			return fmt.Errorf("SCAN: %w", cmp.Or(page.Err(), errors.New("the reply is no cursor with keys; check the address")))
		}

		cursor = page.Elems[0].Text()
		return c.show(page.Elems[1])
	}

	for {
		err := c.session.send(ctx, []string{"SCAN", cursor, "MATCH", pattern, "COUNT", strconv.Itoa(count)}, printPage)
		if (err != nil) || (cursor == "0") {
			return err
		}
	}
}
