package membership

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/timing"
)

// StaleDNS is how long DNS may be expected to hold a node's previous address.
const StaleDNS = time.Minute

// OwnAddress chooses what a node that listens on every interface advertises: the
// address from which this machine reaches a seed, or else its best one.
// While the network is not up it waits, until ctx ends. d may be nil.
func OwnAddress(ctx context.Context, d Discovery, log *slog.Logger) string {
	for told := (time.Time{}); ; {
		ip, err := routeToSeeds(ctx, d)
		if ip.IsGlobalUnicast() {
			return ip.String()
		}
		if ip != nil || !networkDown(err, localAddresses()) {
			break
		}
		if time.Since(told) >= remindEvery {
			told = time.Now()
			log.Warn("not ready: waiting for a network that leads to the seeds", "why", err)
		}
		if !sleep(ctx, timing.Beat/2) {
			break
		}
	}
	routes, _ := os.ReadFile("/proc/net/route") // only Linux has it
	if ip := bestAddress(localAddresses(), string(routes)); ip.IsValid() {
		return ip.String()
	}
	if name, err := os.Hostname(); err == nil {
		return name
	}
	return "127.0.0.1"
}

// routeToSeeds returns the address from which a seed is reached, a loopback address
// only if there is no other, and the last failure.
func routeToSeeds(ctx context.Context, d Discovery) (ip net.IP, last error) {
	if d == nil {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, timing.Call)
	defer cancel()
	seeds, last := d.Seeds(ctx)
	for i := 0; i < len(seeds) && !ip.IsGlobalUnicast(); i++ {
		// Connecting a UDP socket looks the route up and sends nothing.
		c, err := new(net.Dialer).DialContext(ctx, "udp", seeds[i])
		if err != nil {
			last = err
			continue
		}
		ip = c.LocalAddr().(*net.UDPAddr).IP
		c.Close()
	}
	return ip, last
}

// networkDown reports whether a failure to find a route is this machine's own.
func networkDown(err error, addrs []localAddress) bool {
	return errors.Is(err, syscall.ENETUNREACH) ||
		err != nil && !slices.ContainsFunc(addrs, func(a localAddress) bool { return a.ip.IsGlobalUnicast() && !a.onBridge() })
}

// localAddress is an address of this machine.
type localAddress struct {
	device string
	ip     netip.Addr
}

func localAddresses() (out []localAddress) {
	devices, _ := net.Interfaces() // what cannot be listed cannot be chosen
	for _, d := range devices {
		addrs, _ := d.Addrs()
		for _, a := range addrs {
			if p, err := netip.ParsePrefix(a.String()); err == nil {
				out = append(out, localAddress{d.Name, p.Addr().Unmap()})
			}
		}
	}
	return out
}

// bridges begin the names of devices that lead to containers and virtual machines.
// Many hosts have the same address on them.
var bridges = []string{"docker", "br-", "virbr", "cni", "podman", "lxcbr", "lxdbr", "flannel", "kube-"}

func (a localAddress) onBridge() bool {
	return slices.ContainsFunc(bridges, func(p string) bool { return strings.HasPrefix(a.device, p) })
}

// bestAddress prefers the device of the default route, then one that is no bridge,
// then IPv4. routes is the text of /proc/net/route.
func bestAddress(addrs []localAddress, routes string) (best netip.Addr) {
	most := -1
	for _, a := range addrs {
		score := 0
		if strings.Contains(routes, "\n"+a.device+"\t00000000\t") {
			score += 4
		}
		if !a.onBridge() {
			score += 2
		}
		if a.ip.Is4() {
			score++
		}
		if a.ip.IsGlobalUnicast() && score > most {
			best, most = a.ip, score
		}
	}
	return best
}

// OwnName is the host name that a node advertises. Gossip carries an IP, which a
// member cannot change later, so the name has to lead to the node before it joins.
type OwnName struct {
	Host string
	Bind string // the gossip address, ip:port
	// Lookup resolves a name, like net.Resolver.LookupNetIP.
	Lookup func(ctx context.Context, network, host string) ([]netip.Addr, error)
	// LeadsHere reports whether this very process answers at an address that is not
	// the machine's, as it does behind a port mapping.
	LeadsHere func(context.Context, netip.Addr) bool
	Wait      time.Duration
	Logger    *slog.Logger
}

// Resolve returns the IP to gossip once the name leads here. After Wait it takes
// the word of DNS.
func (n OwnName) Resolve(ctx context.Context) (string, error) {
	if _, err := netip.ParseAddr(n.Host); err == nil || n.Host == "" {
		return n.Host, nil
	}
	for end, first := time.Now().Add(n.Wait), true; ; first = false {
		ip, own, err := n.look(ctx)
		over := !time.Now().Before(end)
		switch {
		case own:
			return ip.String(), nil
		case over && err != nil:
			return "", fmt.Errorf("advertised host %q cannot be resolved: %w", n.Host, err)
		case over:
			n.Logger.Warn("the advertised name does not seem to lead to this node; using it all the same: restart the node if its address changes", "name", n.Host, "address", ip)
			return ip.String(), nil
		case first:
			if err == nil {
				err = fmt.Errorf("it has the address %s", ip)
			}
			n.Logger.Warn("not ready: waiting until the advertised name leads to this node", "name", n.Host, "why", err, "limit", n.Wait.String())
		}
		if !sleep(ctx, timing.Beat/2) {
			return "", ctx.Err()
		}
	}
}

// look resolves the name once, IPv4 first.
func (n OwnName) look(ctx context.Context) (ip netip.Addr, own bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, timing.Call)
	defer cancel()
	ips, err := n.Lookup(ctx, "ip", n.Host)
	if err != nil {
		return ip, false, err
	}
	for i := range ips {
		ips[i] = ips[i].Unmap()
	}
	slices.SortStableFunc(ips, func(a, b netip.Addr) int { return a.BitLen() - b.BitLen() })
	local := localAddresses()
	if bind, err := netip.ParseAddrPort(n.Bind); err == nil && !bind.Addr().IsUnspecified() {
		local = []localAddress{{ip: bind.Addr().Unmap()}}
	}
	for _, ip := range ips {
		if slices.ContainsFunc(local, func(a localAddress) bool { return a.ip == ip }) {
			return ip, true, nil
		}
	}
	// A public address for a machine that has none is NAT, which often cannot be
	// passed from the inside.
	nat := public(ips[0]) && !slices.ContainsFunc(local, func(a localAddress) bool { return public(a.ip) })
	return ips[0], nat || n.LeadsHere(ctx, ips[0]), nil
}

func public(ip netip.Addr) bool { return ip.Is4() && ip.IsGlobalUnicast() && !ip.IsPrivate() }
