package discovery

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"
	"time"
)

// renewingTransport follows the TLS files, since a node outlives its certificates. Requests are seconds apart, so each reads them.
type renewingTransport struct {
	o     Options
	inUse atomic.Pointer[configured]
}

// configured is a transport and what it was made of. It has a copy of that, which it changes.
type configured struct {
	*http.Transport
	conf *tls.Config
}

// RoundTrip implements http.RoundTripper.
func (r *renewingTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	t, unusable := r.current()

	resp, err := t.RoundTrip(req)
	if err != nil && unusable != nil {
		err = fmt.Errorf("%w (the former TLS files are still in use: %v)", err, unusable)
	}
	return resp, err
}

// current returns the transport for the files as they are. With an error it returns the former one: they may be half replaced.
func (r *renewingTransport) current() (*configured, error) {
	former := r.inUse.Load()
	conf, err := tlsConfig(r.o)
	if err != nil || (former != nil && sameCertificates(former.conf, conf)) {
		return former, err
	}

	next := &configured{conf: conf}
	next.Transport = &http.Transport{TLSClientConfig: conf.Clone(), Proxy: http.ProxyFromEnvironment, MaxIdleConnsPerHost: 1,
		IdleConnTimeout: time.Minute, TLSHandshakeTimeout: Timeout, ForceAttemptHTTP2: true}
	if r.inUse.CompareAndSwap(former, next) && former != nil {
		former.CloseIdleConnections()
	}

	return r.inUse.Load(), nil
}

// CloseIdleConnections is for http.Client.
func (r *renewingTransport) CloseIdleConnections() { r.inUse.Load().CloseIdleConnections() }

func sameCertificates(a, b *tls.Config) bool {
	sameChain := func(a, b tls.Certificate) bool { return slices.EqualFunc(a.Certificate, b.Certificate, bytes.Equal) }

	return a.RootCAs.Equal(b.RootCAs) && slices.EqualFunc(a.Certificates, b.Certificates, sameChain)
}
