package cli

import (
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringcache/ringcache/cmd/cli/internal/config"
	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/node/control"
	"github.com/ringcache/ringcache/internal/ops/adminhttp"
	"github.com/ringcache/ringcache/internal/ops/console"
	"github.com/ringcache/ringcache/internal/ops/controlclient"
	"github.com/ringcache/ringcache/internal/protocol/event"
)

func newConsole() *cobra.Command {
	cmd := &cobra.Command{
		Use: "console", Short: "Print a link that logs you in to the web console", Args: cobra.NoArgs,
		Long: `Log in to a node's data port and print a link to that node's console. The link logs one
browser in as the same user, within a minute. The node needs --admin.

Without admin-tls or admin-proxies, the link opens only on the node's machine. From another,
make a tunnel to the admin address, as in ssh -L 8500:10.0.0.1:8500 10.0.0.1, and give --url.

The node's ACL decides what a user can do there. These rules make the two usual roles:

  viewer    ` + console.Viewer + `
  operator  ` + console.Operator + `

Neither can delete keys. To allow that for the keys page:*, add ~page:* +del +delprefix.`,
		Example: "  ringcache console\n  ringcache console --addr 10.0.0.1:7001 --user li --url http://localhost:8500",
	}
	base := cmd.Flags().String("url", "", "where your browser reaches this node's admin listener, if through a tunnel or proxy")
	return operator(cmd, func(c *controlclient.Client, _ []string) error {
		if u, err := url.Parse(*base); *base != "" && (err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https") {
			return usage(fmt.Errorf("--url %q: must look like http://localhost:8500", *base))
		}
		link, err := c.Order(cmd.Context(), "CONSOLE")
		if err != nil {
			return err
		}
		_, ticket, _ := strings.Cut(link, "#")
		if *base != "" {
			link = strings.TrimSuffix(strings.TrimRight(*base, "/"), "/console") + "/console/#" + ticket
		}
		_, err = fmt.Fprintln(cmd.OutOrStdout(), link)
		return err
	})
}

// attachConsole gives a node's admin listener /sd and, unless it is off, the console. Only
// a development cluster has a lasting ticket.
func attachConsole(ops *adminhttp.Server, n *node.Parts, c *config.Config, lastingTicket string) (stop func()) {
	o := c.Options
	cluster := adminhttp.Cluster{Name: o.ClusterName, Admins: n.Control.Admins, Certificate: n.Local.Certificate}
	listener := control.Listener{Addr: ops.Addr()}
	stop = func() {}
	if c.Console {
		addr := n.Control.Admin().Addr
		advertised, _, _ := net.SplitHostPort(addr)
		bound, _, _ := net.SplitHostPort(c.Admin)
		listening, _ := netip.ParseAddrPort(ops.Addr()) // that of a TCP socket
		pages := console.New(n.Local, console.Options{Cluster: o.ClusterName, Single: o.Single, Secret: o.ClusterSecret, Accepted: o.AcceptedSecrets, Addr: addr, TLS: o.TLSCert != "",
			CA: authorityOf(c), ClientCerts: o.TLSCA != "" && !strings.EqualFold(o.TLSAuthClients, "no") && !strings.EqualFold(o.TLSAuthClients, "optional"),
			Hosts: append([]string{advertised, bound}, c.AdminHosts...), Proxies: c.AdminProxies, ClusterReport: n.Node.Collector().ClusterReport, Spent: n.Control.Spent,
			Bound:         listening.Addr().WithZone(""),
			Deleter:       n.Deleter,
			Disabled:      c.Redis.Disabled,
			LastingTicket: lastingTicket,
			OnLogin:       func(user string, from netip.Addr) { n.Node.Record(event.New(event.Login, user, from)) }})
		cluster.Console, listener.Ticket, listener.Scheme, stop = pages, pages.Ticket, "http", pages.Close
		listener.Spent = pages.Spent
		if c.AdminTLS {
			listener.Scheme = "https"
		}
	}
	n.Control.SetListener(listener)
	ops.AttachCluster(cluster)
	return stop
}
