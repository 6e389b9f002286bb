package client_test

import (
	"context"
	"testing"
	"time"

	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/client/clienttest"
)

// withReplicas has two nodes. The key "k" of the cache "c" is at both, with the value "v".
func withReplicas(t *testing.T, test func(*world)) {
	needsOwnNodes(t)
	inWorldOf(t, clienttest.Options{Nodes: 2, Replicas: 1}, func(w *world) {
		w.gets(w.process(options{}), "k", "v")
		pass(10 * time.Second)
		test(w)
		w.Heal()
	})
}

// forgetful returns a client that keeps no old values itself, so that only a replica can give one.
func (w *world) forgetful() *client.Client { return w.connect(client.Options{StaleBytes: -1}) }

// throughSilence reads for long enough to turn to a replica, but not until the owner is replaced.
func throughSilence(read func()) {
	for began := time.Now(); time.Since(began) < 900*ms; pass(20 * ms) {
		read()
	}
}

func TestOnlyACacheWithMaxStaleReadsAReplica(t *testing.T) {
	stale := options{MaxStale: time.Minute, Policy: client.FailFast}
	get := func(ctx context.Context, c *cache) { c.Get(ctx, "k") }

	for name, tt := range map[string]struct {
		o     options
		read  func(context.Context, *world, *client.Client, *cache)
		wants bool
	}{
		"MaxStale": {stale, func(ctx context.Context, _ *world, _ *client.Client, c *cache) { get(ctx, c) }, true},
		"GetMany":  {stale, func(ctx context.Context, _ *world, _ *client.Client, c *cache) { c.GetMany(ctx, "k", "k2") }, true},
		"no MaxStale": {options{Policy: client.FailFast}, func(ctx context.Context, _ *world, _ *client.Client, c *cache) {
			get(ctx, c)
		}, false},
		"Fresh": {stale, func(ctx context.Context, _ *world, _ *client.Client, c *cache) {
			get(client.Fresh(ctx), c)
			c.GetMany(client.Fresh(ctx), "k")
			c.Peek(client.Fresh(ctx), "k")
		}, false},
		"in a loader": {stale, func(ctx context.Context, w *world, raw *client.Client, c *cache) {
			load := func(ctx context.Context, _ string) (string, error) { return c.Get(ctx, "k") }
			outer := w.cacheOn(raw, options{Name: "outer", Loader: client.LoaderFunc[string, string](load)})
			outer.Get(ctx, "k")
		}, false},
		"plain reads": {stale, func(ctx context.Context, _ *world, raw *client.Client, _ *cache) {
			raw.Get(ctx, "c:k")
			raw.MGet(ctx, "c:k")
			raw.Do(ctx, "GET", "c:k")
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			withReplicas(t, func(w *world) {
				raw := w.forgetful()
				c := w.cacheOn(raw, tt.o)

				w.Freeze(w.Owner("c:k"))
				throughSilence(func() { tt.read(w.Context(), w, raw, c) })
				w.equal("a replica was asked", raw.Stats().Copies > 0, tt.wants)
				w.equal("a replica has answered", c.Stats().Answers[client.SourceCopy] > 0, tt.wants)
			})
		})
	}
}

func TestReplicaThatIsFurtherBehindThanMaxStaleDoesNotAnswer(t *testing.T) {
	withReplicas(t, func(w *world) {
		c := w.cacheOn(w.forgetful(), options{MaxStale: 200 * ms, Policy: client.FailFast})

		w.Freeze(w.Owner("c:k"))
		throughSilence(func() { w.fails(c, "k", client.ErrUnavailable) })
	})
}

func TestReplicaAnswersAWriterOnlyOnceItIsKnownToHaveTheWrite(t *testing.T) {
	writes := map[string]func(context.Context, *client.Client, *cache) error{
		"Set": func(ctx context.Context, _ *client.Client, c *cache) error { return c.Set(ctx, "k", "new") },
		"Refresh": func(ctx context.Context, _ *client.Client, c *cache) error {
			_, err := c.Refresh(ctx, "k")
			return err
		},
		"Do": func(ctx context.Context, raw *client.Client, _ *cache) error {
			_, err := raw.Do(ctx, "PEXPIRE", "c:k", 100_000)
			return err
		},
	}

	for name, write := range writes {
		for _, before := range []time.Duration{0, 3 * time.Second} {
			t.Run(name+" "+before.String()+" before", func(t *testing.T) {
				withReplicas(t, func(w *world) {
					raw := w.forgetful()
					c := w.cacheOn(raw, options{MaxStale: time.Minute, Policy: client.FailFast})
					w.ok(write(w.Context(), raw, c))
					pass(before)

					w.Freeze(w.Owner("c:k"))
					throughSilence(func() { c.Get(w.Context(), "k") })
					w.equal("a replica has answered", c.Stats().Answers[client.SourceCopy] > 0, before > 0)
				})
			})
		}
	}
}
