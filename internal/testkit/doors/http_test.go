package doors

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/ops/console"
)

// openRoutes need no login. docs/operate/security.md says so; a new route belongs here only on purpose.
var openRoutes = []string{"GET /{$}", "GET /metrics", "GET /healthz", "GET /readyz", "GET /sd", "/console/",
	"GET /debug/pprof/", "GET /debug/pprof/cmdline", "GET /debug/pprof/profile", "GET /debug/pprof/symbol", "GET /debug/pprof/trace"}

type browser struct {
	t          *testing.T
	user, base string
	client     *http.Client
}

// visit logs in to the console as a user; "" is a stranger.
func visit(t *testing.T, addr, user string) browser {
	jar, err := cookiejar.New(nil)
	check(t, err)
	b := browser{t, user, "http://" + addr, &http.Client{Jar: jar, Timeout: patience, Transport: new(http.Transport)}}
	t.Cleanup(b.client.CloseIdleConnections)
	if user != "" {
		if status, text := b.send("POST", "/console/api/login", map[string]string{"user": user, "password": user}); status != http.StatusOK {
			t.Fatalf("%s logs in: %d %s", user, status, text)
		}
	}
	return b
}

func (b browser) send(method, path string, body any) (status int, text string) {
	encoded, err := json.Marshal(body)
	check(b.t, err)
	r, err := http.NewRequest(method, b.base+path, strings.NewReader(string(encoded)))
	check(b.t, err)
	r.Header.Set("Content-Type", "application/json")
	answer, err := b.client.Do(r)
	check(b.t, err)
	defer answer.Body.Close()
	all, err := io.ReadAll(answer.Body)
	check(b.t, err)
	return answer.StatusCode, string(all)
}

func TestEveryRouteOfTheAdminListener(t *testing.T) {
	a := newSite(t).startAdmin()
	stranger := visit(t, a.Addr(), "")
	for _, route := range a.Routes() {
		method, path := "GET", route
		if m, p, ok := strings.Cut(route, " "); ok {
			method, path = m, p
		}
		status, text := stranger.send(method, strings.TrimSuffix(path, "{$}")+"?seconds=1", nil)
		if secret := leak("", text); secret != "" {
			t.Errorf("%s shows %s", route, secret)
		}
		if status != http.StatusUnauthorized && !slices.Contains(openRoutes, route) {
			t.Errorf("%s answers a stranger with %d", route, status)
		}
	}
}

// ask calls the console's API, and checks what holds for every user.
func (b browser) ask(method, name string, query url.Values, body any) (status int, text string) {
	status, text = b.send(method, "/console/api/"+name+"?"+query.Encode(), body)
	request := fmt.Sprint(method, " ", name, " ", body)
	if name == "why" || name == "peek" { // the queries that are about a key
		request += query.Get("key")
	}
	if secret := leak(request, text); secret != "" {
		b.t.Errorf("%q sends %s and learns %s", b.user, request, secret)
	}
	if b.user == "" && status != http.StatusUnauthorized || b.user == "nobody" && status == http.StatusOK && name != "session" {
		b.t.Errorf("%q sends %s and gets %d %.200s", b.user, request, status, text)
	}
	return status, text
}

func TestEveryRouteOfTheConsole(t *testing.T) {
	s := newSite(t)
	addr := s.startAdmin().Addr()
	for _, user := range []string{"", "nobody", "viewer", "tenant"} {
		b := visit(t, addr, user)
		for _, route := range console.Routes() {
			method, name, _ := strings.Cut(route, " ")
			if name == "login" || name == "logout" {
				continue
			}
			query := url.Values{"key": {ownKey}, "node": {s.node.Addr()}, "by": {"keys"}, "slot": {"1"}}
			status, text := b.ask(method, name, query, struct{}{})
			if user == "viewer" && method == "GET" && status != http.StatusOK && status != http.StatusServiceUnavailable {
				t.Errorf("the viewer sends %s and gets %d %.200s", route, status, text)
			}
			query.Set("key", hiddenKey)
			if status, _ := b.ask(method, name, query, struct{}{}); (name == "why" || name == "peek") && status == http.StatusOK {
				t.Errorf("%q is told about the hidden key", user)
			}
		}
	}
}

func TestEveryChangeOfTheConsole(t *testing.T) {
	addr := newSite(t).startAdmin().Addr()
	for _, user := range []string{"", "nobody", "viewer", "tenant"} {
		b := visit(t, addr, user)
		for kind, count := range console.Changes() {
			for _, first := range []string{hiddenKey, hiddenKey + " ask", "* ask"} {
				args := []string{first, "1"}[:count]
				status, text := b.ask("POST", "plan", nil, map[string]any{"kind": kind, "args": args})
				if status != http.StatusOK || kind == "scan" || user == "tenant" && count == 0 {
					continue // a scan only reads, and the tenant may steer moves
				}
				var plan struct{ Token, Name string }
				check(t, json.Unmarshal([]byte(text), &plan))
				if status, _ := b.send("POST", "/console/api/confirm", plan); status == http.StatusOK || user != "tenant" {
					t.Errorf("%s plans %s %q, and its confirmation gets %d", user, kind, args, status)
				}
			}
		}
	}
}
