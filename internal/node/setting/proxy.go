package setting

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Proxy holds the settings of `ringcache proxy` and of a node's proxy-addr.
type Proxy struct {
	Alone             bool // the process has no node
	Addr, Memcached   string
	NearBytes         int
	Upstream, Old     Upstream
	Step              int
	Auth, OnFailure   string
	Timeout           time.Duration
	InFlight, Links   int
	SplitTransactions string
	OnMessageGap      string
	PubSubCounts      string
	ClosePortFirst    bool
	IdleTimeout       time.Duration // of proxy-addr
	FailFast          string
	ReplicaReads      bool
	CurrentReplicas   bool
}

// Upstream says how a proxy reaches the servers behind it.
type Upstream struct {
	Addrs                           []string
	Username, Password              string
	TLS                             bool
	TLSCA, TLSCert, TLSKey, TLSName string
}

const proxyGroup = "Proxy"

func proxyKeys(p *Proxy) []Key {
	return slices.Concat([]Key{
		{Name: "proxy-addr", Example: "10.0.0.1:6379", Kind: address(&p.Addr),
			Usage: "second address of a node, on which it is a proxy for the whole cluster; see docs/operate/proxy.md"},
		{Name: "proxy-idle-timeout", Default: "0", Example: "5m", Kind: duration(&p.IdleTimeout, 0, maxIdleTimeout),
			Usage: "idle-timeout for the clients of proxy-addr"},
		{Name: "memcached-addr", Example: "10.0.0.1:11211", Kind: address(&p.Memcached),
			Usage: "address on which the proxy speaks memcached's text and meta protocol; see docs/operate/memcached.md"},
	}, upstreamKeys("upstream", "addresses of some nodes of the cluster behind the proxy, or of a single server; with proxy-addr it defaults to the node itself", &p.Upstream), []Key{
		{Name: "upstream-auth", Default: "proxy", Example: "client", Kind: oneOf(&p.Auth, "proxy", "client"),
			Usage: "whose user runs the commands upstream; with client, the upstream checks each client's password, for up to 64 users at a time"},
		{Name: "timeout", Default: auto, Example: "250ms", Kind: duration(&p.Timeout, 10*time.Millisecond, 10*time.Minute).orAuto(func() { p.Timeout = 0 }),
			Usage: "time limit for a command in the proxy, including redirects and waiting for a failover; auto is 15s, but 1s with fail-fast on, and otherwise 10s with old"},
		{Name: "on-failure", Default: "error", Example: "miss", Kind: oneOf(&p.OnFailure, "error", "miss"),
			Usage: "what MGET through the proxy answers when a node fails: an error, or null for that node's keys"},
		{Name: "fail-fast", Default: "off", Example: "on", Kind: toggleOr(auto, &p.FailFast),
			Usage: "fail commands at once while their node hangs, instead of waiting for the failover: with on once a command and then a PING have timed out; with auto only after a silence of 3s or of timeout, whichever is longer"},
		{Name: "replica-reads", Default: "off", Example: "on", Kind: toggle(&p.ReplicaReads),
			Usage: "let the proxy read from a replica once the owner has been silent for 300ms; the answer can be up to 15s behind writes that go past this proxy"},
		{Name: "current-replicas", Default: "on", Example: "off", Kind: toggle(&p.CurrentReplicas),
			Usage: "with replica-reads, let a read wait for a slow owner if its replica was already behind, as after a cut; it fails if the owner stays silent"},
		{Name: "split-transactions", Default: "on", Example: "all", Kind: toggleOr("all", &p.SplitTransactions),
			Usage: "run a transaction across slots without WATCH as one for each slot: with on if it holds only reads, or only unconditional writes, deletes and expiries, with all always; off answers CROSSSLOT, also to RENAME"},
		{Name: "on-message-gap", Default: "close", Example: "log", Kind: oneOf(&p.OnMessageGap, "log", "close"),
			Usage: "what the proxy does when subscribers may have missed messages, as in a node's crash: close them, so that they know, or only log it"},
		{Name: "pubsub-counts", Default: "all", Example: "own", Kind: oneOf(&p.PubSubCounts, "own", "all"),
			Usage: "whose subscribers PUBSUB and PUBLISH count: those of all proxies of the cluster, or only this one's, which spares the nodes a message for each subscriber; give all proxies the same"},
		{Name: "close-port-first", Default: "off", Example: "on", Kind: toggle(&p.ClosePortFirst),
			Usage: "let a stopping proxy refuse new connections as soon as /readyz has had its notice, instead of accepting until the end; for clients that then try another address"},
		{Name: "in-flight", Default: "1024", Example: "256", Kind: count(&p.InFlight, 1, 65536),
			Usage: "maximum number of unanswered commands of one client of the proxy; then it is not read until replies arrive"},
		{Name: "links", Default: "1024", Example: "4096", Kind: count(&p.Links, 1, 65536),
			Usage: "maximum number of upstream connections that the proxy lends to single clients, for WATCH and blocking commands; as many clients can have connections for CLIENT TRACKING"},
		{Name: "near-cache", Default: "0", Example: "64mb", Kind: size(&p.NearBytes, 0, 1<<30),
			Usage: "memory in which the proxy keeps the values of hot keys; they can be up to 1s behind writes that go past this proxy"},
	}, upstreamKeys("old", "address of the cache that the proxy moves away from: a Redis server, nodes of a Redis Cluster, Twemproxy or Codis; see docs/operate/moving-in.md", &p.Old), []Key{
		{Name: "step", Default: "0", Example: "3", Kind: count(&p.Step, 0, 5),
			Usage: "step of the move at which the proxy starts, from 0 (only old is used) to 5 (only upstream); ringcache import step changes it at run time, and a restarted proxy resumes that step"},
	})
}

// upstreamKeys are a key with addresses, and the keys that begin with its name.
func upstreamKeys(name, usage string, u *Upstream) []Key {
	return []Key{
		{Name: name, Example: "10.0.0.1:7001,10.0.0.2:7001", Kind: seeds(&u.Addrs), Usage: usage},
		{Name: name + "-username", Example: "proxy", Kind: text(&u.Username, maxText),
			Usage: "the proxy's user on the " + name + " servers"},
		{Name: name + "-password", Secret: true, Example: "a long random string", Kind: password(&u.Password),
			Usage: "the proxy's password on the " + name + " servers"},
		{Name: name + "-tls", Default: "off", Example: "on", Kind: toggle(&u.TLS),
			Usage: "connect to the " + name + " servers with TLS; the other " + name + "-tls keys imply it"},
		{Name: name + "-tls-ca", Example: "ca.pem", Kind: text(&u.TLSCA, maxText),
			Usage: "PEM file with the CA certificates that verify the " + name + " servers; defaults to the system's"},
		{Name: name + "-tls-cert", Example: "proxy.pem", Kind: text(&u.TLSCert, maxText),
			Usage: "PEM file with the client certificate for the " + name + " servers"},
		{Name: name + "-tls-key", Example: "proxy-key.pem", Kind: text(&u.TLSKey, maxText),
			Usage: "PEM file with the private key for " + name + "-tls-cert"},
		{Name: name + "-tls-name", Example: "cache.internal", Kind: text(&u.TLSName, maxText),
			Usage: "name to expect in the certificates of the " + name + " servers; defaults to the host of each address"},
	}
}

// conflicts are those between the keys of upstreamKeys.
func (u *Upstream) conflicts(name string) (found []Conflict) {
	needs := func(fails bool, key, other string) {
		if fails {
			found = append(found, Conflict{[]string{name + key, name + other}, fmt.Errorf("needs %s as well", name+other)})
		}
	}
	needs(u.Username != "" && u.Password == "", "-username", "-password")
	needs(u.TLSCert != "" && u.TLSKey == "", "-tls-cert", "-tls-key")
	needs(u.TLSKey != "" && u.TLSCert == "", "-tls-key", "-tls-cert")
	return found
}

// moveConflicts are those between the proxy's own keys.
func (p *Proxy) moveConflicts() []Conflict {
	found := p.Old.conflicts("old")
	if p.Step > 0 && p.Step < 5 && len(p.Old.Addrs) == 0 {
		found = append(found, Conflict{[]string{"step", "old"}, errors.New("needs old as well, the address of the cache to move from")})
	}
	if p.Auth == "client" && len(p.Old.Addrs) > 0 {
		found = append(found, Conflict{[]string{"upstream-auth", "old"},
			errors.New("client cannot be combined with old, where every client would have the proxy's rights; give the proxy users or an aclfile during the move")})
	}
	add := func(fails bool, key, other, text string) {
		if fails {
			found = append(found, Conflict{[]string{key, other}, errors.New(text)})
		}
	}
	add(p.NearBytes > 0 && len(p.Old.Addrs) > 0, "near-cache", "old", "cannot be combined with old; switch it on after the move")
	add(p.NearBytes > 0 && p.Auth == "client", "near-cache", "upstream-auth", "would answer without the upstream's rules for each user; give the proxy users or an aclfile instead")
	add(p.Memcached != "" && len(p.Old.Addrs) > 0, "memcached-addr", "old", "cannot be combined with old; give memcached's clients a proxy of their own")
	add(p.Memcached != "" && p.Addr == "" && !p.Alone, "memcached-addr", "proxy-addr", "needs proxy-addr as well, because only a proxy speaks that protocol")
	if slices.ContainsFunc(p.Old.Addrs, func(addr string) bool { return slices.Contains(p.Upstream.Addrs, addr) }) {
		found = append(found, Conflict{[]string{"old", "upstream"}, errors.New("shares an address with upstream, so every write would delete itself")})
	}
	return found
}

// sharedWithProxy are the keys of a node that `ringcache proxy` has too.
const sharedWithProxy = "profile addr cluster-secret drain-timeout max-value password users aclfile max-clients max-clients-per-address " +
	"protected-mode idle-timeout output-limit buffer-limit redis-version io loops tls-cert tls-key tls-ca tls-auth-clients admin admin-pprof log-level log-format"

// ForProxy returns the key as `ringcache proxy` understands it, and whether it uses it.
func (k Key) ForProxy() (Key, bool) {
	k.UnlessSame = "" // proxies are no members

	switch k.Name {
	case "proxy-addr", "proxy-idle-timeout":
		return k, false
	case "addr":
		k.Default, k.Usage = "127.0.0.1:6379", "address to listen on; a second proxy of the same user can listen there too"
	case "cluster-secret":
		k.Usage = "the nodes' secret; a proxy needs it only to reach nodes of other machines that have no password"
	case "protected-mode":
		k.Usage = "refuse clients of other machines while the default user has no password"
	case "drain-timeout":
		k.Usage = "how long busy clients are served after SIGTERM; a fifth of it without a command ends that early; auto is 5s"
	case "idle-timeout":
		k.Usage = "close a client that has sent nothing for this long, unless it is subscribed, monitors or waits for a reply; 0 never does"
	case "max-memory":
		k.Default = "1gb" // unused, but a share would need the machine's memory
	case "max-value":
		k.Default, k.Usage = "32mb", "maximum size of an argument; the nodes apply their own limit"
		k.follows = nil
	case "output-limit":
		k.Usage = "maximum size of a reply, and of the unsent messages to a subscriber"
	case "buffer-limit":
		k.Default, k.Usage = "256mb", "maximum memory for commands and replies across all connections"
	}
	return k, k.Group == proxyGroup || slices.Contains(strings.Fields(sharedWithProxy), k.Name)
}
