package console

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestWhoIsAnswered(t *testing.T) {
	s := newSite(t)
	const local, remote, proxy = "127.0.0.1:1", "192.0.2.7:1", "192.0.2.8:1"
	for _, c := range []struct {
		from, host, header string
		tls, post          bool
		want               int
	}{
		{from: local, host: "localhost:8500", want: 200},
		{from: "[::1]:1", host: "[::1]:8500", want: 200},
		{from: local, host: "CACHE.example.", want: 200},
		{from: local, host: "localhost.other.example", want: 421},
		{from: local, host: "", want: 421},
		{from: local, host: "localhost", header: "X-Forwarded-For: 127.0.0.1", want: 403},
		{from: remote, host: "localhost", want: 403},
		{from: remote, host: "localhost", header: "X-Forwarded-Proto: https", want: 403},
		{from: remote, host: "cache.example", tls: true, want: 401},
		{from: proxy, host: "cache.example", header: "X-Forwarded-For: 127.0.0.1", want: 401},
		{from: local, host: "localhost", header: "Sec-Fetch-Site: cross-site", want: 403},
		{from: local, host: "localhost", post: true, header: "Origin: http://localhost", want: 200},
		{from: local, host: "localhost", post: true, header: "Origin: http://localhost:81", want: 403},
		{from: local, host: "localhost", post: true, header: "Sec-Fetch-Site: same-site", want: 403},
		{from: local, host: "localhost", post: true, header: "Content-Type: text/plain", want: 415},
	} {
		r := request(nil, "session", nil)
		if c.post {
			r = request(nil, "logout", object{})
		}
		r.RemoteAddr, r.Host = c.from, c.host
		if c.tls {
			r.TLS = new(tls.ConnectionState)
		}
		if name, value, ok := strings.Cut(c.header, ": "); ok {
			r.Header.Set(name, value)
		}
		if s.expect(c.want, r).Header().Get("Content-Security-Policy") != contentPolicy {
			t.Errorf("%+v: no CSP", c)
		}
	}
	s.redis("CONFIG", "SET", "requirepass", "now")
	s.expect(401, request(nil, "picture", nil))
}

func TestRolesHoldAgainstTheAPI(t *testing.T) {
	s := newSite(t)
	op, viewer, app := s.as("op"), s.as("viewer"), s.as("app")
	for name := range queries {
		name += "?by=keys&slot=5&key=k&node=" + s.o.Addr
		for _, who := range []*http.Cookie{viewer, op, nil} {
			s.expect(200, request(who, name, nil))
		}
		s.expect(403, request(app, name, nil)) // although the answer is cached
	}
	for name, k := range kinds {
		o := order{name, make([]string, k.args)}
		s.expect(401, request(nil, "plan", o))
		s.expect(403, request(app, "plan", o))
		if name != "scan" {
			s.expect(403, request(viewer, "plan", o))
		}
	}
	token := object{"token": s.propose(op, "pause").Token}
	s.expect(401, request(nil, "confirm", token))
	s.expect(409, request(viewer, "confirm", token))
	may := regexp.MustCompile(`"may":{[^}]*`).FindString(s.expect(200, request(op, "session", nil)).Body.String())
	if strings.Count(may, "false") != 2 || !strings.Contains(may, `"delete-key":false,"delete-prefix":false`) {
		t.Errorf("an operator must have every button but those that delete: %s", may)
	}
}

func TestNoValueAndNoForeignKeyReachesAPage(t *testing.T) {
	s := newSite(t)
	s.redis("CONFIG", "SET", "slowlog-log-slower-than", "0")
	s.redis("SET", "other:1", "classified")
	s.redis("ACL", "SETUSER", "new", ">classified")
	s.redis("CONFIG", "SET", "requirepass", "classified")
	_, _ = s.data.Ask(t.Context(), "SET", "other:2", strings.Repeat("classified", 30_000)) // refused
	op, team := s.as("op"), s.as("team")
	for name := range queries {
		path := name + "?by=keys&slot=5&key=team:1&node=" + s.o.Addr
		all, own := s.expect(200, request(op, path, nil)).Body.String(), s.expect(200, request(team, path, nil)).Body.String()
		if strings.Contains(all, "classified") || strings.Contains(own, "other:") || (name == "logs" || name == "big") && !strings.Contains(all, "other:") {
			t.Errorf("%s: the operator gets %.3000s\nand the team %.3000s", name, all, own)
		}
	}
	s.expect(403, request(team, "why?key=other:1", nil))
}

func TestLoginsThatFail(t *testing.T) {
	s := newSite(t)
	s.redis("ACL", "SETUSER", "empty", "on", ">", "+@all")
	for _, form := range []object{{}, {"password": "any"}, {"user": "op"}, {"user": "empty"}, {"user": "op", "password": "x"}, {"user": "x", "password": "x"}, {"ticket": "x"}} {
		s.expect(401, request(nil, "login", form))
	}
	s.expect(400, request(nil, "login", object{"user": strings.Repeat("x", maxBody)}))
	began := time.Now()
	for i := range 5 { // the client cannot escape the delay by inventing addresses
		r := request(nil, "login", object{"user": "op", "password": "x"})
		r.RemoteAddr = "192.0.2.8:1"
		r.Header.Set("X-Forwarded-For", fmt.Sprintf("192.0.2.%d, 192.0.2.99", 20+i))
		s.expect(401, r)
	}
	if time.Since(began) < 100*time.Millisecond { // a busy machine only makes it longer
		t.Error("failed logins did not wait")
	}
}

func TestSessionsEnd(t *testing.T) {
	s := newSite(t)
	s.redis("CONFIG", "SET", "requirepass", "x")
	for _, end := range []string{"SETUSER u >other", "SETUSER u off", "SETUSER u -ring|drain", "DELUSER u", ""} {
		s.redis("ACL", "SETUSER", "u", "reset", "on", ">u-pw", "+ring")
		cookie := s.as("u")
		s.expect(200, request(cookie, "view", nil))
		if end == "" {
			s.expect(200, request(cookie, "logout", object{}))
		} else {
			s.redis(strings.Fields("ACL " + end)...)
		}
		s.expect(401, request(cookie, "view", nil))
	}
	synctest.Test(t, func(t *testing.T) {
		s := site{t: t, Console: New(s.node, s.o)} // whose goroutines belong to the bubble
		first, second := object{"ticket": s.Ticket("op")}, object{"ticket": s.Ticket("op")}
		<-time.After(59 * time.Second)
		cookie := s.expect(200, request(nil, "login", first)).Result().Cookies()[0]
		<-time.After(time.Second)
		s.expect(401, request(nil, "login", second))
		<-time.After(sessionTime - 2*time.Minute)
		s.expect(200, request(cookie, "session", nil))
		<-time.After(2 * time.Minute)
		s.expect(401, request(cookie, "session", nil))
	})
}

func TestEveryMemberTakesTheCookie(t *testing.T) {
	first, other := newSite(t), newSite(t)
	cookie := first.as("op")
	other.o.Spent = first.Spent
	other.redis("CONFIG", "SET", "requirepass", "x")
	other.expect(200, request(cookie, "view", nil))
	for i := range cookie.Value {
		changed := []byte(cookie.Value)
		changed[i] ^= 1
		other.expect(401, request(&http.Cookie{Name: cookie.Name, Value: string(changed)}, "view", nil))
	}
	other.sealer = newSealer("shop", "another cluster's secret", nil)
	other.expect(401, request(cookie, "view", nil))
	other.sealer = newSealer("shop", "the cluster's next secret", []string{"0123456789abcdef"})
	other.expect(200, request(cookie, "view", nil))
}

func TestALogoutHeldAtOneNodeOnly(t *testing.T) {
	a, b, late := newSite(t), newSite(t), newSite(t)
	members := []site{a, b}
	for _, s := range []site{a, b, late} {
		s.redis("CONFIG", "SET", "requirepass", "x")
		s.o.Spent = func(id string, spend bool) (spent bool) {
			for _, m := range members {
				spent = m.Spent(id, spend) || spent
			}
			return spent
		}
	}
	cookie := a.as("op")
	plan := object{"token": late.propose(cookie, "pause").Token}
	b.expect(200, request(cookie, "confirm", plan))
	a.expect(409, request(cookie, "confirm", plan))
	a.expect(200, request(cookie, "logout", object{}))
	b.expect(401, request(cookie, "view", nil))
	late.expect(401, request(cookie, "plan", order{Kind: "resume"})) // it has missed the logout
	synctest.Test(t, func(t *testing.T) {
		restarted := site{t: t, Console: New(late.node, late.o)}
		restarted.expect(401, request(cookie, "view", nil))
	})
}

func TestALogoutOutlastsARestartOfAllNodesAndALoginOneOfEach(t *testing.T) {
	base := newSite(t)
	base.redis("CONFIG", "SET", "requirepass", "x")

	synctest.Test(t, func(t *testing.T) {
		var members [2]site
		restart := func(i int) {
			options := base.o
			options.Spent = func(id string, spend bool) bool {
				first := members[0].Spent(id, spend)
				return members[1].Spent(id, spend) || first
			}
			members[i] = site{t: t, Console: New(base.node, options)}
		}
		restart(0)
		restart(1)

		kept := members[0].as("op")
		ended := members[0].as("op")
		members[0].expect(200, request(ended, "logout", object{}))

		for i := range members {
			restart(i)
			members[i].expect(200, request(kept, "session", nil))
		}
		members[0].expect(401, request(ended, "session", nil))

		members[1].expect(200, request(kept, "logout", object{}))
		restart(0)
		restart(1)
		for _, m := range members {
			m.expect(401, request(kept, "session", nil))
			m.expect(401, request(kept, "plan", order{Kind: "pause"}))
		}
	})
}

func TestASilentMemberLogsNobodyOut(t *testing.T) {
	first := newSite(t)
	first.redis("CONFIG", "SET", "requirepass", "x")
	cookie := first.as("op")

	synctest.Test(t, func(t *testing.T) {
		answers := make(chan struct{})
		options := first.o
		options.Spent = func(id string, _ bool) bool {
			<-answers
			return strings.HasPrefix(id, loggedIn)
		}
		late := site{t: t, Console: New(first.node, options)}

		late.expect(503, request(cookie, "session", nil))
		close(answers)
		synctest.Wait()
		late.expect(200, request(cookie, "session", nil))
	})
}

func TestTheLinkOfDevWorksAgainUntilAPasswordIsSet(t *testing.T) {
	s := newSite(t)
	s.expect(401, request(nil, "login", object{"ticket": "lasting"}))
	s.o.LastingTicket = "lasting"
	for range 2 {
		cookie := s.expect(200, request(nil, "login", object{"ticket": "lasting"})).Result().Cookies()[0]
		s.propose(cookie, "pause")
	}
	s.expect(401, request(nil, "login", object{"ticket": "another"}))
	s.redis("CONFIG", "SET", "requirepass", "closed")
	s.expect(401, request(nil, "login", object{"ticket": "lasting"}))
}

func TestListenerOnOneAddressLocksItsOwnMachineOut(t *testing.T) {
	s := newSite(t)
	viewer := s.as("viewer")
	from := func(ip string, cookie *http.Cookie) *http.Request {
		r := request(cookie, "view", nil)
		r.RemoteAddr = ip + ":50000"
		return r
	}

	own := s.o.Bound.String()
	s.expect(200, from(own, viewer))
	s.expect(401, from(own, nil))
	s.expect(403, from(s.o.Bound.Next().String(), viewer))

	forwarded := from(own, viewer)
	forwarded.Header.Set("X-Forwarded-For", "192.0.2.1")
	s.expect(403, forwarded)
}
