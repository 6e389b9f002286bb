package transfer

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/changes"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// pair is a giver, with a slot that is exported to a taker, which serves it and has a
// window. Calls take as long as delay and batches say, half of it for the answer.
type pair struct {
	tb            testing.TB
	giver, taker  *Transfer
	slot          uint16
	from, to      handoff.Export
	mu            sync.Mutex
	delay, batch  time.Duration
	takes, manies int
	told          []handoff.Range
	fail          error // of every call
	lend          bool  // begin lends the entries
}

func newEngine(tb testing.TB, o engine.Options) *engine.Engine {
	tb.Helper()
	o.Now = func() int64 { return time.Now().UnixMilli() }
	o.NoBackground = true
	if o.MaxBytes == 0 {
		o.MaxBytes = 16 << 20
	}
	o.Shards = 1
	e, err := engine.New(o)
	if err != nil {
		tb.Fatal(err)
	}
	e.TrackChanges()
	tb.Cleanup(func() {
		if err := e.Close(); err != nil {
			tb.Error(err)
		}
	})
	return e
}

// newPair makes a pair that has not begun: fill the giver, then begin.
func newPair(tb testing.TB) *pair {
	p := &pair{tb: tb, slot: 9, delay: time.Millisecond, batch: time.Millisecond,
		from: exportTo(peer(0, 1), 5), to: exportTo(peer(1, 1), 5)}
	p.giver = New(Options{Engine: newEngine(tb, engine.Options{Seed: 1}), Boot: 1, OnImported: p.imported})
	p.taker = New(Options{Engine: newEngine(tb, engine.Options{Seed: 2}), Boot: 1, Send: p.send})
	p.taker.SetPaused(true)
	p.giver.SetServing(p.slot, true)
	return p
}

func (p *pair) close() {
	p.taker.Close()
	p.giver.Close()
}

func (p *pair) set(key, value string, ttl time.Duration) {
	p.tb.Helper()
	deadline := int64(0)
	if ttl > 0 {
		deadline = time.Now().Add(ttl).UnixMilli()
	}
	if err := p.giver.eng.Set(p.slot, []byte(key), []byte(value), deadline); err != nil {
		p.tb.Fatal(err)
	}
}

func (p *pair) begin() {
	p.beginWith(p.source())
}

// beginWith exports the slot, and has the taker serve it with a window.
func (p *pair) beginWith(sources ...handoff.Import) {
	p.giver.SetServing(p.slot, false)
	p.giver.Export(p.slot, p.to, p.lend, false)
	p.taker.Import(p.slot, sources)
	p.taker.SetServing(p.slot, true)
}

// source is the giver, none of whose entries is outdated.
func (p *pair) source() handoff.Import {
	return handoff.Import{From: p.from, Judge: judgeOf(0), Copy: reconcile.Copy{Marks: reconcile.Lent.If(p.lend)}}
}

// judgeOf is for a copy that has missed one change of each key.
func judgeOf(kind changes.Kind, keys ...string) *changes.Judge {
	writer := changes.Writer{Process: 1, Since: 1}
	own := new(changes.History)
	own.Advance(writer, 2)

	later := own.Clone()
	for _, key := range keys {
		later.Note(writer, 3, changes.Record{Key: uint64(engine.Fingerprint([]byte(key))), Kind: kind})
	}

	return own.JudgedBy(later)
}

// done is what the source was told of.
func (p *pair) done() []handoff.Range {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.told)
}

// slow sets how long a call and a batch take.
func (p *pair) slow(call, batch time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.delay, p.batch = call, batch
}

// wait passes half of a call, or of a batch.
func (p *pair) wait(ctx context.Context, of *time.Duration) error {
	p.mu.Lock()
	d := *of
	p.mu.Unlock()
	select {
	case <-time.After(d / 2):
		p.mu.Lock()
		defer p.mu.Unlock()
		return p.fail
	case <-ctx.Done():
		return ctx.Err()
	}
}

// send carries a command to the giver.
func (p *pair) send(ctx context.Context, _ handoff.Peer, urgent bool, args [][]byte, space *resp.Space) (resp.Value, error) {
	calls, delay := &p.manies, &p.batch
	if urgent {
		calls, delay = &p.takes, &p.delay
	} else if string(args[0]) != "RC.BATCH" {
		return p.serve(p.to.Peer, args), nil
	}
	p.mu.Lock()
	*calls++
	p.mu.Unlock()
	if err := p.wait(ctx, delay); err != nil {
		return resp.Value{}, err
	}
	v := p.serve(p.to.Peer, args)
	return space.Clone(v), p.wait(ctx, delay)
}

func (p *pair) serve(by handoff.Peer, args [][]byte) resp.Value {
	w := resp.Writer{Proto: 2}
	p.giver.Serve(by.ID, command.Lookup(args[0]), args, &w)
	v, _, err := new(resp.ReplyParser).Next(w.Buf, nil)
	if err != nil {
		p.tb.Errorf("%q: %v", w.Buf, err)
	}
	return v
}

// refuses tells whether the giver refuses the key k.
func (p *pair) refuses(c handoff.Export) bool {
	v := p.serve(c.Peer, bytes.Fields(fmt.Appendf(nil, "RC.TAKE %d %d %d k", p.slot, c.Peer.Boot, c.Ask)))
	return strings.HasPrefix(v.Text(), replycode.NotExported)
}

func (p *pair) imported(_ handoff.Export, ranges, _ []handoff.Range) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.told = append(p.told, ranges...)
}

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func pass(d time.Duration) { <-time.After(d) }

func peer(i byte, boot uint64) handoff.Peer {
	return handoff.Peer{ID: topology.NodeID{i + 1}, Boot: boot}
}

func exportTo(p handoff.Peer, ask uint64) handoff.Export { return handoff.Export{Peer: p, Ask: ask} }

// pullWait is the patience of get.
const pullWait = 10 * time.Millisecond

// get is a GET: it pulls, then reads.
func (p *pair) get(key string) string {
	p.tb.Helper()
	if w := p.taker.Window(p.slot); w != nil {
		tx := p.taker.eng.LockAny(p.slot)
		untouched := tx.Untouched([]byte(key))
		tx.Unlock()
		if untouched {
			p.taker.Pull(w, [][]byte{[]byte(key)}, pullWait)
		}
	}
	v, _, err := p.taker.eng.Get(p.slot, []byte(key), nil)
	switch err {
	case nil:
		return string(v)
	case errs.ErrNotFound:
		return ""
	}
	p.tb.Fatal(err)
	return ""
}

func (p *pair) want(key, value string) {
	p.tb.Helper()
	if got := p.get(key); got != value {
		p.tb.Fatalf("%s is %q, want %q", key, got, value)
	}
}

// within runs a test of a pair in virtual time.
func within(t *testing.T, fn func(t *testing.T, p *pair)) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t)
		defer p.close()
		fn(t, p)
	})
}

func TestPull(t *testing.T) {
	within(t, func(t *testing.T, p *pair) {
		p.set("k", "v", 0)
		p.begin()
		p.want("k", "v")
		if n := p.giver.Keys(p.slot); n != 1 {
			t.Errorf("the giver has %d keys, want it to keep the one that was fetched", n)
		}
		p.want("none", "")
		p.want("none", "")
		if p.takes != 2 {
			t.Errorf("%d calls: a key that the source does not have was asked for again", p.takes)
		}
		if f := p.taker.Figures(); f.Pulled != 1 || f.Missed != 1 || f.Pulls != 2 || f.Timeouts != 0 {
			t.Errorf("%+v", f)
		}
	})
}

// TestDeclineKeepsTheWindow: what is being taken over is not declined by an export of the
// same export that comes again; another one is.
func TestDeclineKeepsTheWindow(t *testing.T) {
	within(t, func(t *testing.T, p *pair) {
		p.set("k", "v", 0)
		p.begin()
		p.taker.Decline(p.slot, p.from)
		<-time.After(time.Second)
		if told := p.done(); len(told) != 0 {
			t.Errorf("the source was told that %v is done", told)
		}
		p.want("k", "v")
		p.taker.Decline(p.slot, exportTo(p.from.Peer, p.from.Ask+1))
		<-time.After(time.Second)
		if told := p.done(); len(told) != 1 {
			t.Errorf("the source was told %v", told)
		}
	})
}

func TestRequestsShareAFlight(t *testing.T) {
	within(t, func(t *testing.T, p *pair) {
		p.set("k", "v", 0)
		p.begin()
		var wg sync.WaitGroup
		for range 20 {
			wg.Go(func() {
				if v := p.get("k"); v != "v" {
					t.Errorf("k is %q", v)
				}
			})
		}
		wg.Wait()
		if p.takes != 1 {
			t.Errorf("%d calls", p.takes)
		}
	})
}

// TestRequestWhileBatchIsUnderWay: a batch has the key, and a request asks for it meanwhile.
func TestRequestWhileBatchIsUnderWay(t *testing.T) {
	within(t, func(t *testing.T, p *pair) {
		for range 3 { // a hot key comes with the first batch
			p.set("k", "v", 0)
		}
		p.begin()
		p.slow(time.Millisecond, 8*time.Millisecond)
		p.taker.SetPaused(false)
		pass(5*time.Millisecond + 1)
		p.want("k", "v")
	})
}

// TestFlightOutlivesEmptySource: a batch finds the source empty while the last key
// is on its way: the window stays open for it.
func TestFlightOutlivesEmptySource(t *testing.T) {
	within(t, func(t *testing.T, p *pair) {
		p.set("k", "v", 0)
		p.begin()
		p.slow(8*time.Millisecond, 2*time.Millisecond)
		got := make(chan string, 1)
		go func() { got <- p.get("k") }()
		pass(5 * time.Millisecond) // it is handed over
		p.taker.SetPaused(false)
		if v := <-got; v != "v" {
			t.Fatalf("k is %q", v)
		}
		pass(100 * time.Millisecond)
		if p.taker.Open() {
			t.Error("the window is still open")
		}
	})
}

// TestLateAnswers: an answer that comes after the request has gone on is used, but
// only if the key was not touched and the window is the same.
func TestLateAnswers(t *testing.T) {
	for name, tc := range map[string]struct {
		event func(p *pair)
		want  string
	}{
		"nothing happened": {func(*pair) {}, "old"},
		"written":          {func(p *pair) { _ = p.taker.eng.Set(p.slot, []byte("k"), []byte("new"), 0) }, "new"},
		"deleted":          {func(p *pair) { _, _ = p.taker.eng.Delete(p.slot, []byte("k")) }, ""},
		"flushed":          {func(p *pair) { p.taker.eng.Flush() }, ""},
		"another window": {func(p *pair) {
			p.from.Ask++
			p.taker.EndImports(p.slot)
			p.taker.Import(p.slot, []handoff.Import{p.source()})
		}, ""},
		"dropped": {func(p *pair) { p.taker.DropSlot(p.slot, handoff.NotHandedOver) }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			within(t, func(t *testing.T, p *pair) {
				p.set("k", "old", 0)
				p.begin()
				p.slow(100*time.Millisecond, time.Millisecond)
				began := time.Now()
				p.want("k", "")
				if d := time.Since(began); d != pullWait {
					t.Errorf("the request waited %v", d)
				}
				tc.event(p)
				pass(200 * time.Millisecond)
				v, _, _ := p.taker.eng.Get(p.slot, []byte("k"), nil)
				if string(v) != tc.want {
					t.Errorf("k is %q, want %q", v, tc.want)
				}
			})
		})
	}
}

// TestOnlyTheExport: the source answers nobody but the process and the Ask that
// the slot was exported to, and not while it serves the slot.
func TestOnlyTheExport(t *testing.T) {
	within(t, func(t *testing.T, p *pair) {
		p.set("k", "v", 0)
		p.begin()
		for name, c := range map[string]handoff.Export{
			"another Ask":     exportTo(p.to.Peer, 6),
			"another process": exportTo(peer(1, 2), 5),
			"another node":    exportTo(peer(2, 1), 5),
		} {
			if !p.refuses(c) {
				t.Errorf("%s is not refused", name)
			}
		}
		p.giver.SetServing(p.slot, true)
		if !p.refuses(p.to) {
			t.Error("not refused while served")
		}
		p.giver.SetServing(p.slot, false)
		p.giver.DropSlot(p.slot, handoff.NotHandedOver)
		p.want("k", "")
		pass(time.Second)
		if p.taker.Open() {
			t.Error("the window is open after the source has refused")
		}
	})
}

// TestTimeToLive: it never grows on the way, however long that takes.
func TestTimeToLive(t *testing.T) {
	for _, unasked := range []bool{false, true} {
		within(t, func(t *testing.T, p *pair) {
			p.set("k", "v", time.Second)
			p.set("short", "v", 30*time.Millisecond)
			deadline := time.Now().Add(time.Second).UnixMilli()
			p.begin()
			p.slow(40*time.Millisecond, 40*time.Millisecond)
			if unasked {
				p.taker.SetPaused(false)
			} else {
				p.get("k")
				p.get("short")
			}
			pass(100 * time.Millisecond)
			_, got, err := p.taker.eng.Get(p.slot, []byte("k"), nil)
			if err != nil || got > deadline || got < deadline-40 {
				t.Errorf("unasked %v: it lives until %d, want %d at most (%v)", unasked, got, deadline, err)
			}
			if _, _, err := p.taker.eng.Get(p.slot, []byte("short"), nil); err == nil {
				t.Error("a key came to life after its end")
			}
		})
	}
}

// TestTransferAll: everything comes unasked, then the giver hears that it may drop them.
func TestTransferAll(t *testing.T) {
	within(t, func(t *testing.T, p *pair) {
		const keys = 3000
		p.taker.SetRate(FloorRate, 0)
		for i := range keys {
			p.set(fmt.Sprint("k", i), fmt.Sprint(i), 0)
		}
		p.begin()
		p.taker.SetPaused(false)
		began := time.Now()
		for p.taker.Open() && time.Since(began) < time.Minute {
			pass(10 * time.Millisecond)
			if cs := p.taker.Changes(); len(cs) == 1 && (cs[0].Kind != Importing || cs[0].Slots != 1 || cs[0].Keys > keys) {
				t.Fatalf("%+v", cs)
			}
		}
		took := time.Since(began)
		if rate := keys / took.Seconds(); rate > FloorRate*1.1 || rate < FloorRate*0.7 {
			t.Errorf("%.0f keys/s in %v", rate, took)
		}
		pass(time.Second)
		if n := p.taker.Keys(p.slot); (n != keys) || (p.giver.Keys(p.slot) != keys) {
			t.Errorf("%d keys came, %d stayed", n, p.giver.Keys(p.slot))
		}
		if f := p.taker.Figures(); f.Moved != keys || f.Windows != 0 || f.MovedBytes == 0 || len(p.taker.Changes()) != 0 {
			t.Errorf("%+v", f)
		}
		if g := p.giver.Figures(); g.Given != keys {
			t.Errorf("%+v", g)
		}
		if len(p.told) != 1 || p.told[0] != (handoff.Range{First: p.slot, Last: p.slot}) {
			t.Errorf("the source was told of %v", p.told)
		}
	})
}

// TestHottestFirst: what is read often comes before what is not.
func TestHottestFirst(t *testing.T) {
	const hot = 16

	within(t, func(t *testing.T, p *pair) {
		for i := range 200 {
			p.set(fmt.Sprint("k", i), "v", 0)
		}
		for range 5 {
			for i := range hot {
				if _, _, err := p.giver.eng.Get(p.slot, fmt.Append(nil, "k", i*7), nil); err != nil {
					t.Fatal(err)
				}
			}
		}
		p.begin()
		p.taker.SetRate(1, 0) // a second for a key: only the first batch
		p.taker.SetPaused(false)
		pass(10 * time.Millisecond)
		for i := range hot {
			if _, _, err := p.taker.eng.Get(p.slot, fmt.Append(nil, "k", i*7), nil); err != nil {
				t.Errorf("k%d is not among the first %d that came", i*7, p.taker.Keys(p.slot))
			}
		}
		if n := p.taker.Keys(p.slot); n != hot {
			t.Errorf("%d keys came", n)
		}
	})
}

// TestFailedCalls: a source that fails is asked again, and the window ends when it
// is not a member any more.
func TestFailedCalls(t *testing.T) {
	within(t, func(t *testing.T, p *pair) {
		p.set("k", "v", 0)
		p.fail = errs.ErrUnavailable
		p.begin()
		p.taker.SetPaused(false)
		p.want("k", "")
		pass(10 * time.Second)
		if p.manies < 8 || p.manies > 20 {
			t.Errorf("%d batches in 10 s", p.manies)
		}
		p.taker.Adopted(&handoff.Targets{Members: []handoff.Peer{peer(0, 1), peer(1, 1)}})
		if !p.taker.Open() {
			t.Error("the window ended while its source is a member")
		}
		p.taker.Adopted(&handoff.Targets{Members: []handoff.Peer{peer(0, 2), peer(1, 1)}})
		if p.taker.Open() {
			t.Error("the window is open to a process that is gone")
		}
		p.want("k", "")
	})
}

// TestTransferRandom: two that move keys while clients write, delete and read at
// the taker. A read finds the latest value or none, and none only if it was deleted
// or its answer came too late.
func TestTransferRandom(t *testing.T) {
	for seed := range uint64(60) {
		within(t, func(t *testing.T, p *pair) {
			r := rand.New(rand.NewPCG(seed, 3))
			const keys = 40
			latest := map[string]string{}
			name := func() string { return fmt.Sprint("k", r.IntN(keys)) }
			for i := range keys {
				k := fmt.Sprint("k", i)
				p.set(k, "old "+k, 0)
				latest[k] = "old " + k
			}
			p.begin()
			lost := 0
			for step := range 300 {
				p.slow(time.Duration(r.IntN(25))*time.Millisecond, time.Duration(r.IntN(25))*time.Millisecond)
				k := name()
				switch n := r.IntN(12); {
				case n == 0:
					latest[k] = fmt.Sprint("new ", step)
					_ = p.taker.eng.Set(p.slot, []byte(k), []byte(latest[k]), 0)
				case n == 1:
					latest[k] = ""
					_, _ = p.taker.eng.Delete(p.slot, []byte(k))
				case n == 2:
					p.taker.SetRate(1+r.IntN(100), 0)
					p.taker.SetPaused(r.IntN(2) == 0)
				case n == 3:
					pass(time.Duration(r.IntN(30)) * time.Millisecond)
				default:
					if v := p.get(k); v != "" && v != latest[k] {
						t.Fatalf("seed %d step %d: %s is %q, the latest is %q", seed, step, k, v, latest[k])
					}
				}
			}
			p.taker.SetRate(0, 0)
			p.taker.SetPaused(false)
			pass(5 * time.Second)
			for k, v := range latest {
				got, _, _ := p.taker.eng.Get(p.slot, []byte(k), nil)
				if string(got) != v {
					lost++
				}
			}
			if lost > 0 { // no call has failed, so nothing may be lost
				t.Fatalf("seed %d: %d keys are lost", seed, lost)
			}
		})
	}
}
