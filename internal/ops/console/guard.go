package console

import (
	"mime"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

const contentPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

// protect sets the headers of every answer.
func protect(h http.Header) {
	h.Set("Content-Security-Policy", contentPolicy)
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("X-Frame-Options", "DENY")
	h.Set("Referrer-Policy", "same-origin")
	h.Set("Cache-Control", "no-store")
}

// visitor is where a request comes from.
type visitor struct {
	from   netip.AddrPort
	local  bool // this machine, and through no proxy
	inside bool // the same, but it may have come by Options.Bound, where nobody looks without a login
	secure bool // the browser speaks TLS
}

// admit refuses requests that another site may have caused, or that others may have read.
func (c *Console) admit(r *http.Request) (visitor, error) {
	v, proxied := c.locate(r)
	host := (&url.URL{Host: r.Host}).Hostname()
	kind, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	switch {
	case !v.inside && !proxied && r.TLS == nil:
		return v, failf(http.StatusForbidden, "insecure", "The console does not answer other machines or unknown proxies over plain HTTP, because passwords could be read. "+
			"Set admin-tls and use https, name your TLS proxy in admin-proxies, or use an SSH tunnel to the admin address or kubectl port-forward. /metrics and /readyz are not affected.")
	case !c.knownHost(host):
		return v, failf(http.StatusMisdirectedRequest, "host", "The console does not answer to the name %.100q. Add it to admin-hosts, or use the IP address.", host)
	case r.Method == http.MethodGet || r.Method == http.MethodHead:
		if site := r.Header.Get("Sec-Fetch-Site"); isAPI(r) && (site == "cross-site" || site == "same-site") {
			return v, errCrossOrigin
		}
	case r.Method != http.MethodPost:
		return v, failf(http.StatusMethodNotAllowed, "method", "only GET and POST are allowed")
	case c.origins.Check(r) != nil:
		return v, errCrossOrigin
	case kind != "application/json":
		return v, failf(http.StatusUnsupportedMediaType, "json", "the Content-Type must be application/json")
	}
	return v, nil
}

func isAPI(r *http.Request) bool { return strings.HasPrefix(r.URL.Path, "/console/api/") }

// locate believes forwarding headers only from a named proxy.
func (c *Console) locate(r *http.Request) (v visitor, proxied bool) {
	v.from, _ = netip.ParseAddrPort(r.RemoteAddr) // an invalid one is neither local nor a proxy
	v.secure = r.TLS != nil
	peer := v.from.Addr().Unmap().WithZone("")
	if !slices.ContainsFunc(c.o.Proxies, func(p netip.Prefix) bool { return p.Contains(peer) }) {
		v.inside = (peer.IsLoopback() || (peer.IsValid() && peer == c.o.Bound)) && !slices.ContainsFunc([]string{"Forwarded", "Via", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Real-Ip"},
			func(name string) bool { return r.Header[name] != nil })
		v.local = v.inside && peer.IsLoopback()
		return v, false
	}
	// The proxy appends its client; what comes before that, the client may have invented.
	hops := strings.Join(r.Header.Values("X-Forwarded-For"), ",")
	if client, err := netip.ParseAddr(strings.TrimSpace(hops[strings.LastIndex(hops, ",")+1:])); err == nil {
		v.from = netip.AddrPortFrom(client, 0)
	}
	v.secure = v.secure || r.Header.Get("X-Forwarded-Proto") == "https" || strings.HasPrefix(r.Header.Get("Origin"), "https:")
	return v, true
}

// knownHost defeats DNS rebinding, which needs a name that somebody else controls.
func (c *Console) knownHost(host string) bool {
	_, err := netip.ParseAddr(host)
	is := func(name string) bool {
		return name != "" && strings.EqualFold(strings.TrimSuffix(host, "."), strings.TrimSuffix(name, "."))
	}
	return err == nil || is("localhost") || slices.ContainsFunc(c.o.Hosts, is)
}
