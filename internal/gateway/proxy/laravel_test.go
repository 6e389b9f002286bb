package proxy

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// Laravel keeps the entries of a tag in a sorted set. From 12.30 on it flushes them as below, with a script that gets the entries as
// its keys, and the sets as plain arguments. Debian has an older Laravel, so `make frameworks` cannot show this.
const flushEntries = `
local prefix = table.remove(ARGV, 1)
for _, entry in ipairs(KEYS) do
	redis.call('DEL', entry)
	for _, index in ipairs(ARGV) do
		redis.call('ZREM', index, string.sub(entry, #prefix + 1))
	end
end`

// flushTag stores twenty entries of a tag in the cache's database, and returns the reply to their flush.
func flushTag(c *conn, prefix string) string {
	index := prefix + "tag:posts:entries"
	c.do("SELECT 1;" + numbered("ZADD "+index+" 4000000000 post%[1]d; SETEX "+prefix+"post%[1]d 60 v;", 20))

	c.send("ZSCAN " + index + " 0 MATCH * COUNT 1000")
	var entries []string
	for i, word := range texts(elem(decode(c.raw()), 1)) {
		if i%2 == 0 {
			entries = append(entries, prefix+word)
		}
	}

	args := append([]string{"EVAL", flushEntries, fmt.Sprint(len(entries))}, entries...)
	_, err := c.Write(resp.AppendCommandStrings(nil, append(args, prefix, index)...))
	check(c.t, err)

	return c.read(1)
}

func TestLaravelFlushesATagWithAHashTagInItsPrefix(t *testing.T) {
	withSite(t, nil, func(t *testing.T, s *site) {
		c := s.dial(s.proxy("proxy", Options{}).Addr())
		if reply := flushTag(c, "{cache}:"); reply != "nil" {
			t.Error(reply)
		}
		c.want("DBSIZE", "0")

		reply := flushTag(c, "cache:")
		if !strings.HasPrefix(reply, "-CROSSSLOT") || !strings.Contains(reply, "frameworks.md#scripts-across-keys") {
			t.Errorf("without the tag: %s", reply)
		}
	})
}
