package group

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/sdk/loader"
	"github.com/ringcache/ringcache/internal/sdk/nearcache"
)

const (
	maxJobs     = 16384
	collectTime = 2 * time.Second // how long a result waits for its asker
)

// job is a Get on behalf of another node.
type job struct {
	result    *loader.Result[[]byte] // nil while it runs; guarded by Group.mu
	collected chan struct{}          // closed by whoever takes the result
}

// askOwner has the owner of a key get its value.
func (g *Group) askOwner(ctx context.Context, key string) ([]byte, error) {
	addr, ticket := g.owner(key), strconv.FormatUint(rand.Uint64(), 16)
	name := strings.TrimSuffix(g.Cache.Name+"@"+g.Version(), "@") // an owner with another version declines
	giveUp := time.Now().Add(3 * g.Cache.LoadTimeout)             // the waits for a lease, a place and the loader
	for pause := loader.NextPoll(0); addr != "" && time.Now().Before(giveUp); pause = loader.NextPoll(pause) {
		v, err := g.node.CallAt(ctx, addr, "RC.LOAD", name, key, ticket, strconv.Itoa(loader.Nesting(ctx)))
		reply, _ := errors.AsType[resp.ReplyError](err)
		switch code, text, _ := strings.Cut(string(reply), " "); {
		case (code == replycode.LoadFailed || code == replycode.LoadShed) && g.standIn.may():
			return nil, loader.ErrNoDelegate
		case code == replycode.LoadFailed:
			return nil, fmt.Errorf("at %s: %s", addr, text)
		case code == replycode.LoadShed:
			return nil, fmt.Errorf("%w at %s: %s", errs.ErrShed, addr, text)
		case err != nil:
			return nil, loader.ErrNoDelegate
		case v.Kind == resp.Bulk:
			return v.Str, nil
		case v.Kind == resp.Null:
			return nil, errs.ErrNotFound
		case !await.Sleep(g.ctx, pause):
			return nil, errs.ErrClosed
		}
	}
	return nil, loader.ErrNoDelegate
}

// Serve answers RC.LOAD.
func (g *Group) Serve(key, ticket string, level int, w *resp.Writer) {
	switch r := g.poll(key, ticket, level); {
	case r == nil:
		w.Simple("PENDING")
	case r.Err == nil:
		w.Bulk(r.Value)
	case r.Err == errs.ErrNotFound:
		w.Null()
	case g.ctx.Err() != nil:
		w.Error("ERR the node is closing")
	default:
		code := replycode.LoadFailed
		if errors.Is(r.Err, errs.ErrShed) {
			code = replycode.LoadShed
		}
		w.Error(fmt.Sprintf("%s %.1024s", code, strings.Join(strings.Fields(r.Err.Error()), " ")))
	}
}

// poll starts the job of a ticket, or returns its result if it has one.
func (g *Group) poll(key, ticket string, level int) *loader.Result[[]byte] {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch j := g.jobs[ticket]; {
	case g.ctx.Err() != nil:
		return &loader.Result[[]byte]{Err: errs.ErrClosed}
	case j == nil && len(g.jobs) >= maxJobs:
		return &loader.Result[[]byte]{Err: fmt.Errorf("%w: %d loads for other nodes are waiting", errs.ErrShed, maxJobs)}
	case j == nil:
		j = &job{collected: make(chan struct{})}
		g.jobs[ticket] = j
		g.wg.Go(func() { g.run(j, key, ticket, level) }) // ends collectTime after its Get at the latest
	case j.result != nil:
		delete(g.jobs, ticket)
		close(j.collected)
		return j.result
	}
	return nil
}

func (g *Group) run(j *job, key, ticket string, level int) {
	// No answer of HotAge will do: the asker may have invalidated the key itself, and adds its own age.
	r := g.Cache.Get(loader.WithNesting(nearcache.ForLoader(g.ctx), level), key)
	countHit(r.Source, &g.LocalHits)
	g.mu.Lock()
	j.result = &r
	g.mu.Unlock()
	select {
	case <-j.collected:
	case <-g.ctx.Done():
	case <-time.After(collectTime):
		g.mu.Lock()
		delete(g.jobs, ticket)
		g.mu.Unlock()
	}
}
