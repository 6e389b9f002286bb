package redisconf

import (
	"cmp"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/ringcache/ringcache/internal/node/setting"
)

// maxBinds is Redis's limit on the addresses of "bind".
const maxBinds = 16

// Listening is what "bind" and "port" say beyond the key addr. The zero value adds nothing.
type Listening struct {
	Binds []Bind // the first is addr
	NoTCP bool
}

// String lists the addresses, for people.
func (l Listening) String() string {
	if l.NoTCP {
		return "no TCP"
	}

	var addrs []string
	for _, b := range l.Binds {
		addrs = append(addrs, b.Addr)
	}
	return strings.Join(addrs, " ")
}

// Bind is one TCP socket.
type Bind struct {
	Network  string // "tcp4" or "tcp6": with "tcp", Go would open 0.0.0.0 to IPv6 as well
	Addr     string
	Optional bool // the machine need not have the address
}

// listen sets addr, and returns its port.
func (t *translation) listen() string {
	host, port, _ := net.SplitHostPort(t.Addr)
	port = t.port("port", port)
	if secure := t.port("tls-port", "0"); secure != "0" {
		t.TLSPort = t.last["tls-port"]
		t.checkTLS(port)
		port = secure
	} else if d := t.last["tls-cert-file"]; d.value() != "" {
		t.warn(d, "TLS is off, as in Redis, since there is no tls-port")
	}

	bind := t.last["bind"]
	from := strongest(t.last["port"], t.TLSPort, bind)
	addr := net.JoinHostPort(host, port)
	switch {
	case !from.given() && !t.Defaults:
		return port
	case (port == "0" && t.last["port"].given()) || (bind.given() && strings.TrimSpace(bind.value()) == ""):
		t.Listening.NoTCP = true
		addr = "127.0.0.1:0"
	case bind.given():
		t.Listening.Binds = t.binds(bind, port)
		addr = t.Listening.Binds[0].Addr
	}

	t.set("addr", addr, from)
	return port
}

func (t *translation) port(name, otherwise string) string {
	d := t.last[name]
	if !d.given() {
		return otherwise
	}

	n, err := strconv.ParseUint(d.value(), 10, 16)
	if err != nil {
		t.refuse(d, "%q is not a port; write a number from 0 to 65535", d.value())
		return otherwise
	}
	return strconv.FormatUint(n, 10)
}

func (t *translation) checkTLS(plainPort string) {
	if plainPort != "0" {
		t.refuse(t.TLSPort, noMixedTLS)
	}

	d := t.last["tls-protocols"]
	versions := strings.ToLower(d.value())
	if versions != "" && !(among(versions, "tlsv1.2") && among(versions, "tlsv1.3")) {
		t.refuse(d, "TLS 1.2 and 1.3 are always accepted; allow both, or end TLS in a proxy in front")
	}
}

var (
	wildcards = map[string]string{"*": "0.0.0.0", "::*": "::"}
	hostName  = regexp.MustCompile(`^\w[\w.-]*$`)
)

// binds returns at least one socket. Those that other machines reach come first, since addr is what
// the node advertises and what the checks of its protection look at.
func (t *translation) binds(d Directive, port string) []Bind {
	words := strings.Fields(d.value())
	if len(words) > maxBinds {
		t.refuse(d, "has %d addresses, limit %d; write * for all", len(words), maxBinds)
	}

	var exposed, local []Bind
	var everyIPv4, everyIPv6 bool
	for _, word := range words {
		host, optional := strings.CutPrefix(word, "-")
		host = cmp.Or(wildcards[host], host)
		ip, err := netip.ParseAddr(host)
		if err != nil && !hostName.MatchString(host) {
			t.refuse(d, "%q is no IP address or host name; separate addresses by spaces, without ports or a comment", setting.ShownAddress(word))
			host = "localhost"
		}
		everyIPv4 = everyIPv4 || ip == netip.IPv4Unspecified()
		everyIPv6 = everyIPv6 || ip == netip.IPv6Unspecified()

		b := Bind{"tcp4", net.JoinHostPort(host, port), optional}
		if ip.Is6() {
			b.Network = "tcp6"
		}
		if setting.Exposed(b.Addr) {
			exposed = append(exposed, b)
		} else {
			local = append(local, b)
		}
	}

	if everyIPv4 && everyIPv6 {
		return []Bind{{Network: "tcp", Addr: ":" + port}}
	}
	return slices.Concat(exposed, local)
}
