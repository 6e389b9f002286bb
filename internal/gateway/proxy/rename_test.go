package proxy

import (
	"strings"
	"sync"
	"testing"
)

func loginRenamesItsSessionAcrossSlots(t *testing.T, p *Proxy, c *conn) {
	c.want("HSET a user li; EXPIRE a 1999; SET b x; RENAME a b; HGET b user; TTL b; EXISTS a", "1; 1; OK; OK; li; 19...; 0")
	c.want("RENAME a b; RENAMENX b a; SET a 1; RENAME a b; INCR b; TTL b", "-ERR no such key; -CROSSSLOT...; OK; OK; 2; -1")
	c.want("RPUSH a"+numbered(" %0500d", 1000)+"; RENAME a b; LLEN b", "1000; OK; 1000")

	c.want("WATCH c; RENAME b a", "OK; OK")
	dial(t, p.Addr()).want("HELLO 3; RENAME a c", "[...]; OK")
	c.exec("DEL c", "nil")

	c.want("CONFIG SET split-transactions off; RENAME c a; CONFIG SET split-transactions on", "OK; -CROSSSLOT...; OK")
}

func oppositeRenamesKeepTheValue(t *testing.T, p *Proxy, c *conn) {
	other := dial(t, p.Addr())
	for range 30 {
		c.want("MSET a v b v", "OK")
		other.send("RENAME b a")
		c.do("RENAME a b")
		other.raw()
		c.want("MGET a b", "[...v...]")
	}
}

func TestMSetExAndRenameAcrossSlotsInAnotherDatabase(t *testing.T) {
	c := dial(t, startProxy(t, Options{}, startRing(t, 2)[0].Addr).Addr())
	c.want("SELECT 2; MSETEX 3 a 1 b 2 a 3 EX 1999; MGET a b; TTL a; TTL b", "OK; 1; [3 2]; 19...; 19...")
	c.want("MSETEX 2 a 4 b 5 KEEPTTL; TTL b; MSETEX 2 a 6 b 7; TTL b", "1; 19...; 1; -1")
	c.want("MSETEX 2 a 0 b 0 xx; MSETEX 2 a 0 b 0 EX 9 NX; MSETEX 3 a 0 b 0", "-CROSSSLOT...; -CROSSSLOT...; -...")
	c.want("MSETEX 2 a 0 b 0 EX 0", "-ERR invalid expire...0 of 2 keys were stored")
	c.want("RENAME a c; MGET a b c; SELECT 0; DBSIZE", "OK; [nil 7 6]; OK; 0")
}

func TestRenameDeletesOnlyWhatItHasCopied(t *testing.T) {
	for _, tt := range []struct {
		step, answer, reply string
		deletes             int
	}{
		{"watch", "-NOPERM no", "-NOPERM...still has its old name...", 0},
		{"dump", "-ERR no", "-ERR...still has its old name...", 0},
		{"pttl", "-ERR no", "-ERR...still has its old name...", 0},
		{"pttl", ":-2", "-ERR no such key", 0},
		{"restore", "-OOM full", "-OOM...still has its old name...", 0},
		{"restore", hangUp, "-RCUNAVAILABLE...still has its old name...", 0},
		{"EXEC", hangUp, "-RCUNAVAILABLE...has its new name...", 1},
		{"EXEC", "*-1", "-ERR the key kept changing...", renameTries},
		{"EXEC", "*1\r\n:1", "OK", 1},
	} {
		answers := map[string]string{"dump": "$1\r\nv", "pttl": ":0"}
		answers[tt.step] = tt.answer
		var mu sync.Mutex
		var sent string
		s := startScripted(t, func(_ int, line string) string {
			mu.Lock()
			defer mu.Unlock()
			sent += line + ";"
			return answers[strings.Fields(line)[0]]
		})

		dial(t, startProxy(t, Options{}, s.addrs[0]).Addr()).want("RENAME a b", tt.reply)

		mu.Lock()
		if strings.Count(sent, "del a") != tt.deletes || strings.Count(sent, "restore b 1 v REPLACE") < tt.deletes {
			t.Errorf("%s answered %q: %s", tt.step, tt.answer, sent)
		}
		mu.Unlock()
	}
}
