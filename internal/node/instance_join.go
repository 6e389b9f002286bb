package node

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/node/setting"
)

// joinPatience is how long OpenInstance waits for the cluster under StartWhileDown.
const joinPatience = 2 * time.Second

// joining is a start that may outlast OpenInstance. A nil one does not.
type joining struct {
	ctx     context.Context // ends with Drain or Close
	cancel  context.CancelFunc
	running sync.WaitGroup
	failed  atomic.Pointer[error]
}

func newJoining(o *setting.Values) *joining {
	if !o.StartWhileDown {
		return nil
	}

	j := new(joining)
	j.ctx, j.cancel = context.WithCancel(context.Background())

	return j
}

// join brings the node into its cluster, or leaves that to the background.
func (r *Instance) join(ctx context.Context) error {
	if r.n.o.StandIn.Fill != nil {
		return r.startFilled(ctx)
	}

	j := r.joining
	if j == nil {
		return r.n.Start(ctx)
	}

	done := make(chan struct{})
	j.running.Go(func() { // ends with j.ctx
		defer close(done)
		if err := r.n.Start(j.ctx); err != nil && j.ctx.Err() == nil {
			j.failed.Store(&err)
			r.n.o.Logger.Error("this node cannot join, and will never own slots", "error", err)
		}
	})
	await.Within(ctx, joinPatience, done)

	return cmp.Or(j.failure(), ctx.Err())
}

// failure says why the node has given up, as after a wrong secret.
func (j *joining) failure() error {
	if j == nil || j.failed.Load() == nil {
		return nil
	}
	return *j.failed.Load()
}

func (j *joining) end() {
	if j != nil {
		j.cancel()
		j.running.Wait()
	}
}
