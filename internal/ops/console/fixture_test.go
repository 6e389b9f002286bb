package console

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/ops/controlclient"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// site is the console of a real node. Requests are handed to it directly, so their remote
// addresses are only labels.
type site struct {
	*Console
	t    *testing.T
	data *controlclient.Client
}

func newSite(t *testing.T) site {
	n, err := node.OpenInstance(t.Context(), node.InstanceOptions{Values: setting.Values{Addr: "127.0.0.1:0", MaxMemory: 16 << 20,
		Logger: slog.New(slog.DiscardHandler),
		Users:  []string{"op on >op-pw " + Operator, "viewer on >viewer-pw " + Viewer, "app on >app-pw ~* +get", "team on >team-pw " + Viewer + " resetkeys ~team:*"}}})
	if err != nil {
		t.Fatal(err)
	}
	parts := n.Parts()
	s := site{t: t, Console: New(parts.Local, Options{Cluster: "shop", Secret: "0123456789abcdef", Addr: n.Addr(), Hosts: []string{"cache.example"},
		Deleter: parts.Deleter, Bound: netip.MustParseAddr("192.0.2.77"),
		Proxies: []netip.Prefix{netip.MustParsePrefix("192.0.2.8/32")}, ClusterReport: parts.Node.Collector().ClusterReport, OnLogin: func(string, netip.Addr) {}})}
	s.data, _ = controlclient.NewClient(respclient.Options{}, n.Addr())
	t.Cleanup(func() {
		s.data.Close()
		s.Close()
		n.Close()
	})
	return s
}

// redis runs a command on the data port.
func (s site) redis(args ...string) {
	s.t.Helper()
	if _, err := s.data.Ask(s.t.Context(), args...); err != nil {
		s.t.Fatal(err)
	}
}

type object = map[string]any

// request is a GET, or a POST if there is a body.
func request(cookie *http.Cookie, name string, body any) *http.Request {
	method, text := "GET", []byte(nil)
	if body != nil {
		method = "POST"
		text, _ = json.Marshal(body)
	}
	r := httptest.NewRequest(method, "http://localhost:8500/console/api/"+name, bytes.NewReader(text))
	r.RemoteAddr = "127.0.0.1:50000"
	r.Header.Set("Content-Type", "application/json")
	if cookie != nil {
		r.AddCookie(cookie)
	}
	return r
}

func (s site) expect(status int, r *http.Request) *httptest.ResponseRecorder {
	s.t.Helper()
	w := httptest.NewRecorder()
	s.ServeHTTP(w, r)
	if w.Code != status {
		s.t.Fatalf("%s %s from %s with %v: status %d, want %d: %.300s", r.Method, r.URL, r.RemoteAddr, r.Header, w.Code, status, w.Body)
	}
	return w
}

func (s site) as(user string) *http.Cookie {
	s.t.Helper()
	return s.expect(200, request(nil, "login", object{"user": user, "password": user + "-pw"})).Result().Cookies()[0]
}

func (s site) propose(cookie *http.Cookie, kind string, args ...string) (p proposal) {
	s.t.Helper()
	if err := json.Unmarshal(s.expect(200, request(cookie, "plan", order{kind, args})).Body.Bytes(), &p); err != nil {
		s.t.Fatal(err)
	}
	return p
}
