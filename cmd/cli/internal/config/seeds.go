package config

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/node/setting"
)

// This file compares a node's own address with those of its seeds.

// seedLookupWait bounds what a warning may add to a start.
const seedLookupWait = time.Second

// OthersListed reports whether the discovery lists any node but this one. Options.Discovery must be set.
func (c *Config) OthersListed(ctx context.Context) (bool, error) {
	listed, err := c.Options.Discovery.Seeds(ctx)
	if err != nil {
		return false, err
	}

	return slices.ContainsFunc(listed, func(seed string) bool { return !c.isOwn(ctx, seed) }), nil
}

// isOwn reports whether a seed is the advertised address, or leads to the port on which the node listens.
func (c *Config) isOwn(ctx context.Context, seed string) bool {
	host, port, _ := net.SplitHostPort(seed)
	ownHost, ownPort, _ := net.SplitHostPort(c.Options.Addr)
	advertisedHost, advertisedPort := c.advertised()

	ips := lookUp(ctx, host)
	isAt := func(other string) bool {
		return strings.EqualFold(host, other) || slices.ContainsFunc(lookUp(ctx, other), func(ip netip.Addr) bool { return slices.Contains(ips, ip) })
	}

	ownIP, _ := netip.ParseAddr(ownHost) // a name is not unspecified
	switch {
	case (port == advertisedPort) && isAt(advertisedHost):
		return true
	case port != ownPort:
		return false
	case (ownHost == "") || ownIP.IsUnspecified():
		return slices.ContainsFunc(ips, isLocal)
	}

	return isAt(ownHost)
}

// advertised returns where the node tells others to reach it. The host is empty if the node chooses it at its start.
func (c *Config) advertised() (host, port string) {
	if host, port, err := net.SplitHostPort(c.Options.Advertise); err == nil {
		return host, port
	}

	host, port, _ = net.SplitHostPort(c.Options.Addr)
	return cmp.Or(strings.Trim(c.Options.Advertise, "[]"), host), port
}

// DiscoveryWarnings is what Warnings cannot say without asking the discovery.
func (c *Config) DiscoveryWarnings(ctx context.Context) []string {
	if c.Options.Discovery == nil {
		return nil
	}

	return c.loopbackWarnings(ctx, func(ctx context.Context) []string {
		listed, _ := c.Options.Discovery.Seeds(ctx) // the node reports a discovery that fails
		return listed
	})
}

// loopbackWarnings finds a node that other machines would take in, and then fail to reach. It is no error, since a
// tunnel may lead them to it.
func (c *Config) loopbackWarnings(ctx context.Context, seeds func(context.Context) []string) []string {
	own := net.JoinHostPort(c.advertised())
	if setting.Exposed(own) {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, seedLookupWait)
	defer cancel()

	cure := "it needs --addr with an address of this machine that they can reach"
	if c.Options.Advertise != "" {
		cure = "it needs --addr and --advertise with an address of this machine that they can reach"
	}

	for _, seed := range seeds(ctx) {
		host, _, _ := net.SplitHostPort(seed)
		if ips := lookUp(ctx, host); (len(ips) > 0) && !slices.ContainsFunc(ips, isLocal) {
			return []string{fmt.Sprintf("this node is at %s, on loopback, but its seed %s is another machine, so the other nodes will take it for crashed: %s",
				own, seed, cure)}
		}
	}

	return nil
}

// lookUp returns the IP addresses of a host, or none if it has no known ones.
func lookUp(ctx context.Context, host string) []netip.Addr {
	ips, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	for i, ip := range ips {
		ips[i] = ip.Unmap().WithZone("")
	}

	return ips
}

// isLocal reports whether an IP address is one of this machine's.
func isLocal(ip netip.Addr) bool {
	if ip.IsLoopback() || ip.IsUnspecified() {
		return true
	}

	own, _ := net.InterfaceAddrs() // without the list, only loopback is known to be local
	return slices.ContainsFunc(own, func(addr net.Addr) bool {
		prefix, err := netip.ParsePrefix(addr.String())
		return (err == nil) && (prefix.Addr() == ip)
	})
}
