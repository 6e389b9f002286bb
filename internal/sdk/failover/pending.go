package failover

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

const (
	keysAtOnce  = 256
	settleAgain = 200 * time.Millisecond
)

// pendingDelete says that a side may hold a value from before this client's write. A delete settles
// it, unless the key has the written value or none. Until then no call uses the key there.
type pendingDelete struct {
	key    string
	digest uint64
	// sending is held by whoever sends the requests, so that no second delete follows a new write.
	sending chan struct{} // capacity 1
}

// addPending notes a pending delete, if there is room.
func (j *journal) addPending(side Side, key string, digest uint64) {
	j.pending[side].Add(key, &pendingDelete{key, digest, make(chan struct{}, 1)})
}

func (j *journal) pendingOf(side Side, key string) *pendingDelete {
	d, _ := j.pending[side].Get(key)
	return d
}

// settled removes d, but not a later pending delete of its key.
func (j *journal) settled(side Side, d *pendingDelete) {
	j.pending[side].RemoveIf(d.key, func(present *pendingDelete) bool { return present == d })
}

func (s *Switch) journalOf(key string) *journal { return s.journal(int(ring.SlotString(key))) }

func (s *Switch) appendPending(deletes []*pendingDelete, side Side, keys []string) []*pendingDelete {
	for _, key := range keys {
		if d := s.journalOf(key).pendingOf(side, key); d != nil {
			deletes = append(deletes, d)
		}
	}
	return deletes
}

// settle works off pending deletes, or waits for those who are doing so, and returns the failures by key. It
// takes at most twice the side's timeout.
func (s *Switch) settle(ctx context.Context, side Side, deletes ...*pendingDelete) map[string]respclient.Result {
	if len(deletes) == 0 {
		return nil
	}
	r, failures := s.o.Routers[side], map[string]respclient.Result{}
	bounded, cancel := context.WithTimeout(ctx, 2*r.Timeout())
	defer cancel()
	var mine, theirs []*pendingDelete
	for _, d := range deletes {
		select {
		case d.sending <- struct{}{}:
			mine = append(mine, d)
		default:
			theirs = append(theirs, d)
		}
	}
	s.send(bounded, side, failures, mine...)
	for _, d := range theirs {
		select {
		case d.sending <- struct{}{}:
			s.send(bounded, side, failures, d)
		case <-bounded.Done():
			failures[d.key] = respclient.GaveUp(ctx, r.Table().Addr(ring.SlotString(d.key)))
		}
	}
	return failures
}

// send sends the requests for pending deletes whose sending the caller holds, and releases it.
func (s *Switch) send(ctx context.Context, side Side, failures map[string]respclient.Result, held ...*pendingDelete) {
	var open []*pendingDelete
	var reqs []respclient.Request
	for _, d := range held {
		defer func() { <-d.sending }()
		switch {
		case s.journalOf(d.key).pendingOf(side, d.key) == nil:
		case d.digest == 0:
			open, reqs = append(open, d), append(reqs, request("DEL", d.key))
		default:
			open, reqs = append(open, d), append(reqs, request("GET", d.key))
		}
	}
	for len(open) > 0 {
		asked, sent := open, reqs
		open, reqs = nil, nil
		for i, res := range s.o.Routers[side].CallAll(ctx, sent) {
			switch d := asked[i]; {
			case sent[i].Read && !s.agrees(&res, d.digest):
				open, reqs = append(open, d), append(reqs, request("DEL", d.key))
			case res.Err != nil:
				failures[d.key] = res
			case isBusy(res.Value):
				failures[d.key] = respclient.Result{Addr: res.Addr, Err: fmt.Errorf("%w: %s", errs.ErrUnavailable, res.Value.Str)}
			default: // a user who may not delete must not lose the key for good
				s.o.Deleted(d.key)
				s.journalOf(d.key).settled(side, d)
			}
		}
	}
}

// isBusy reports whether the reply to a GET or DEL says that it must be sent again later.
func isBusy(v resp.Value) bool {
	if v.Kind != resp.Error {
		return false
	}

	reply := resp.ReplyError(v.Str)
	return reply.Code() == "BUSY" || errors.Is(replycode.Wrap(command.ByID(command.Del), reply), errs.ErrUnavailable)
}

func request(name, key string) respclient.Request {
	return respclient.Request{Slot: int(ring.SlotString(key)), Read: name == "GET", Bytes: resp.AppendCommandStrings(nil, name, key)}
}

// agrees tells whether a GET found nothing, or the value with that digest.
func (s *Switch) agrees(res *respclient.Result, digest uint64) bool {
	return res.Err == nil && (res.Value.IsNull() || s.digest(res.Value.Str) == digest)
}

// pending counts the pending deletes of the sides in use.
func (s *Switch) pending() (n int) {
	for i := range s.journals {
		n += s.journals[i].pending[s.plan().side(i)].Len()
	}
	return n
}

// settleInBackground works off the keys that no call asks for, since other clients read them too.
func (s *Switch) settleInBackground(ctx context.Context) {
	for await.Receive(ctx, s.backlog) {
		s.settleAll(ctx)
		for s.pending() > 0 && await.Sleep(ctx, settleAgain) {
			s.settleAll(ctx)
		}
	}
}

// settleAll goes on while it makes progress.
func (s *Switch) settleAll(ctx context.Context) {
	for progress := true; progress && ctx.Err() == nil; {
		var some [2][]*pendingDelete
		for i := range s.journals {
			side := s.plan().side(i)
			for _, e := range s.journals[i].pending[side].Sample(keysAtOnce / parts) {
				some[side] = append(some[side], e.Value)
			}
		}
		progress = len(s.settle(ctx, Primary, some[Primary]...))+len(s.settle(ctx, Standby, some[Standby]...)) < len(some[Primary])+len(some[Standby])
	}
}

// compare precedes a part's return. A SET of a key that the standby lacked can pass for a refill, and
// leave the primary's old value alone. So each key that was stored at the standby is to be deleted
// at the primary, if that has neither that value nor the standby's present one.
func (s *Switch) compare(ctx context.Context, part int) {
	j, stored := s.journals[part], []pendingDelete(nil)
	j.mu.Lock()
	for key, w := range j.writes(Standby) {
		if w.digest != 0 {
			stored = append(stored, pendingDelete{key: key, digest: w.digest})
		}
	}
	j.mu.Unlock()
	for some := range slices.Chunk(stored, keysAtOnce) {
		var reqs, doubts []respclient.Request
		var at []int
		for _, d := range some {
			reqs = append(reqs, request("GET", d.key))
		}
		primary := s.read(ctx, Primary, reqs)
		for i := range primary {
			if !s.agrees(&primary[i], some[i].digest) {
				doubts, at = append(doubts, reqs[i]), append(at, i)
			}
		}
		for n, standby := range s.read(ctx, Standby, doubts) {
			if i := at[n]; primary[i].Err != nil || standby.Value.Kind != resp.Bulk || !bytes.Equal(primary[i].Value.Str, standby.Value.Str) {
				j.addPending(Primary, some[i].key, some[i].digest)
			}
		}
	}
}

// doubt takes the place of compare when the standby has failed: every key that was stored there
// is to be deleted at the primary.
func (s *Switch) doubt() {
	for i := range s.journals {
		j := s.journals[i]
		j.mu.Lock()
		for key, w := range j.writes(Standby) {
			if w.digest != 0 && s.plan().side(i) == Standby {
				j.addPending(Primary, key, w.digest)
			}
		}
		j.mu.Unlock()
	}
}

// read has a deadline of its own, so that a timeout on large values does not count as a failure.
func (s *Switch) read(ctx context.Context, side Side, reqs []respclient.Request) []respclient.Result {
	ctx, cancel := context.WithTimeout(ctx, s.o.Routers[side].Timeout())
	defer cancel()
	return s.o.Routers[side].CallAll(ctx, reqs)
}
