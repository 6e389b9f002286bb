//go:build integration

package proxy

import (
	"testing"
)

func TestEveryPathKeepsTheDatabase(t *testing.T) {
	t.Parallel()
	for name, upstream := range map[string]string{"cluster": startRing(t, 2)[0].Addr, "redis": startRedis(t)} {
		t.Run(name, func(t *testing.T) {
			p := startProxy(t, Options{}, upstream)
			c, other := dial(t, p.Addr()), dial(t, p.Addr())
			c.want("MSET a 0 b 0; SELECT 1; MSET a 1 b 1 c 1; MULTI; SET d 1; SELECT 1; EXEC; SELECT 0; MGET a b c; SELECT 1; MGET a b c; DBSIZE",
				"OK; OK; OK; OK; QUEUED; QUEUED; [OK OK]; OK; [0 0 nil]; OK; [1 1 1]; 4")
			c.want("MULTI; SET e 1; SET f 1; EXEC; MOVE e 2; COPY f f DB 2; SELECT 2; DEL f; KEYS *; RANDOMKEY", "OK; QUEUED; QUEUED; [OK OK]; 1; 1; OK; 1; [e]; e")
			c.want("INFO keyspace", "# Keyspace\r\ndb0:keys=2,expires=0,avg_ttl=0\r\ndb1:keys=5,expires=0,avg_ttl=0\r\ndb2:keys=1,expires=0,avg_ttl=0\r\n")

			c.want("WATCH a; SELECT 3; MULTI; SET a 3; EXEC; GET a; WATCH a; SELECT 4", "OK; OK; OK; QUEUED; [OK]; 3; OK; OK")
			other.want("SELECT 3; SET a changed", "OK; OK")
			c.want("MULTI; SET a 4; EXEC; GET a", "OK; QUEUED; nil; nil")
			other.want("SELECT 2; WATCH a; MULTI; GET a; EXEC", "OK; OK; OK; QUEUED; [nil]") // on a connection that has been elsewhere

			c.want("SELECT 1; FLUSHDB; DBSIZE; RESET; MGET a b; SELECT 16", "OK; OK; 0; RESET; [0 0]; -ERR DB index is out of range")
			if name == "cluster" {
				c.want("SWAPDB 0 1", "-ERR SWAPDB is not allowed in cluster mode...")
			} else {
				c.want("SELECT 0; SWAPDB 0 2; KEYS *", "OK; OK; [e]")
			}
		})
	}
}

func TestDatabaseThatTheServerRefusesReachesNoOther(t *testing.T) {
	t.Parallel()
	addr := startRedis(t, "--databases", "2", "--rename-command", "CONFIG", "")
	c := dial(t, startProxy(t, Options{}, addr).Addr())
	const refused = "-RCUNAVAILABLE..."
	c.want("SET k 0; SELECT 5; SET k 5; SELECT 0; GET k", "OK; OK; "+refused+"; OK; 0")
}
