package proxy

import (
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// flushGroup is how WordPress removes a group of keys.
const flushGroup = `local cursor, n = 0, 0
repeat
	local page = redis.call('SCAN', cursor, 'MATCH', ARGV[1])
	cursor = tonumber(page[1])
	for _, key in pairs(page[2]) do n = n + redis.call('del', key) end
until cursor == 0
return n`

func (c *conn) eval(args ...string) string {
	_, err := c.Write(resp.AppendCommandStrings(nil, append([]string{"EVAL"}, args...)...))
	check(c.t, err)
	return c.read(1)
}

func TestGroupFlushByScriptLeavesKeysBehind(t *testing.T) {
	nodes := startRing(t, 3)
	c := dial(t, startProxy(t, Options{}, nodes[0].Addr).Addr())
	c.want("MSET"+numbered(" a%d v b%[1]d v c%[1]d v", 500), "OK")
	if got := c.eval(flushGroup, "0", "a*"); got != "500" {
		t.Errorf("through the proxy: %s", got)
	}
	for _, n := range nodes {
		dial(t, n.Addr).eval(flushGroup, "0", "b*")
	}
	c.want("DBSIZE; KEYS a*; KEYS b*", "500; []; []")

	for script, want := range map[string]string{
		"return redis.call('keys', 'c7')": "[c7]",
		"return redis.call('dbsize')":     "500",
		"return redis.call('scan', 0)":    "-ERR the script lists keys, so it ran on each of 3 nodes",
		"return 7":                        "7",
		"return redis.call('flushall')":   "-ERR This Redis command is not allowed from script",
	} {
		if got := c.eval(script, "0"); got[:min(len(got), len(want))] != want {
			t.Errorf("%s: %s", script, got)
		}
	}

	// The write before the SCAN happens once, although the script begins twice.
	const counting = "redis.call('incr', KEYS[1]) redis.pcall('scan', 0) return redis.call('incr', KEYS[1])"
	if got := c.eval(counting, "1", "n"); got[:7] != "-RCWIDE" {
		t.Errorf("with a key, through the proxy: %s", got)
	}
	for _, n := range nodes {
		node := dial(t, n.Addr)
		if got := node.eval(counting, "1", "n"); got != "2" && got[:6] != "-MOVED" {
			t.Errorf("with a key: %s", got)
		}
		if got := node.eval("redis.call('scan', 0) for i = 1, 50 do redis.call('get', i) end", "0"); got[:40] != "-ERR Script attempted to access a non lo" {
			t.Errorf("keys of other nodes: %s", got)
		}
	}
	c.want("GET n", "2")
}

func TestScriptThatListsKeysRunsAtTheEndOfATransaction(t *testing.T) {
	const source = "for _, key in ipairs(redis.call('keys', 'page:*')) do redis.call('del', key) end return 1"

	for _, mode := range []Splitting{SplitWrites, SplitAll} {
		withSite(t, nil, func(t *testing.T, s *site) {
			p := s.proxy("proxy", Options{Split: mode})
			s.storePages(p)

			c := s.dial(p.Addr())
			c.send("MULTI; INCR version; EVAL return(5) 0")
			_, err := c.Write(resp.AppendCommandStrings(nil, "EVAL", source, "0"))
			check(t, err)
			c.expect(4+c.send("EXEC; SET page:1 new; GET page:1"), "OK; QUEUED; QUEUED; QUEUED; [1 5 3]; OK; new")

			if left := s.pagesLeft(p); left > 0 {
				t.Errorf("%s: %d pages are left", mode, left)
			}
		})
	}
}

func TestScriptThatListsKeysNeverDeletesWhatItsTransactionWritesLater(t *testing.T) {
	const source = "for _, key in ipairs(redis.call('keys', '*menu*')) do redis.call('del', key) end return 1"

	for mode, keys := range map[Splitting][2]string{SplitWrites: {"{menu}1", "{menu}2"}, SplitAll: {"menu1", "menu2"}} {
		withSite(t, nil, func(t *testing.T, s *site) {
			c := s.dial(s.proxy("proxy", Options{Split: mode}).Addr())
			c.want("SET menu old; MULTI", "OK; OK")

			_, err := c.Write(resp.AppendCommandStrings(nil, "EVAL", source, "0"))
			check(t, err)

			sent := c.send("SET " + keys[0] + " new; SET " + keys[1] + " new; EXEC")
			c.expect(1+sent, "QUEUED; QUEUED; QUEUED; [-ERR This Redis command is not allowed from script... OK OK]")
			c.want("MGET menu "+keys[0]+" "+keys[1], "[old new new]")
		})
	}
}
