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
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// To a request, a node whose certificate the proxy rejects is just unreachable. The other nodes see nothing
// wrong with it, so only the proxy can name the cause.

// maxRejected is how many servers one report names. Further ones get their turn when those are mended.
const maxRejected = 8

// rejectedCertificates collects the handshakes that have failed since the last report.
type rejectedCertificates struct {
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
func (c *rejectedCertificates) watch(side Side, dial respclient.Dialer) respclient.Dialer {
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

func (c *rejectedCertificates) note(side Side, addr string, reason error) {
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

func (c *rejectedCertificates) take() map[string]rejection {
	c.mu.Lock()
	defer c.mu.Unlock()

	all := c.byAddr
	c.byAddr = nil

	return all
}

// reportCertificates tells the log and a node, at once and then at intervals. It ends with the proxy.
func (p *Proxy) reportCertificates() {
	var reported time.Time

	await.Every(p.ctx, tidyEvery, func() {
		if time.Since(reported) < failuresEvery {
			return
		}

		for addr, r := range p.rejected.take() {
			reported = time.Now()
			p.reportCertificate(addr, r)
		}
	})
}

func (p *Proxy) reportCertificate(addr string, r rejection) {
	key := [...]string{New: "upstream", Old: "old"}[r.side]
	advice := "renew the certificate, or check " + key + "-tls-ca"
	if errors.As(r.reason, new(x509.HostnameError)) {
		advice = "add the address to the certificate, or set " + key + "-tls-name to a name that all certificates have"
	}

	p.log.Warn("the TLS certificate of a server was rejected, so its requests fail", "server", addr, "error", r.reason, "advice", advice)

	// A report that no node takes is not repeated: while the fault lasts, further handshakes fail.
	if r.side == New {
		p.tellANode("FAILED", strconv.FormatUint(r.handshakes, 10), p.Addr(), "CERTIFICATE", addr, r.reason.Error())
	}
}
