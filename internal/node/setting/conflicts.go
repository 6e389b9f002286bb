package setting

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
)

// By default a node gossips on its data port + GossipOffset, which limits the data port.
const (
	GossipOffset = 10000
	MaxDataPort  = maxPort - GossipOffset

	maxPort = 65535
)

// Conflict is a combination of values that cannot work.
type Conflict struct {
	Keys []string // the keys involved; Err is about the first
	Err  error
}

// Conflicts returns the conflicts between the values. p is nil for a Go program.
func Conflicts(v *Values, p *Process) (found []Conflict) {
	found = linkConflicts(v)
	type keys = []string
	add := func(k keys, format string, a ...any) { found = append(found, Conflict{k, fmt.Errorf(format, a...)}) }
	if v.TLSCert == "" && (v.TLSKey != "" || v.TLSCA != "") {
		add(keys{"tls-cert", "tls-key", "tls-ca"}, "is missing, but other TLS keys are set; give tls-cert and tls-key, or remove the others")
	}
	if v.TLSCert != "" && v.TLSKey == "" {
		add(keys{"tls-cert", "tls-key"}, "has no key; give tls-key as well")
	}
	if (v.TLSClientCert == "") != (v.TLSClientKey == "") || v.TLSClientCert != "" && v.TLSCert == "" {
		add(keys{"tls-client-cert", "tls-client-key", "tls-cert"}, "goes together with tls-client-key and tls-cert; give all three")
	}
	if v.ACLFile != "" && len(v.Users) > 0 {
		add(keys{"aclfile", "users"}, "cannot be combined with users; choose one of the two")
	}
	if v.Single && (len(v.Seeds) > 0 || v.Discovery != nil || v.Replicas > 0 || p != nil && p.Discovery != "" && p.Discovery != "static") {
		add(keys{"single", "seeds", "discovery", "replicas"}, "a single node is in no cluster; remove seeds, discovery and replicas, or turn single off")
	}
	if v.Single && v.Unsharded() {
		add(keys{"single", "placement"}, "a single node takes no replicas; to have some, turn single off, since placement unsharded also lets any keys go together")
	}
	gossips := v.gossips()
	_, port, _ := net.SplitHostPort(v.Addr)
	if n, _ := strconv.Atoi(port); gossips && v.GossipAddr == "" && n > MaxDataPort {
		add(keys{"addr", "gossip-addr"}, "port %d has no port for gossip: %d is above %d; choose a port up to %d, or give gossip-addr",
			n, n+GossipOffset, maxPort, MaxDataPort)
	}
	if _, err := netip.ParseAddrPort(GossipBind(v.GossipAddr)); gossips && v.GossipAddr != "" && err != nil {
		add(keys{"gossip-addr"}, "%q is not ip:port; give an IP address of this machine, not a name", v.GossipAddr)
	}
	if _, port, err := net.SplitHostPort(v.Advertise); err == nil && v.Addr != "" {
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
			add(keys{"advertise"}, "%q has no valid port; choose a port from 1 to %d, or leave it out", v.Advertise, maxPort)
		}
	}
	for _, addr := range []string{v.Addr, v.GossipAddr} {
		if gossips && v.ClusterSecret == "" && Exposed(addr) {
			how := "best by RINGCACHE_CLUSTER_SECRET or in the file; to stand in for one Redis, give --single instead"
			if p == nil {
				how = "or set Standalone for a single node"
			}
			add(keys{"cluster-secret", "addr", "gossip-addr"},
				"is missing, but %s can be reached from other machines: anybody could join; set the same secret on every node, %s", addr, how)
			break
		}
	}
	if p == nil {
		if !gossips && !v.Single && (len(v.Seeds) > 0 || v.Discovery != nil) {
			add(keys{"seeds"}, "a node with Seeds or a Discovery needs an Addr and cannot be standalone")
		}
		return found
	}
	if v.ProbeTimeout > v.ProbeInterval {
		add(keys{"probe-timeout", "probe-interval"}, "%s is above probe-interval %s; lower it, or raise probe-interval", v.ProbeTimeout, v.ProbeInterval)
	}
	found = append(found, p.Proxy.Upstream.conflicts("upstream")...)
	found = append(found, p.Proxy.moveConflicts()...)
	if int64(v.MaxValue) > v.MaxMemory/4 && !p.Proxy.Alone {
		add(keys{"max-value", "max-memory"}, "%s is above a quarter of max-memory %s; lower it, or raise max-memory",
			FormatSize(int64(v.MaxValue)), FormatSize(v.MaxMemory))
	}
	if p.AdminTLS && (p.Admin == "" || v.TLSCert == "") {
		add(keys{"admin-tls", "admin", "tls-cert"}, "is on, which needs admin, tls-cert and tls-key")
	}
	if p.AdminPprof && p.Admin == "" {
		add(keys{"admin-pprof", "admin"}, "is on, but there is no admin listener; give admin an address, for example 127.0.0.1:8500")
	}
	return found
}

// gossips tells whether the node can have peers.
func (v *Values) gossips() bool { return v.Addr != "" && !v.Standalone && !v.Single }

// Exposed reports whether other machines can reach a listener on addr (host:port).
func Exposed(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	ip, _ := netip.ParseAddr(host)
	return err == nil && host != "localhost" && !ip.IsLoopback()
}

// GossipBind turns ":port" and "localhost:port" into the ip:port that gossip needs.
func GossipBind(addr string) string {
	switch host, port, err := net.SplitHostPort(addr); {
	case err == nil && host == "":
		return "0.0.0.0:" + port
	case host == "localhost":
		return "127.0.0.1:" + port
	}
	return addr
}

func linkConflicts(v *Values) []Conflict {
	if v.LinkSecret == "" || v.LinkSecret != v.ClusterSecret && v.LinkSecret != v.Password && !slices.Contains(v.AcceptedSecrets, v.LinkSecret) {
		return nil
	}
	return []Conflict{{[]string{"link-secret"}, errors.New("is the same as cluster-secret, one of accepted-secrets or the password, so it would open more than the link; choose another")}}
}
