package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"

	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/node/setting"
)

// listen opens the data port.
func (o *Options) listen() (net.Listener, error) {
	ln, err := net.Listen("tcp", o.Addr)
	if err != nil {
		return nil, fmt.Errorf("cannot listen on %s: %w; stop what uses the port (ss -ltnp shows it) or choose another addr", o.Addr, err)
	}
	return ln, nil
}

// advertised gives the host and port that clients and peers are told.
func (o *Options) advertised(ctx context.Context, ln net.Listener) (host string, port uint16, err error) {
	lhost, lport, err := net.SplitHostPort(ln.Addr().String())
	if err != nil {
		return "", 0, fmt.Errorf("%w: listener address: %w", errs.ErrConfig, err)
	}
	host = lhost
	if h, _, err := net.SplitHostPort(o.Addr); err == nil && h != "" && net.ParseIP(h) == nil {
		host = h // a name stays a name
	}
	if o.Advertise != "" {
		host = o.Advertise
		if h, p, err := net.SplitHostPort(o.Advertise); err == nil {
			host, lport = h, p
		}
	}
	if ip := net.ParseIP(host); ip != nil && ip.IsUnspecified() || host == "" {
		if !o.KeepJoining || o.StartWhileDown {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, o.JoinTimeout)
			defer cancel()
		}
		host = membership.OwnAddress(ctx, o.Discovery, o.Logger)
		if errors.Is(ctx.Err(), context.Canceled) {
			return "", 0, ctx.Err()
		}
	}
	n, err := strconv.ParseUint(lport, 10, 16)
	if err != nil || n == 0 {
		return "", 0, fmt.Errorf("%w: advertised port %q", errs.ErrConfig, lport)
	}
	return host, uint16(n), nil
}

// gossipBind gives the address for gossip.
func (o *Options) gossipBind(ln net.Listener) string {
	if o.GossipAddr != "" {
		return setting.GossipBind(o.GossipAddr)
	}
	host, port, err := net.SplitHostPort(ln.Addr().String())
	if err != nil {
		return "127.0.0.1:0"
	}
	n, _ := strconv.Atoi(port)
	if _, asked, err := net.SplitHostPort(o.Addr); err == nil && asked == "0" || n > setting.MaxDataPort { // the latter only without gossip
		return net.JoinHostPort(host, "0")
	}
	return net.JoinHostPort(host, strconv.Itoa(n+setting.GossipOffset))
}
