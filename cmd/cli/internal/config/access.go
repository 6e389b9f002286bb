package config

import (
	"cmp"
	"net"
	"net/netip"
	"os"
	"strings"

	"github.com/ringcache/ringcache/internal/node/setting"
)

// ClientPrefix begins the variables of the commands that connect to a cluster. It lies outside
// setting.EnvPrefix, so no node or proxy of any release reads or refuses them.
const ClientPrefix = "RINGCLI_"

// clientNames are those variables without the prefix. Each falls back on its name with setting.EnvPrefix.
var clientNames = []string{"ADDR", "CONFIG", "USER", "PASSWORD", "OLD_PASSWORD", "TLS", "TLS_CA", "TLS_CERT", "TLS_KEY", "TLS_NAME"}

// ClientValue returns what the environment tells the commands that connect, by a name without prefix.
func ClientValue(name string) string {
	return cmp.Or(os.Getenv(ClientPrefix+name), os.Getenv(setting.EnvPrefix+name))
}

// Variables that commands fall back on, and that are no keys of a node.
const (
	UserVariable    = setting.EnvPrefix + "USER"
	TLSVariable     = setting.EnvPrefix + "TLS"
	TLSNameVariable = setting.EnvPrefix + "TLS_NAME"
)

// Access says how a command reaches a cluster. An empty field was not given.
type Access struct {
	Addrs          []string
	User, Password string
	// NodePassword says that Password is from a node's file, and so that of the default user.
	NodePassword                    bool
	TLS                             bool
	TLSCA, TLSCert, TLSKey, TLSName string
	// ClusterSecret gets a command past the protected mode of nodes on other machines.
	ClusterSecret string
}

// LoadAccess reads from a node's file and from the environment how to reach that node. It checks
// nothing else: the file may be from another machine, and the secret may be out of reach.
// With faults it still returns what could be read.
func LoadAccess(file string, environ []string) (Access, error) {
	from, faults := gather(Input{File: file})
	if len(faults) == len(from.redis.Faults) && !from.redis.Incomplete {
		faults = nil // a flag of the server may have overridden what is refused
	}
	return from.access(file, environ, faults)
}

// SocketScheme begins an address that is the path of a Unix socket.
const SocketScheme = "unix://"

// OwnAccess returns how to reach the server that was started with in, without a login.
func OwnAccess(in Input) Access {
	from, _ := gather(in) // the server has started, so its file was good enough
	addr := *lookup("addr")
	if in.Proxy {
		addr, _ = addr.ForProxy()
	}
	from.defaults = append([]given{{key: &addr, text: addr.Default}}, from.defaults...)
	from.flags = append(from.flags, given{key: lookup("advertise")}) // it may be valid only outside a container

	a, _ := from.access(in.File, nil, nil)
	a.Password = ""
	return a
}

func (s *sources) access(file string, environ []string, faults Faults) (Access, error) {
	values := map[string]string{}
	for _, g := range s.all() {
		values[g.key.Env()] = g.text
	}
	for _, b := range s.redis.Listening.Binds {
		b.Addr = strings.Replace(b.Addr, "[::]", "[::1]", 1)                       // unlike addr, it leaves IPv4 out
		if !setting.Exposed(b.Addr) && !b.Optional && s.redis.TLSPort.Name == "" { // protected mode admits this one
			values[lookup("addr").Env()] = b.Addr
			break
		}
	}
	inEnviron := map[string]bool{}
	for _, pair := range environ {
		if name, value, _ := strings.Cut(pair, "="); value != "" {
			values[name], inEnviron[name] = value, true
		}
	}
	faults = append(faults, passwordsFromFiles(values, inEnviron)...)
	own := map[string]string{}
	for _, name := range clientNames {
		if value := values[ClientPrefix+name]; value != "" {
			own[name] = value
			values[setting.EnvPrefix+name], inEnviron[setting.EnvPrefix+name] = value, true
		}
	}
	get := func(key string) string { return strings.TrimSpace(values[lookup(key).Env()]) }
	password := lookup("password").Env()
	a := Access{
		User: values[UserVariable], Password: setting.Password(values[password]), NodePassword: !inEnviron[password],
		TLSCA: get("tls-ca"), TLSName: values[TLSNameVariable],
	}
	a.ClusterSecret = clusterSecretAmong(values)
	a.TLS = a.TLSCA != "" || a.TLSName != "" || get("tls-cert") != ""
	if text := values[TLSVariable]; text != "" {
		on, err := setting.ParseSwitch(text)
		if err != nil {
			where := TLSVariable
			if own["TLS"] != "" {
				where = ClientPrefix + "TLS"
			}
			faults = append(faults, Fault{Where: where, What: err.Error()})
		}
		a.TLS = on || own["TLS"] == "" && own["TLS_CA"]+own["TLS_CERT"]+own["TLS_NAME"] != ""
	}
	// A node's key is often readable by the node alone, so it is used only if it is needed.
	asked := a.TLSCA != "" || inEnviron[lookup("tls-cert").Env()]
	if asked && strings.EqualFold(cmp.Or(get("tls-auth-clients"), "yes"), "yes") {
		a.TLSCert, a.TLSKey = get("tls-cert"), get("tls-key")
		if get("tls-client-cert") != "" {
			a.TLSCert, a.TLSKey = get("tls-client-cert"), get("tls-client-key")
		}
	}
	if own["TLS_CERT"] != "" { // meant for this command, whatever a node's settings say
		a.TLSCert, a.TLSKey = get("tls-cert"), get("tls-key")
	}
	for addr := range strings.SplitSeq(get("addr"), ",") {
		addr = strings.TrimSpace(addr)
		if addr != "" {
			a.Addrs = append(a.Addrs, reachable(addr, get("advertise"), a.TLS))
		}
	}
	if s.redis.Listening.NoTCP && !inEnviron[lookup("addr").Env()] {
		a.Addrs = []string{SocketScheme + get("unixsocket")}
	}
	if len(faults) > 0 {
		return a, faults.sorted(file)
	}
	return a, nil
}

// reachable turns the address on which a node listens into one to connect to. With TLS that is the
// advertised one, for which the certificate is valid.
func reachable(addr, advertise string, tls bool) string {
	host, port, err := net.SplitHostPort(addr)
	if err != nil || strings.Contains(addr, "://") {
		return addr // the caller says what is wrong
	}
	if tls && advertise != "" {
		if _, _, err := net.SplitHostPort(advertise); err == nil {
			return advertise
		}
		return net.JoinHostPort(strings.Trim(advertise, "[]"), port)
	}
	if ip, _ := netip.ParseAddr(host); host == "" || ip.IsUnspecified() {
		host = "127.0.0.1"
	}
	return net.JoinHostPort(host, port)
}

// forCommands reports whether a node may ignore a variable, because one shell serves the node and the
// commands that connect to it. A user with rules was meant as RINGCACHE_USERS.
func forCommands(name, value string) bool {
	return name == TLSVariable || name == TLSNameVariable || name == UserVariable && !strings.Contains(value, " ")
}

// mistakenTLS finds the operator who expects RINGCACHE_TLS to make a node speak TLS.
func mistakenTLS(environ []string, all []given) Faults {
	for _, pair := range environ {
		text, isTLS := strings.CutPrefix(pair, TLSVariable+"=")
		if on, _ := setting.ParseSwitch(text); isTLS && on && !gives(all, "tls-cert") {
			return Faults{{Where: TLSVariable, What: "is for commands that connect, and does not make a server speak TLS", Do: "give tls-cert and tls-key, or export " + ClientPrefix + "TLS instead"}}
		}
	}
	return nil
}
