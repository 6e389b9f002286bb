package proxy

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"
)

func TestRejectedCertificateWasBlamedOnTheNetwork(t *testing.T) {
	withReplicas(t, 0, Options{}, func(f *freezer) {
		reports := func() (text string) {
			u := f.proxy.sides[New]
			for _, v := range u.ask(f.t.Context(), f.proxy.own, u.nodes(), []byte("RING"), []byte("EVENTS")) {
				text += allText(v)
			}
			return text
		}
		dial := func(err error) {
			f.dialFault.Store(&err)
			defer f.dialFault.Store(nil)

			if _, got := f.proxy.sides[New].o.Dialer(f.t.Context(), "a:7001"); got != err {
				t.Errorf("the dial returns %v, want %v", got, err)
			}
		}

		dial(errors.New("connection refused"))
		<-time.After(2 * failuresEvery)
		if text := reports(); strings.Contains(text, "certificate") {
			t.Errorf("another fault is reported as one of the certificate: %s", text)
		}

		leaf := &x509.Certificate{IPAddresses: []net.IP{net.IPv4(10, 0, 0, 1)}}
		lacking := &tls.CertificateVerificationError{Err: x509.HostnameError{Certificate: leaf, Host: "10.0.0.4"}}
		dial(lacking)
		dial(lacking)
		<-time.After(3 * failuresEvery)

		const want = "rejected the TLS certificate of a:7001 in 2 handshakes: x509: certificate is valid for 10.0.0.1, not 10.0.0.4"
		if text := reports(); strings.Count(text, "proxy.certificate") != 1 || !strings.Contains(text, want) {
			t.Errorf("want one report: %s", text)
		}
	})
}

func TestRejectedCertificatesAreBounded(t *testing.T) {
	var c failedHandshakes
	for i := range 2 * maxRejected {
		c.note(New, fmt.Sprint("node", i), certificateFault(fmt.Errorf("TLS handshake: %w", x509.UnknownAuthorityError{})))
	}

	if all := c.take(); len(all) != maxRejected || all["node0"].reason == nil || len(c.take()) > 0 {
		t.Errorf("%d are noted: %v", len(all), all)
	}
}

func TestNodeThatRefusesTheProxysPasswordIsReported(t *testing.T) {
	withReplicas(t, 0, Options{Upstream: Upstream{Password: "the-usual-one"}}, func(f *freezer) {
		u := f.proxy.sides[New]
		reports := func() (text string) {
			<-time.After(3 * failuresEvery)
			for _, v := range u.ask(f.t.Context(), f.proxy.own, u.nodes(), []byte("RING"), []byte("EVENTS")) {
				text += allText(v)
			}
			return text
		}

		if _, err := u.dialAny(&credentials{password: "a-typing-error"}); err == nil {
			t.Fatal("a client's wrong password was accepted")
		}
		if text := reports(); strings.Contains(text, "proxy.password") {
			t.Errorf("a client's wrong password is blamed on a node: %s", text)
		}

		changed := u.ask(f.t.Context(), f.proxy.own, []string{"b:7001"}, bytes.Fields([]byte("ACL SETUSER default resetpass >another-one"))...)
		if isError(changed[0]) {
			t.Fatal(changed[0].Text())
		}
		f.want("SELECT 1; GET $b", "OK; -RCUNAVAILABLE b:7001...") // another database needs a new connection

		if text := reports(); !strings.Contains(text, "b:7001 refused the password of the proxy") || !strings.Contains(text, "WRONGPASS") {
			t.Errorf("want a report that names b and quotes its answer: %s", text)
		}
	})
}
