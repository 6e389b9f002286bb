//go:build integration

package examine

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/gateway/importer"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/testkit/redistest"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// examined starts a Redis, sends it commands that are separated by semicolons, and examines it twice.
func examined(t *testing.T, commands string) *Report {
	t.Helper()
	return examinedBy(t, commands, false)
}

func examinedBy(t *testing.T, commands string, all bool) (r *Report) {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	addr := redistest.StartRedis(t).Addr
	conn, err := respclient.Dial(t.Context(), addr, respclient.Options{Proto: 2, StallAfter: time.Minute})
	check(err)
	defer conn.Close()

	// The examination runs as a user who cannot write.
	for line := range strings.SplitSeq(commands+";ACL SETUSER reader on >pw ~* +@read +@connection +info +cluster|slots +config|get", ";") {
		reply, err := conn.Do(t.Context(), resp.AppendCommandStrings(nil, strings.Split(line, " ")...))
		check(err)
		check(reply.Err())
	}
	servers, err := importer.OpenRedis(t.Context(), respclient.Options{Username: "reader", Password: "pw"}, addr, "")
	check(err)
	defer servers[0].Close()

	// The second must not take the commands of the first for an application's.
	for range 2 {
		r, err = Run(t.Context(), servers, Options{Sample: 1000, All: all, Objections: func(map[string]string) map[string]string { return nil }})
		check(err)
	}
	return r
}

func TestVerdicts(t *testing.T) {
	for _, c := range []struct{ commands, verdicts, evidence string }{
		{"MSET a 1 b 2;HSET h f v;FUNCTION LIST", "{yes yes check}", "MSET (1)"},
		{"SET a 1;CONFIG RESETSTAT", "{unknown unknown unknown}", "no writes"},
		{"LPUSH jobs a;BRPOP jobs 1", "{no no no}", "BRPOP (1)"},
		{"SADD _kombu.binding.celery a", "{no no no}", "Celery"},
		{"SELECT 3;XADD s * a 1;CONFIG RESETSTAT", "{no no no}", "(stream)"},
		{"PFADD \x1bh a;CONFIG RESETSTAT", "{no no no}", `key \x1bh`},
		{"SADD a 1;SINTER a b", "{yes check check}", "SINTER"},
		{"SWAPDB 0 1", "{yes no no}", "SWAPDB"},
		{"SETRANGE a 300000 x", "{yes check check}", "300001 bytes"},
		{"SETRANGE a 17000000 x", "{check check check}", "max-value"},
	} {
		r := examined(t, c.commands)
		if fmt.Sprint(r.Verdicts) != c.verdicts || !strings.Contains(fmt.Sprint(r.Findings), c.evidence) {
			t.Errorf("%q: want %s for %s in %+v", c.commands, c.verdicts, c.evidence, r)
		}
	}
}

func TestMemoryFollowsFromABoundedSample(t *testing.T) {
	const script = "for i=1,10000 do redis.call('setex','s'..i,999,('text'):rep(100)..i) redis.call('hset','h'..i,'f',('x'):rep(400)) end"
	r := examined(t, "EVAL "+strings.ReplaceAll(script, " ", "\t")+" 0")

	if r.Keys != 20000 || r.Sampled < 1000 || r.Sampled > 1500 {
		t.Errorf("%d of %d keys were read", r.Sampled, r.Keys)
	}
	if each := r.Memory / r.Keys; each < 410 || each > 480 || r.MemoryCompressed > r.Memory*3/4 || r.MemoryCompressed < 20*r.Keys {
		t.Errorf("%d bytes a key, and %d compressed", each, r.MemoryCompressed/r.Keys)
	}
}
