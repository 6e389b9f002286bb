//go:build integration

package proxy

import (
	"errors"
	"fmt"
	"testing"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/transport/server"
)

func TestUsersApplyToForeignCommands(t *testing.T) {
	t.Parallel()
	addr := startRedis(t, "--requirepass", "behind")
	if _, err := Start(Options{Addr: "127.0.0.1:0", Server: server.Options{Logger: quiet}, Upstream: Upstream{Addrs: []string{addr}}, Timeout: patience}); !errors.Is(err, errs.ErrAuth) {
		t.Errorf("without the upstream's password: %v", err)
	}
	p := startProxy(t, Options{Upstream: Upstream{Password: "behind"}, Server: server.Options{Password: "front", Users: []string{
		"reader on >r ~app:* +@read +ping", "nohash on >n ~* &* +@all -@hash", "hashes on >h ~* +@hash -@write +ping",
		"named on >n ~* +@all -hset -xinfo +xinfo|help"}}}, addr)
	dialAs(t, p.Addr(), "", "front").want("HSET app:h f 1; RESET; HGET app:h f; AUTH behind", "1; RESET; -NOAUTH...; -WRONGPASS...")
	dialAs(t, p.Addr(), "reader", "r").want("HGET app:h f; HGET other f; HDEL app:h f; XREAD STREAMS other 0; MGET app:1 other", "1; -NOPERM...; -NOPERM...; -NOPERM...; -NOPERM...")
	dialAs(t, p.Addr(), "nohash", "n").want("HGET app:h f; LLEN l", "-NOPERM...; 0")
	dialAs(t, p.Addr(), "named", "n").want("HGET app:h f; HSET app:h f 2; XINFO STREAM s; XINFO HELP", "1; -NOPERM...; -NOPERM...; [...]")
	dialAs(t, p.Addr(), "hashes", "h").want("HGET app:h f; HDEL app:h f; LLEN l", "1; -NOPERM...; -NOPERM...")
}

func TestClientsAsUsersOfTheUpstream(t *testing.T) {
	t.Parallel()
	addr := startRedis(t)
	dial(t, addr).do(numbered("ACL SETUSER u%d on >pw ~k%[1]d &c%[1]d +@all;", maxAccounts+1))
	p := startProxy(t, Options{ClientAuth: true}, addr)
	c := dialAs(t, p.Addr(), "u0", "pw")
	c.want("SET k0 1; SET k1 1; AUTH u1 wrong; HELLO 2 AUTH u1 pw; SET k1 1; ACL WHOAMI; CLIENT LIST; RESET; GET k1; AUTH u0 pw",
		"OK; -NOPERM...; -WRONGPASS...; [...]; OK; u1; -NOPERM...; RESET; -NOAUTH...; OK")
	c.want("SUBSCRIBE c1; SUBSCRIBE c0", "-NOPERM...; [subscribe c0 1]")
	for i := range maxAccounts {
		c = dialAs(t, p.Addr(), fmt.Sprint("u", i), "pw")
	}
	c.want("GET k63; AUTH u64 pw; AUTH u0 pw", "nil; -RCBUSY 64 users...; OK")
	c.want("AUTH u64 pw; SET k64 1", "OK; OK")
}
