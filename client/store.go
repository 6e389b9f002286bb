package client

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/sdk/failover"
	"github.com/ringcache/ringcache/internal/sdk/loader"
	"github.com/ringcache/ringcache/internal/transport/respclient"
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
	breakers breakers
	suspects chan suspect // capacity 1; more are dropped
	script   atomic.Bool  // the servers lack SET IFEQ
	ownKeys  bool         // readOwn applies
	pings    bool         // a failed call only raises a suspicion: see pingTimeout
}

// suspect is a call whose caller's deadline passed before the node's own time was up.
type suspect struct {
	permit permit
	slot   int
}

func (s *store) Read(ctx context.Context, key string, now time.Time, leeway loader.Leeway) loader.Reply {
	if s.ownKeys {
		if r, done := s.readOwn(ctx, key); done {
			return r
		}
	}
	buf := s.c.buffer()
	defer s.c.recycle(buf)
	buf.b = buf.b.begin(2).str(s.get(ctx, key, leeway.Near)).str(key)
	q := respclient.Request{Slot: int(ring.SlotString(key)), Read: true, Tolerant: true, Now: now, Bytes: buf.b}
	q.ReplicaAge = s.c.writes.narrow(uint16(q.Slot), leeway.Replica, now)
	p, ok := s.admit(q)
	if s.pings && s.breakers.count.Load() > 0 && s.breakers.isOpen(p.node) {
		ok = (q.ReplicaAge > 0) && s.c.routers[failover.Primary].HasCopy(uint16(q.Slot))
		q.Timeout = copyTimeout
	}
	res := respclient.Result{Addr: p.node, Err: errBreakerOpen}
	if ok {
		if s.c.standby == nil {
			res = s.c.routers[failover.Primary].Call(ctx, q)
		} else {
			res = s.c.standby.Call(ctx, q, key, failover.Effect{})
		}
		s.report(ctx, p, q, &res)
	}
	s.c.near(key).Saw(key, len(res.Value.Str))
	return s.reply(ctx, loader.Read, key, &res)
}

// get returns how to spell the GET of a key.
func (s *store) get(ctx context.Context, key string, mayLag bool) string {
	if !mayLag {
		return "GET"
	}
	return s.c.near(key).TypedGet(ctx)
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
	for side, r := range s.c.routers {
		if r != nil {
			s.c.parts[side].Follow(r)
		}
	}
	s.send(ctx, s.c.parts, ops, false)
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
		s.send(ctx, s.c.routers, ops, script)
		return
	}
	byNode := map[string][]int{}
	for i := range ops {
		node := s.c.owner(ring.SlotString(ops[i].Key))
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
		s.send(ctx, s.c.routers, sent, script)
		received, dead := 1, true
		for _, op := range sent {
			received += len(op.Data)
			dead = dead && errors.Is(op.Err, ErrTimeout)
		}
		limit = min(max(len(sent)*windowBytes/received, 1), maxWindow)
		first := sent[0]
		slot := ring.SlotString(first.Key)
		replica := first.Leeway.Replica > 0 && s.c.router(slot).ReadsCopy(slot) && first.Node == s.c.owner(slot)
		if dead && !replica {
			for i, op := range ops {
				ops[i].Reply = s.reply(ctx, op.Verb, op.Key, &respclient.Result{Addr: first.Node, Err: errors.Unwrap(first.Err)})
			}
			return
		}
	}
}

func (s *store) send(ctx context.Context, via failover.Routers, ops []loader.Op, script bool) {
	var admitted []*loader.Op
	var permits []permit
	var requests []respclient.Request
	var timeout time.Duration
	now := time.Now()
	if via == s.c.routers && loader.IsSecondLook(ctx) {
		timeout = loader.SecondLookTime
	}
	for i := range ops {
		op := &ops[i]
		q := respclient.Request{Slot: int(ring.SlotString(op.Key)), Read: op.Verb == loader.Read, Tolerant: true, Timeout: timeout}
		q.ReplicaAge = s.c.writes.narrow(uint16(q.Slot), op.Leeway.Replica, now)
		p, ok := s.admit(q)
		if !ok {
			op.Reply = s.reply(ctx, op.Verb, op.Key, &respclient.Result{Addr: p.node, Err: errBreakerOpen})
			continue
		}
		if op.Verb == loader.Read {
			q.Bytes = resp.AppendCommandStrings(nil, s.get(ctx, op.Key, op.Leeway.Near), op.Key)
		} else {
			q.Bytes = resp.AppendCommand(nil, op.Command(script)...)
		}
		admitted, permits, requests = append(admitted, op), append(permits, p), append(requests, q)
	}
	var results []respclient.Result
	switch {
	case s.c.standby != nil:
		results = s.c.standby.CallAll(ctx, via, requests, func(i int) ([]string, failover.Effect) {
			return []string{admitted[i].Key}, s.effect(admitted[i])
		})
	case len(requests) == 1:
		results = append(results, via[failover.Primary].Call(ctx, requests[0]))
	default:
		results = via[failover.Primary].CallAll(ctx, requests)
	}
	for i, op := range admitted {
		s.report(ctx, permits[i], requests[i], &results[i])
		op.Reply = s.reply(ctx, op.Verb, op.Key, &results[i])
	}
}

func (s *store) effect(op *loader.Op) failover.Effect {
	switch {
	case op.Verb == loader.Delete:
		return failover.Changes()
	case op.StoresAnswer():
		return s.c.standby.Stores(op.Value)
	}
	return failover.Effect{}
}

func (s *store) reply(ctx context.Context, verb loader.Verb, key string, res *respclient.Result) loader.Reply {
	r := loader.ReplyOf(res.Value)
	r.Node, r.Copy = res.Addr, res.Copy
	r.Foreign = verb == loader.Read && res.Value.Kind == resp.Error && bytes.HasPrefix(res.Value.Str, []byte("WRONGTYPE"))
	if res.Err != nil || res.Value.Kind == resp.Error && !r.Foreign {
		names := [...]string{loader.Read: "GET", loader.Write: "SET", loader.Swap: "SET", loader.Delete: "DEL"}
		r.Err = failure(names[verb], key, res)
		r.Silence = s.silence(ctx, res)
	}
	return r
}

// silence classifies a failure, after the breaker has been told of it.
func (s *store) silence(ctx context.Context, res *respclient.Result) loader.Silence {
	switch {
	case res.Err == errBreakerOpen:
		return loader.Silent
	case !errors.Is(res.Err, ErrTimeout), s.pings:
		return loader.NotSilent
	case s.breakers.isOpen(res.Addr), loader.IsSecondLook(ctx) && !pastDeadline(ctx):
		return loader.Silent
	}
	return loader.Late
}

func (s *store) SlotOwner(slot uint16) string { return s.c.owner(slot) }

// admit asks the breaker of the slot's owner. A read that goes to a replica passes anyway.
func (s *store) admit(q respclient.Request) (permit, bool) {
	r := s.c.router(uint16(q.Slot))
	p, ok := s.breakers.admit(r.Table().Addr(uint16(q.Slot)), q.Now)
	return p, ok || (q.Read && (q.ReplicaAge > 0) && r.ReadsCopy(uint16(q.Slot)))
}

// report tells the breaker how a call went.
func (s *store) report(ctx context.Context, p permit, q respclient.Request, res *respclient.Result) {
	v := inconclusive
	switch {
	case res.Addr != p.node || res.Copy:
	case res.Err == nil && q.Timeout > 0: // a node that needs a second look for every read is not well
	case res.Err == nil:
		v = alive
	case !respclient.Unanswered(res.Err):
	case !pastDeadline(ctx) && !s.pings:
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
	var tick <-chan time.Time
	if !s.pings { // pingUntilHeard does that work, so an idle program is not woken
		tick = time.Tick(time.Second)
	}
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick:
			if r := s.c.routers[failover.Primary]; r.Table().Addr(0) == "" {
				r.RefreshSoon() // after StartWhileDown
			}
			if s.breakers.count.Load() > 0 {
				for _, node := range s.breakers.nodes(1) {
					s.c.routers[s.c.sideOf(node)].RefreshSoon() // failures of parts do not ask for a new table
				}
				s.breakers.keepOnly(s.c.Nodes())
			}
		case x := <-s.suspects:
			if s.pings {
				if b := s.breakers.reserve(x.permit.node); b != nil {
					s.c.watchers.Go(func() { s.pingUntilHeard(ctx, x.permit.node, b) }) // ends with ctx at the latest
				}
				continue
			}
			q := respclient.Request{Slot: x.slot, Bytes: ping}
			res := s.c.router(uint16(x.slot)).Call(ctx, q)
			s.report(ctx, x.permit, q, &res)
		}
	}
}

// Nodes includes a cluster that is not in use, if it answers: it may have keys that the other lacks.
func (s *store) Nodes(ctx context.Context) (nodes []string, err error) {
	for i, r := range s.c.routers {
		if side := failover.Side(i); s.c.standby.Uses(side) {
			err = cmp.Or(err, r.Refresh(ctx))
		} else if !s.c.standby.Answers(side) || r.Refresh(ctx) != nil {
			continue
		}
		nodes = append(nodes, r.Nodes()...)
	}
	if len(nodes) == 0 && s.c.node != nil { // its table needs no refresh, which would have failed
		return nil, errors.New("the node knows no owner of slots; call again once it has joined")
	}
	slices.Sort(nodes)
	return nodes, err
}

// ByCluster is part of loader.Clusters, as is Cleared.
func (s *store) ByCluster(nodes []string) [][]string {
	sides := make([][]string, len(s.c.routers))
	for _, addr := range nodes {
		side := s.c.sideOf(addr)
		sides[side] = append(sides[side], addr)
	}
	return slices.DeleteFunc(sides, func(members []string) bool { return members == nil })
}

func (s *store) Cleared() {
	s.c.writes.noteAll()
	for _, n := range s.c.nears {
		n.WroteAll()
	}
}

func (s *store) DoNode(ctx context.Context, addr string, args ...string) (resp.Value, error) {
	v, err := s.c.parts[s.c.sideOf(addr)].DoNode(ctx, addr, resp.AppendCommandStrings(nil, args...))
	if err != nil || v.Kind == resp.Error {
		return resp.Value{}, failure(args[0], "", &respclient.Result{Value: v, Addr: addr, Err: err})
	}
	return v, nil
}
