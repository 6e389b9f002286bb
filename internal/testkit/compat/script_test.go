package compat

import (
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/lua"
)

// pipelined returns the replies to commands on one connection.
func pipelined(t *testing.T, addr string, commands [][]string) []string {
	t.Helper()
	return pipelinedAs(t, show, addr, commands)
}

func pipelinedAs(t *testing.T, text func(resp.Value) string, addr string, commands [][]string) (replies []string) {
	t.Helper()
	c, err := dialRaw(addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for batch := range slices.Chunk(commands, 32) {
		if err := c.send(batch); err != nil {
			t.Fatal(err)
		}
		for _, args := range batch {
			v, err := c.receive()
			if err != nil {
				t.Fatalf("%q: %v", args, err)
			}
			replies = append(replies, text(v))
		}
	}
	return replies
}

func scriptNode(t testing.TB) *ringcache.Node {
	t.Helper()
	node, err := ringcache.Open(ringcache.Options{Addr: "127.0.0.1:0", MaxMemory: 64 << 20, Scripts: lua.New(nil)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = node.Close() })
	return node
}

// A script may only touch keys of the slot of its declared keys.
func TestScriptKeepsToItsSlot(t *testing.T) {
	node := scriptNode(t)
	c, err := dialRaw(node.Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, args := range [][]string{
		{"EVAL", "return redis.call('get','{b}1')", "1", "{a}1"},
		{"EVAL", "return redis.call('get','{b}1')", "0"},
		{"EVAL", "return redis.call('mget','{a}1','{b}1')", "1", "{a}1"},
	} {
		if got, err := c.do(args); err != nil || !strings.HasPrefix(got, "-ERR Script attempted to access a non local key in a cluster node") {
			t.Errorf("%q: %s %v", args, got, err)
		}
	}
	if got, _ := c.do([]string{"EVAL", "return redis.call('flushall')", "1", "{a}1"}); !strings.HasPrefix(got, "-ERR This Redis command is not allowed from script") {
		t.Error(got)
	}
}

// The user of a job queue has not written its scripts, and sees only their error.
func TestOmittedCommandSaysWhyAndWhatToUse(t *testing.T) {
	addr := scriptNode(t).Addr()
	for name, words := range map[string]string{"XADD": "durable server", "brpop": "no queue", "Sort": "sorted set", "PFADD": "SCARD",
		"geoadd": "your database", "json.set": "HSET", "FCALL": "EVAL", "BF.ADD": "modules", "BGSAVE": "data-dir"} {
		got := pipelined(t, addr, [][]string{{name, "k"}, {"EVAL", "redis.call(ARGV[1], KEYS[1], cmsgpack.unpack(ARGV[2]))", "1", "k", name, "\x01\x02"}})
		for i, prefix := range []string{"-ERR unknown command '" + name + "', with args beginning with: 'k' ", "-ERR Unknown Redis command called from script: "} {
			if !strings.HasPrefix(got[i], prefix) || !strings.Contains(got[i], words) {
				t.Error(got[i])
			}
		}
	}
}

func TestScriptAsksWhatItsUserMayDo(t *testing.T) {
	got := pipelined(t, scriptNode(t).Addr(), [][]string{
		{"ACL", "SETUSER", "reader", "on", ">secret", "~a*", "+eval", "+get"}, {"AUTH", "reader", "secret"},
		{"EVAL", "local may = redis.acl_check_cmd return {may('get','a'), may('get','b'), may('del','a'), may('get')}", "0"},
	})
	if got[2] != "array[:1 (nil) (nil) (nil)]" {
		t.Error(got)
	}
}
