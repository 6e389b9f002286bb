package client

import (
	"bytes"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/link"
	"github.com/ringcache/ringcache/internal/loader"
	"github.com/ringcache/ringcache/internal/resp"
	"github.com/ringcache/ringcache/internal/ring"
)

// partsTimeout is the least deadline for one window of parts of a large value.
const partsTimeout = time.Second

// A large batch goes to each node in windows, each with a Timeout of its own.
const (
	firstWindow = 64 // operations, while the size of replies is unknown
	maxWindow   = 256
	windowBytes = 512 << 10
)

// store is the cluster as typed caches reach it: behind circuit breakers, and with
// separate connections for the parts of large values. It implements loader.Store.
type store struct {
	c        *Client
	parts    *link.Router
	breakers breakers
	suspects chan suspect // capacity 1; more are dropped
	script   atomic.Bool  // the servers lack SET IFEQ
}

// suspect is a call whose caller's deadline passed before the node's own time was up.
type suspect struct {
	permit permit
	slot   int
}

func (s *store) Read(ctx context.Context, key string, now time.Time) loader.Reply {
	buf := s.c.buffer()
	defer s.c.recycle(buf)
	buf.b = buf.b.begin(2).str("GET").str(key)
	q := link.Request{Slot: int(ring.SlotString(key)), Read: true, Tolerant: true, Now: now, Bytes: buf.b}
	p, ok := s.admit(q)
	res := link.Result{Addr: p.node, Err: errBreakerOpen}
	if ok {
		res = s.c.router.Call(ctx, q)
		s.report(ctx, p, q, &res)
	}
	s.c.near.Saw(key, len(res.Value.Str))
	return storeReply(loader.Read, key, &res)
}

func (s *store) Do(ctx context.Context, ops []loader.Op) {
	defer s.c.tellNear(ops)
	script := s.script.Load()
	s.sendAll(ctx, ops, script)
	var again []loader.Op
	var at []int
	for i, op := range ops {
		if e, _ := errors.AsType[ServerError](op.Err); e == "ERR syntax error" && op.Old != nil && !script {
			again, at = append(again, op), append(at, i)
		}
	}
	if again != nil {
		s.script.Store(true)
		s.sendAll(ctx, again, true)
		for n, i := range at {
			ops[i] = again[n]
		}
	}
}

func (s *store) DoParts(ctx context.Context, ops []loader.Op) {
	s.parts.Follow(s.c.router)
	s.send(ctx, s.parts, ops, false)
}

// window returns how many of ops to send together: at least one, at most limit.
func window(ops []loader.Op, limit int) (n int) {
	for size := 0; n < min(len(ops), limit) && size < windowBytes; n++ {
		size += len(ops[n].Key) + len(ops[n].Old) + len(ops[n].Value)
	}
	return n
}

// sendAll sends any number of ops. No node waits for another.
func (s *store) sendAll(ctx context.Context, ops []loader.Op, script bool) {
	if window(ops, firstWindow) == len(ops) {
		s.send(ctx, s.c.router, ops, script)
		return
	}
	table, byNode := s.c.router.Table(), map[string][]int{}
	for i := range ops {
		node := table.Addr(ring.SlotString(ops[i].Key))
		byNode[node] = append(byNode[node], i)
	}
	var wg sync.WaitGroup
	for _, at := range byNode {
		wg.Go(func() { // ends with its last window
			own := make([]loader.Op, len(at))
			for n, i := range at {
				own[n] = ops[i]
			}
			s.sendWindows(ctx, own, script)
			for n, i := range at {
				ops[i].Reply = own[n].Reply
			}
		})
	}
	wg.Wait()
}

// sendWindows sends the ops of one node. After a window without any answer the rest fail
// unsent, unless a replica takes over, so a dead node costs one Timeout.
func (s *store) sendWindows(ctx context.Context, ops []loader.Op, script bool) {
	for limit := firstWindow; len(ops) > 0; {
		sent := ops[:window(ops, limit)]
		ops = ops[len(sent):]
		s.send(ctx, s.c.router, sent, script)
		received, dead := 1, true
		for _, op := range sent {
			received += len(op.Data)
			dead = dead && errors.Is(op.Err, ErrTimeout)
		}
		limit = min(max(len(sent)*windowBytes/received, 1), maxWindow)
		first := sent[0]
		replica := first.Verb == loader.Read && s.c.router.ReadsCopy(ring.SlotString(first.Key)) &&
			first.Node == s.c.router.Table().Addr(ring.SlotString(first.Key))
		if dead && !replica {
			for i, op := range ops {
				ops[i].Reply = storeReply(op.Verb, op.Key, &link.Result{Addr: first.Node, Err: errors.Unwrap(first.Err)})
			}
			return
		}
	}
}

func (s *store) send(ctx context.Context, router *link.Router, ops []loader.Op, script bool) {
	var admitted []*loader.Op
	var permits []permit
	var requests []link.Request
	for i := range ops {
		op := &ops[i]
		q := link.Request{Slot: int(ring.SlotString(op.Key)), Read: op.Verb == loader.Read, Tolerant: true}
		p, ok := s.admit(q)
		if !ok {
			op.Reply = storeReply(op.Verb, op.Key, &link.Result{Addr: p.node, Err: errBreakerOpen})
			continue
		}
		q.Bytes = resp.AppendCommand(nil, op.Command(script)...)
		admitted, permits, requests = append(admitted, op), append(permits, p), append(requests, q)
	}
	var results []link.Result
	if len(requests) == 1 {
		results = append(results, router.Call(ctx, requests[0]))
	} else {
		results = router.CallAll(ctx, requests)
	}
	for i, op := range admitted {
		s.report(ctx, permits[i], requests[i], &results[i])
		op.Reply = storeReply(op.Verb, op.Key, &results[i])
	}
}

func storeReply(verb loader.Verb, key string, res *link.Result) loader.Reply {
	r := loader.ReplyOf(res.Value)
	r.Node, r.Copy = res.Addr, res.Copy
	r.Foreign = verb == loader.Read && res.Value.Kind == resp.Error && bytes.HasPrefix(res.Value.Str, []byte("WRONGTYPE"))
	if res.Err != nil || res.Value.Kind == resp.Error && !r.Foreign {
		names := [...]string{loader.Read: "GET", loader.Write: "SET", loader.Swap: "SET", loader.Delete: "DEL"}
		r.Err = failure(names[verb], key, res)
	}
	return r
}

// admit asks the breaker of the slot's owner. A read that goes to a replica passes anyway.
func (s *store) admit(q link.Request) (permit, bool) {
	p, ok := s.breakers.admit(s.c.router.Table().Addr(uint16(q.Slot)), q.Now)
	return p, ok || q.Read && s.c.router.ReadsCopy(uint16(q.Slot))
}

// report tells the breaker how a call went.
func (s *store) report(ctx context.Context, p permit, q link.Request, res *link.Result) {
	v := inconclusive
	switch {
	case res.Addr != p.node || res.Copy:
	case res.Err == nil:
		v = alive
	case !link.Unanswered(res.Err):
	case !pastDeadline(ctx):
		v = unreachable
	default:
		select {
		case s.suspects <- suspect{p, q.Slot}:
			return
		default:
		}
	}
	s.breakers.report(p, v, res.Err)
}

func pastDeadline(ctx context.Context) bool {
	d, ok := ctx.Deadline()
	return ok && !time.Now().Before(d)
}

// watch looks after the breakers until ctx ends. A caller's short deadline proves nothing
// about a node, yet if all deadlines are short a hung node must still be found: so each
// suspect is pinged with the full timeout.
func (s *store) watch(ctx context.Context) {
	ping := resp.AppendCommandStrings(nil, "PING")
	for tick := time.Tick(time.Second); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick:
			if s.breakers.count.Load() > 0 {
				s.c.router.RefreshSoon() // failures of parts do not ask for a new table
				s.breakers.keepOnly(s.c.Nodes())
			}
		case x := <-s.suspects:
			q := link.Request{Slot: x.slot, Bytes: ping}
			res := s.c.router.Call(ctx, q)
			s.report(ctx, x.permit, q, &res)
		}
	}
}

func (s *store) Nodes(ctx context.Context) ([]string, error) {
	err := s.c.router.Refresh(ctx)
	return s.c.Nodes(), err
}

func (s *store) DoNode(ctx context.Context, addr string, args ...string) (resp.Value, error) {
	v, err := s.parts.DoNode(ctx, addr, resp.AppendCommandStrings(nil, args...))
	if err != nil || v.Kind == resp.Error {
		return resp.Value{}, failure(args[0], "", &link.Result{Value: v, Addr: addr, Err: err})
	}
	return v, nil
}
