package proxy

import (
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/transport/server"
)

func TestAnOutageIsDeclaredThroughTheProxy(t *testing.T) {
	withFreezer(t, Options{}, func(f *freezer) {
		check(f.t, f.sim.Do("a", "RING", "PROTECT", "SET", "* collapse=500ms grace=1m when=outage").Err())

		c := f.dial()
		c.want(f.keys.Replace("SET $a old EX 1; SET $b old EX 1"), "OK; OK")
		<-time.After(5 * time.Second)

		c.want("RING OUTAGE FOR 30s; RING OUTAGE FOR ever", "[...]; -ERR an outage cannot last...")
		c.want(f.keys.Replace("MGET $a $b; MGET $a $b"), "[nil nil]; [old old]")

		c.do(f.keys.Replace("SCAN 0 MATCH $a COUNT 1000"))
		c.want(f.keys.Replace("MGET $a $b; RING OUTAGE END; GET $b"), "[nil old]; [...]; nil")
	})
}

func TestTheProxyChecksAndNamesWhoDeclaresAnOutage(t *testing.T) {
	t.Parallel()
	users := []string{"app on >pw ~* +@all -@admin", "check on >pw ~page:* +@connection +ring|outage"}
	p := startProxy(t, Options{Server: server.Options{Users: users}}, startRing(t, 1)[0].Addr)

	dialAs(t, p.Addr(), "app", "pw").want("RING OUTAGE FOR 1h", "-NOPERM...")
	dialAs(t, p.Addr(), "check", "pw").want("RING OUTAGE FOR 1h; RING OUTAGE FOR 1h KEYS page:* BY cron",
		"-ERR this user has no permissions...; [...cron via check via default...]")
}
