package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringcache/ringcache/cmd/cli/internal/config"
)

// socketAddr stands for a Unix socket where host:port is expected. The dialer knows the path.
const socketAddr = "unixsocket:0"

// socketSeed is the same where port 0 is refused.
const socketSeed = "unixsocket:1"

// useURL takes the login, TLS and the database from an address that is a URL, and leaves host:port in
// its place. A flag overrides the URL, which overrides the environment and the file.
func (f *accessFlags) useURL(addrs *[]string, a *config.Access, cmd *cobra.Command) error {
	text := strings.Join(*addrs, ",") // a password may have commas
	if path, ok := strings.CutPrefix(text, config.SocketScheme); ok {
		if path == "" || strings.ContainsAny(path, "?@") {
			return errors.New("address: write unix:///path/to/socket; a user and password have their own flags")
		}
		f.socket = path
		*addrs = []string{socketAddr}
		return nil
	}
	if !strings.Contains(text, "://") {
		return nil
	}

	u, err := parseRedisURL(text)
	if err != nil {
		return err
	}
	*addrs = []string{net.JoinHostPort(cmp.Or(u.Hostname(), "127.0.0.1"), cmp.Or(u.Port(), "6379"))}
	a.TLS = a.TLS || u.Scheme == "rediss" || u.Scheme == "valkeys"

	if password, ok := u.User.Password(); ok {
		a.User = u.User.Username()
		a.Password = password
		a.NodePassword = false
	} else if u.User.Username() != "" { // redis-cli takes a single word for the password
		a.Password = u.User.Username()
		a.NodePassword = false
	}

	return selectDatabase(cmd, strings.TrimLeft(strings.Trim(u.Path, "/"), "0"))
}

// selectDatabase applies the database of a URL; "" is database 0.
func selectDatabase(cmd *cobra.Command, db string) error {
	switch {
	case db == "":
		return nil
	case cmd.Name() == "import" || cmd.Name() == "bench": // the --db of import is that of its source
		return fmt.Errorf("address: %s cannot choose the database that it writes to; leave /%s out", cmd.Name(), db)
	case cmd.Flag("db") == nil || cmd.Flags().Changed("db"):
		return nil
	}
	return cmd.Flags().Set("db", db)
}

// dialSocket connects to the Unix socket for an address without a port. The members that the node
// names with a port are reached as usual.
func (f *accessFlags) dialSocket(ctx context.Context, addr string) (net.Conn, error) {
	if addr == socketSeed || strings.HasSuffix(addr, ":0") || strings.HasPrefix(addr, config.SocketScheme) {
		return new(net.Dialer).DialContext(ctx, "unix", f.socket)
	}

	overTCP := *f
	overTCP.socket = ""
	dial, err := overTCP.transport()
	switch {
	case err != nil:
		return nil, err
	case dial != nil:
		return dial(ctx, addr)
	}
	return new(net.Dialer).DialContext(ctx, "tcp", addr)
}

// parseRedisURL never repeats the text: where it is malformed, any part may be the password.
func parseRedisURL(text string) (*url.URL, error) {
	const form = "write one redis://host:port/database, or rediss:// for TLS, with a percent-encoded user:password@ before the host"

	u, err := url.Parse(text)
	if err != nil || u.RawQuery+u.Fragment != "" || strings.Contains(u.Host, ",") || strings.Trim(u.Path, "/0123456789") != "" {
		return nil, fmt.Errorf("address: the URL is malformed or has options; %s", form)
	}

	switch u.Scheme {
	case "redis", "rediss", "valkey", "valkeys":
		return u, nil
	}
	return nil, fmt.Errorf("address: the URL has an unknown scheme; %s", form)
}
