package proxy

import (
	"testing"

	"github.com/ringcache/ringcache/internal/transport/server"
)

// A script runs upstream as the proxy's user, where the client's rules cannot follow it.
func TestScriptDoesNotEscapeItsUsersRules(t *testing.T) {
	t.Parallel()
	p := startProxy(t, Options{Server: server.Options{Users: []string{"tenant on >t ~app:* &* +@all"}}}, startScripted(t, nil).addrs[0])
	dialAs(t, p.Addr(), "tenant", "t").want("EVAL x 0; MULTI; EVALSHA x 1 app:1; EXEC", "-NOPERM...upstream-auth...; OK; -NOPERM...; -EXECABORT...")
}

func TestUpstreamUserWithoutTransactions(t *testing.T) {
	t.Parallel()
	addr := startRing(t, 1)[0].Addr
	for denied, reply := range map[string]string{"multi": "outside a transaction", "exec": "'exec' command"} {
		dial(t, addr).want("ACL SETUSER "+denied+" on >pw ~* +@all -"+denied, "OK")
		c := dial(t, startProxy(t, Options{Upstream: Upstream{Username: denied, Password: "pw"}}, addr).Addr())
		c.want("MULTI; INCR a; EXEC; GET b", "OK; QUEUED; [-NOPERM..."+reply+"]; nil")
	}
}

func TestTheUpstreamsDefaultUserAdministeredTheProxy(t *testing.T) {
	t.Parallel()
	addr := startRing(t, 1)[0].Addr
	dial(t, addr).want("ACL SETUSER default >first >second", "OK")
	for _, c := range []struct {
		own  server.Options
		want string
	}{
		{server.Options{}, "-NOPERM..."},
		{server.Options{Password: "second"}, "-NOPERM..."},
		{server.Options{Password: "first"}, "[links 1024]"},
		{server.Options{Users: []string{"default on +@all"}}, "[links 1024]"},
	} {
		p := startProxy(t, Options{ClientAuth: true, Upstream: Upstream{Password: "first"}, Server: c.own}, addr)
		dialAs(t, p.Addr(), "", "first").want("CONFIG GET links", c.want)
	}
}

// As in Redis, a new password ends no connection.
func TestANewPasswordUpstreamClosesNoClient(t *testing.T) {
	t.Parallel()
	addr := startRing(t, 1)[0].Addr
	dial(t, addr).want("ACL SETUSER app on >old ~* +@all", "OK")
	p := startProxy(t, Options{ClientAuth: true}, addr)
	c := dialAs(t, p.Addr(), "app", "old")
	c.want("SET k v", "OK")
	dial(t, addr).want("ACL SETUSER app resetpass >new", "OK")
	p.recheck(p.signedIn()[0])
	c.want("GET k", "v")
}
