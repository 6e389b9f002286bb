package client_test

import (
	"context"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

func TestTypedCacheKeepsAHotKeyOnlyWithConsent(t *testing.T) {
	notShort(t)

	for name, tt := range map[string]struct {
		near  client.Near
		rule  string
		allow bool
		keeps bool
	}{
		"nothing is said": {},
		"NearHot":         {near: client.NearHot, keeps: true},
		"AllowNear":       {allow: true, keeps: true},
		"a rule":          {rule: "c:* auto", keeps: true},
	} {
		t.Run(name, func(t *testing.T) {
			inHotWorld(t, func(w *hotWorld) {
				if tt.rule != "" {
					w.ok(w.sim.Do("a", "RING", "HOT", "RULE", "SET", tt.rule).Err())
				}
				ctx := w.Context()
				if tt.allow {
					ctx = client.AllowNear(ctx)
				}

				reader := w.open("reader", client.Options{Near: tt.near, Timeout: time.Second})
				c := w.cacheOn(reader.Client, options{})
				readOften(ctx, c, 8*time.Second)
				w.equal("the key is hot", reader.NearStats().Hot["c:k"], "1")
				w.equal("it is kept", c.Stats().Answers[client.SourceNear] > 0, tt.keeps)

				events := w.sim.Do(w.owner("c:k"), "RING", "EVENTS")
				w.equal("the owner asks for consent", strings.Contains(allText(events), "hotkey.unrelieved"), !tt.keeps)
				if tt.keeps {
					return
				}

				// An invalidation that is still on its way to the reader must not matter.
				writer := w.cacheOn(w.writer.Client, options{})
				w.sim.Net.Delay(w.owner("c:k"), "reader", 20*ms)
				for version := range 5 {
					want := strconv.Itoa(version)
					w.ok(writer.Set(ctx, "k", want))
					rows, err := c.GetMany(ctx, "k")
					w.ok(err)
					w.equal("GetMany", rows["k"], want)
					w.gets(c, "k", want)
				}
			})
		})
	}
}

// readOften reads the key "k" 4,000 times a second.
func readOften(ctx context.Context, c *cache, d time.Duration) {
	for range d / (50 * ms) {
		next := time.Now().Add(50 * ms)
		together(8, func(int) {
			for range 25 {
				c.Get(ctx, "k")
			}
		})
		pass(time.Until(next))
	}
}

func allText(v resp.Value) string {
	text := v.Text()
	for _, e := range v.Elems {
		text += " " + allText(e)
	}

	return text
}
