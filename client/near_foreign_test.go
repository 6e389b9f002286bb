//go:build integration

package client_test

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache"
	"github.com/ringcache/ringcache/client"
)

func (w *world) foreign(addr string, f client.ForeignOptions) *process {
	return w.wired("", client.Options{Seeds: []string{addr}, Timeout: 10 * time.Second, StallAfter: time.Minute, Foreign: f})
}

func (p *process) awaitRelief(key string) {
	p.w.Helper()
	p.heat(key)
	p.w.equal("relieved", await(func() bool { return p.cost(key, 5) == 0 }), true)
}

func inRealTime(t *testing.T) *world {
	notShort(t)
	t.Parallel()
	return &world{T: t}
}

func TestNearInFrontOfRedis(t *testing.T) {
	for name, args := range map[string][]string{
		"tracking": nil,
		"RESP2":    {"--rename-command", "HELLO", ""},
		"barred":   {"--user", "default", "on", "nopass", "~*", "+@all", "-client"},
	} {
		t.Run(name, func(t *testing.T) {
			w, addr := inRealTime(t), startRedis(t, args...)
			p, writer := w.foreign(addr, client.ForeignOptions{Rules: "k pin"}), w.foreign(addr, client.ForeignOptions{})
			p.awaitRelief("k")
			bound := 100 * ms
			if args == nil {
				bound = 600 * ms
				w.equal("told", await(func() bool {
					p.get("k")
					writer.set("k", "old")
					return p.NearStats().Invalidations > 0
				}), true)
			}
			p.Lose.Store(1000)
			p.get("k")
			writer.set("k", "new")
			pass(bound)
			w.equal("without an invalidation", p.get("k"), "new")
			for i, keys := range [][]any{{0}, {1, "k"}, {1, "{k}"}} {
				p.do(append(append([]any{"EVAL", "redis.call('SET', 'k', ARGV[1])"}, keys...), i)...)
				w.equal("after an own script", p.get("k"), i)
			}
		})
	}
}

func TestNearCentreAndFallBack(t *testing.T) {
	w, addr := inRealTime(t), startRedis(t)
	aggregator, err := ringcache.Open(ringcache.Options{Addr: "127.0.0.1:0", Standalone: true, Logger: slog.New(slog.DiscardHandler),
		HotKeyRules: []string{"k* pin level=1t", "wallet pin"}})
	w.ok(err)
	defer aggregator.Close()
	o := client.ForeignOptions{Rules: "k* pin level=1\nwallet never", Centre: &client.Options{Seeds: []string{aggregator.Addr()}}}
	p, q := w.foreign(addr, o), w.foreign(addr, o)
	w.equal("one process learns what another reads", await(func() bool {
		p.cost("key", 20)
		q.cost("other", 10)
		return q.NearStats().Centre && q.NearStats().Hot["key"] == "1t"
	}), true)
	w.equal("the aggregator overrides never", q.NearStats().Hot["wallet"], "")
	aggregator.Close()
	w.equal("alone", await(func() bool { return p.cost("key", 20) == 0 && p.NearStats().Hot["key"] == "1" }), true)
	w.equal("logged", w.log.count("decides alone") > 0, true)
}

// variantsOnCluster is part of the test of a Redis Cluster.
func variantsOnCluster(t *testing.T, addr string) {
	w := &world{T: t}
	p := w.foreign(addr, client.ForeignOptions{Rules: "v pin level=1t\n{v}2 pin level=2", Variants: 2})
	writer := w.foreign(addr, client.ForeignOptions{})
	writer.do("MSET", "v", "old", "{v}2", "old")
	seen := map[string]bool{}
	w.equal("two variants of each", await(func() bool {
		p.cost("v", 20)
		p.cost("{v}2", 20)
		for _, node := range p.Nodes() {
			names, _ := writer.DoNode(t.Context(), node, "EVAL", "return table.concat(redis.call('KEYS', '*#variant*'), ' ')", 0)
			for name := range strings.FieldsSeq(names.Text()) {
				seen[name] = true
			}
		}
		return len(seen) == 4
	}), true)
	p.set("v", "own")
	w.equal("own write", p.get("v"), "own")
	writer.set("{v}2", "new")
	pass(600 * ms)
	w.equal("another's write", p.get("{v}2"), "new")
}
