package server

import (
	"crypto/tls"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/testkit/certtest"
	"github.com/ringcache/ringcache/internal/transport/certs"
)

// underTLS makes start and dial use TLS.
var underTLS bool

// useTLS makes the servers of a test speak TLS, on the best transport.
func useTLS(t *testing.T) {
	was := underTest
	underTest, underTLS = IOAuto, true
	t.Cleanup(func() { underTest, underTLS = was, false })
}

// anyClientsTLS asks clients for no certificate.
func anyClientsTLS(t testing.TB) *certs.Store {
	files := certtest.NewAuthority(t.(*testing.T)).Files("node")
	files.CA = ""
	store, err := certs.Load(files, nil, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return store
}

func quickClient() *tls.Config {
	return &tls.Config{InsecureSkipVerify: true, CurvePreferences: []tls.CurveID{tls.X25519}}
}

// connect dials as the servers of start expect it. The first read or write makes the handshake.
func connect(s *Server) (net.Conn, error) {
	c, err := net.Dial("tcp", s.Addr().String())
	if err == nil && underTLS {
		c = tls.Client(c, quickClient())
	}
	return c, err
}

func socketOf(c net.Conn) *net.TCPConn {
	if secure, ok := c.(*tls.Conn); ok {
		c = secure.NetConn()
	}
	return c.(*net.TCPConn)
}

// onBothTransports runs a test on goroutines and, where there are any, on loops.
func onBothTransports(t *testing.T, test func(t *testing.T, io string)) {
	for _, io := range []string{IOStd, IOAuto} {
		t.Run(io, func(t *testing.T) { test(t, io) })
	}
}

func TestTLS(t *testing.T) { onBothTransports(t, testTLS) }

func testTLS(t *testing.T, io string) {
	a := certtest.NewAuthority(t)
	conf, err := certs.Load(a.Files("first"), nil, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	s, node := start(t, Options{TLS: conf, IO: io})
	node.set("k", []byte(strings.Repeat("v", 100<<10)))
	first, err := a.Dial(s.Addr(), true)
	if err != nil {
		t.Fatal(err)
	}
	c := wrap(t, first)
	c.ask("PING", "PONG")
	// A client that reads late makes writes wait, which TLS would not survive.
	c.send(strings.Repeat("GET k\r\n", 200))
	eventually(t, "replies wait", func() bool { return waiting(s) > 1<<20 })
	for range 200 {
		c.expect(string(node.value("k")))
	}
	if conn, err := a.Dial(s.Addr(), false); err == nil {
		conn.Write([]byte("PING\r\n"))
		if _, err = conn.Read(make([]byte, 1)); err == nil {
			t.Error("a client without a certificate is served")
		}
		conn.Close()
	}
	plain := dial(t, s)
	plain.send("PING\r\n\r\n")
	if v, err := plain.value(); err != nil || !strings.Contains(v.Text(), "requires TLS") {
		t.Errorf("plain text is answered: %v", v)
	}
	// Peers come with the node's own certificate.
	peer, err := conf.Dialer(&net.Dialer{})(t.Context(), s.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	wrap(t, peer).ask("RC.AUTH ok\r\nRC.PING", "OK", "PONG")
	other, err := certs.Load(certtest.NewAuthority(t).Files("foreign"), nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	if conn, err := other.Dialer(&net.Dialer{})(t.Context(), s.Addr().String()); err == nil {
		conn.Close()
		t.Error("a peer trusts a foreign authority")
	}
	// A new certificate is for the connections that follow.
	a.Files("second")
	if err := conf.Reload(); err != nil {
		t.Fatal(err)
	}
	second, err := a.Dial(s.Addr(), true)
	if err != nil {
		t.Fatal(err)
	}
	wrap(t, second).ask("PING", "PONG")
	c.ask("PING\r\nQUIT", "PONG", "OK")
	c.ended()
	if certtest.Subject(first) != "first" || certtest.Subject(second) != "second" {
		t.Errorf("%s, then %s", certtest.Subject(first), certtest.Subject(second))
	}
}

// A handshake that never ends is bounded like any silence before authentication,
// and stops with the server.
func TestTLSHandshakeThatStalls(t *testing.T) { onBothTransports(t, testHandshakeThatStalls) }

func testHandshakeThatStalls(t *testing.T, io string) {
	a := certtest.NewAuthority(t)
	conf, err := certs.Load(a.Files("node"), nil, nil)
	if err != nil {
		t.Fatal(err)
	}

	strict, _ := start(t, Options{TLS: conf, IO: io, Password: "secret", PreAuthTimeout: 200 * time.Millisecond})
	dial(t, strict)
	eventually(t, "it is cut off", func() bool { return strict.Stats().Total > 0 && strict.Stats().Connected == 0 })

	// Others are served beside a stalled handshake. This server gives them all the time they need.
	patient, _ := start(t, Options{TLS: conf, IO: io, Password: "secret", PreAuthTimeout: time.Hour})
	dial(t, patient)
	good, err := a.Dial(patient.Addr(), true)
	if err != nil {
		t.Fatal(err)
	}

	w := wrap(t, good)
	w.ask("AUTH secret", "OK")
	value := strings.Repeat("v", 200<<10)
	w.send(string(resp.AppendCommandStrings(nil, "SET", "k", value)))
	w.expect("OK")
	w.ask("GET k", value)
}

// Clients that never begin their handshake, admitted or refused, do not keep the server from stopping.
func TestDrainWaitsForSilentTLSClients(t *testing.T) {
	onBothTransports(t, func(t *testing.T, io string) {
		s, _ := start(t, Options{TLS: anyClientsTLS(t), IO: io, MaxClients: 2})
		for range 3 {
			dial(t, s)
		}
		eventually(t, "one is refused", func() bool { return s.Stats().Rejected == 1 })
		s.snapshot()[0].Close()
		eventually(t, "one is killed", func() bool { return len(s.snapshot()) == 1 })
		if err := s.Drain(t.Context()); err != nil {
			t.Error(err)
		}
	})
}
