package cli

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringcache/ringcache/cmd/cli/internal/config"
	"github.com/ringcache/ringcache/cmd/cli/internal/inplace"
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/ops/adminhttp"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// answerRestartCheck reads every file that a start would read, and tells the running process
// whether this binary can take its place.
func answerRestartCheck(cmd *cobra.Command, c *config.Config) error {
	c.Options.Logger = slog.New(slog.DiscardHandler) // the standard error is for the refusal
	if err := setting.Values(c.Options).WithDefaults().Validate(); err != nil {
		return err
	}
	if _, err := proxyTLS(cmd.Context(), &c.Options); err != nil { // the node has the same files
		return err
	}
	if err := checkUpstream(cmd.Context(), "upstream", c.Proxy.Upstream); err != nil {
		return err
	}
	if err := checkUpstream(cmd.Context(), "old", c.Proxy.Old); err != nil {
		return err
	}

	return inplace.Answer(os.Stdin, os.Stdout, c, buildVersion().Version)
}

// checkUpstream fails if the proxy beside the node would not start with an upstream. One that does
// not answer is no obstacle, but one that refuses the login is.
func checkUpstream(ctx context.Context, name string, keys setting.Upstream) error {
	u, err := upstreamOf(name, keys)
	if err != nil || len(u.Addrs) == 0 {
		return err
	}

	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	conn, err := respclient.Dial(ctx, u.Addrs[0], respclient.Options{Dialer: u.Dialer, Username: u.Username, Password: u.Password, Proto: 2})
	if errors.Is(err, errs.ErrAuth) {
		return fmt.Errorf("%s: %w (check %[1]s-username and %[1]s-password)", name, err)
	}
	if err == nil {
		_ = conn.Close() // nothing is under way
	}
	return nil
}

// startAdmin starts the admin listener of a node, on the inherited socket if there is one.
func startAdmin(c *config.Config, self *inplace.Process) (*adminhttp.Server, error) {
	o := adminhttp.Options{Addr: c.Admin, Pprof: c.AdminPprof, TLS: c.AdminTLS, Logger: c.Options.Logger}
	if c.Options.Discovery != nil {
		o.OthersListed = c.OthersListed
	}
	if inherited := self.Listener(inplace.Admin); inherited != nil {
		o.Listen = func(string) (net.Listener, error) { return inherited, nil }
	}

	return adminhttp.Start(o)
}
