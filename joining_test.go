package ringcache

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

// lateSeeds is a Discovery that is down until it has been given a seed.
type lateSeeds struct{ atomic.Pointer[string] }

func (d *lateSeeds) Seeds(context.Context) ([]string, error) {
	if seed := d.Load(); seed != nil {
		return []string{*seed}, nil
	}
	return nil, errors.New("the registry is down")
}

func TestOpenFailedWhileDiscoveryWasDown(t *testing.T) {
	for _, then := range []string{"joins", "is refused", "stops"} {
		t.Run(then, func(t *testing.T) {
			t.Parallel()
			seeds := new(lateSeeds)
			n := open(t, Options{Addr: "127.0.0.1:0", MaxMemory: 8 << 20, Discovery: seeds, JoinTimeout: time.Second, StartWhileDown: true})

			c := &groupCluster{T: t}
			g, err := NewGroup(n, "g", func(context.Context, string) ([]byte, error) { return []byte("row"), nil })
			c.ok(err)
			c.gets(g, "k", "row")
			if n.Ready() == nil || n.n.Serving(0) {
				t.Error("the node serves before it has joined")
			}
			if err := g.Clear(t.Context()); !errors.Is(err, ErrUnavailable) {
				t.Errorf("Clear has reached nobody, and says %v", err)
			}

			if then == "stops" {
				c.ok(n.Drain(t.Context()))
				return
			}

			var want error
			o := Options{Addr: "127.0.0.1:0", MaxMemory: 8 << 20}
			if then == "is refused" {
				o.ClusterName = "another"
				want = ErrMismatch
			}
			seeds.Store(new(open(t, o).Addr()))

			c.ok(proc.Poll(t.Context(), time.Minute, func(context.Context) error {
				if err := n.Ready(); !errors.Is(err, want) {
					return errors.Join(err, errors.New("not yet"))
				}
				return nil
			}))
			c.gets(g, "k", "row")
		})
	}
}
