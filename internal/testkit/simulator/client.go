package simulator

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/ops/controlclient"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

const (
	// clientName is the place of clients and operators in the network.
	clientName = "client"
	// callWait is how long a client waits for the replies to one pipeline.
	callWait = 3 * time.Second
	// maxRounds bounds how often a client follows a redirect or tries again.
	maxRounds = 6
	// pipeline is how many commands a client has under way on one connection.
	pipeline = 512
)

// call is one command of a client, and what came of it.
type call struct {
	db       int
	args     []string
	reply    resp.Value
	by       *process // who has answered, or was asked last
	from, to time.Time
	answered bool
	unsure   bool // it was sent and not answered: it may be executed until to
}

func (c *call) ok() bool { return c.answered && c.reply.Kind != resp.Error }

func (c *call) refusedWith(code string) bool {
	return c.answered && c.reply.Kind == resp.Error && strings.HasPrefix(c.reply.Text(), code)
}

// ask sends one command to one node.
func (w *world) ask(p *process, args ...string) *call {
	c := &call{args: args}
	w.send(p, []*call{c}, false)
	return c
}

// route sends commands of distinct keys as a cluster client does that knows only entry.
func (w *world) route(entry *process, calls []*call) {
	// Most clients let a node hold their commands while a slot moves; the SDK tries again itself.
	triesAgain := w.rnd.IntN(2) == 0
	for part := range slices.Chunk(calls, pipeline) {
		next := map[*process][]*call{entry: part}
		for round := 0; round < maxRounds && len(next) > 0; round++ {
			var wg sync.WaitGroup
			for p, some := range next {
				wg.Go(func() { w.send(p, some, triesAgain) }) // ends within callWait
			}
			wg.Wait()
			next = w.redirect(part)
			if round > 0 && len(next) > 0 {
				pass(time.Duration(round) * 20 * time.Millisecond)
			}
		}
	}
}

// redirect sorts the calls that were not executed by where to send them next.
func (w *world) redirect(calls []*call) map[*process][]*call {
	w.mu.Lock()
	defer w.mu.Unlock()
	next, all := map[*process][]*call{}, w.all()
	for _, c := range calls {
		if c.refusedWith("TRYAGAIN") {
			next[c.by] = append(next[c.by], c)
		} else if c.refusedWith("MOVED") {
			addr := strings.Fields(c.reply.Text())[2]
			if i := slices.IndexFunc(all, func(p *process) bool { return p.addr() == addr }); i >= 0 {
				next[all[i]] = append(next[all[i]], c)
			}
		}
	}
	return next
}

// send pipelines commands on new connections, one for each database.
func (w *world) send(p *process, calls []*call, triesAgain bool) {
	var wg sync.WaitGroup
	for db := range databases {
		if some := slices.DeleteFunc(slices.Clone(calls), func(c *call) bool { return c.db != db }); len(some) > 0 {
			wg.Go(func() { w.sendIn(db, p, some, triesAgain) }) // ends within callWait
		}
	}
	wg.Wait()
}

func (w *world) sendIn(db int, p *process, calls []*call, triesAgain bool) {
	ctx, cancel := context.WithTimeout(context.Background(), callWait)
	defer cancel()
	conn, err := respclient.Dial(ctx, p.addr(), respclient.Options{Dialer: w.net.Dialer(clientName), DB: db, TryAgain: triesAgain, StallAfter: callWait})
	if err != nil {
		for _, c := range calls {
			c.answered = false
		}
		return
	}
	defer conn.Close()
	var wg sync.WaitGroup
	for _, c := range calls {
		wg.Go(func() { // ends with ctx
			c.by, c.from = p, time.Now()
			reply, err := conn.Do(ctx, resp.AppendCommandStrings(nil, c.args...))
			c.reply, c.to, c.answered = reply, time.Now(), err == nil
			var failure *respclient.Error
			c.unsure = errors.As(err, &failure) && failure.Sent || c.refusedWith(replycode.Unavailable)
			if c.unsure { // a node holds each command of the pipeline for a second at most
				c.to = c.to.Add(time.Duration(len(calls)) * time.Second)
			}
		})
	}
	wg.Wait()
}

// stopAll is the client's part of `ringcache cluster stop`.
func (w *world) stopAll(leader *process, keep bool) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	c, err := controlclient.NewClient(respclient.Options{Dialer: w.net.Dialer(clientName)}, leader.addr())
	if err != nil {
		return err
	}
	defer c.Close()
	_, _, err = c.Stop(ctx, keep)
	return err
}
