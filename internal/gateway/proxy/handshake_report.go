package proxy

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// To a request, a node whose certificate the proxy rejects, or that refuses the proxy's password, is just unreachable.
// The other nodes see nothing wrong with it, so only the proxy can name the cause.

// maxRejected is how many servers one report names. Further ones get their turn when those are mended.
const maxRejected = 8

// failedHandshakes collects the handshakes that have failed since the last report.
type failedHandshakes struct {
	mu     sync.Mutex
	byAddr map[string]rejection
}

// rejection is what has happened with one server.
type rejection struct {
	side       Side
	handshakes uint64
	reason     error // of the latest
}

// watch returns a dialer that notes the certificates which dial rejects. dial may be nil.
func (c *failedHandshakes) watch(side Side, dial respclient.Dialer) respclient.Dialer {
	if dial == nil {
		return nil
	}

	return func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := dial(ctx, addr)
		if reason := certificateFault(err); reason != nil {
			c.note(side, addr, reason)
		}

		return conn, err
	}
}

// certificateFault returns what an error of a dial says about the server's certificate, or nil.
func certificateFault(err error) error {
	if failed, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return failed.Err
	}

	// The proxy in a node verifies the chain by itself.
	if unknown, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return unknown
	}
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok {
		return invalid
	}

	return nil
}

func (c *failedHandshakes) note(side Side, addr string, reason error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	before, known := c.byAddr[addr]
	if !known && len(c.byAddr) >= maxRejected {
		return
	}

	if c.byAddr == nil {
		c.byAddr = map[string]rejection{}
	}
	c.byAddr[addr] = rejection{side: side, handshakes: before.handshakes + 1, reason: reason}
}

func (c *failedHandshakes) take() map[string]rejection {
	c.mu.Lock()
	defer c.mu.Unlock()

	all := c.byAddr
	c.byAddr = nil

	return all
}

// reportHandshakes tells the log and a node, at once and then at intervals. It ends with the proxy.
func (p *Proxy) reportHandshakes() {
	var reported time.Time

	await.Every(p.ctx, tidyEvery, func() {
		if time.Since(reported) < failuresEvery {
			return
		}

		for addr, r := range p.rejected.take() {
			reported = time.Now()
			if errors.Is(r.reason, errs.ErrAuth) {
				p.reportPassword(addr, r)
			} else {
				p.reportCertificate(addr, r)
			}
		}
	})
}

func (p *Proxy) reportPassword(addr string, r rejection) {
	key := [...]string{New: "upstream", Old: "old"}[r.side]
	p.log.Warn("a server refuses the password of the proxy, so its requests fail", "server", addr, "error", r.reason,
		"advice", "give it the password of the other servers, or check "+key+"-password")

	p.tellOfHandshakes("PASSWORD", addr, r)
}

func (p *Proxy) reportCertificate(addr string, r rejection) {
	key := [...]string{New: "upstream", Old: "old"}[r.side]
	advice := "renew the certificate, or check " + key + "-tls-ca"
	if errors.As(r.reason, new(x509.HostnameError)) {
		advice = "add the address to the certificate, or set " + key + "-tls-name to a name that all certificates have"
	}

	p.log.Warn("the TLS certificate of a server was rejected, so its requests fail", "server", addr, "error", r.reason, "advice", advice)

	p.tellOfHandshakes("CERTIFICATE", addr, r)
}

// tellOfHandshakes does not repeat a report that no node takes: while the fault lasts, further handshakes fail.
func (p *Proxy) tellOfHandshakes(what, addr string, r rejection) {
	if r.side == New {
		p.tellANode("FAILED", strconv.FormatUint(r.handshakes, 10), p.Addr(), what, addr, r.reason.Error())
	}
}
