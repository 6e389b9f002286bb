package proxy

import (
	"bytes"
	"hash/maphash"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/protection"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// Under a rule with collapse, the owner of a key answers that a read should wait. The read then waits
// here, where it holds up no shared connection. Of the equal reads of one loop only the oldest asks
// again; when it gets another answer, they all do. The loop is locked in all of this.

const (
	// maxWaits bounds the reads that wait on one loop.
	maxWaits = 1 << 15
	// The owner is asked again after a sixteenth of the time so far, within these bounds.
	leastPoll, mostPoll = time.Millisecond, 16 * time.Millisecond
)

// protectState is what a proxy knows of the rules that protect the database.
type protectState struct {
	ruled     atomic.Bool // the cluster has some
	overLimit atomic.Int64

	seed                       maphash.Seed
	again, late, noRules, seen []byte // the commands that say so
}

func (s *protectState) open() {
	capa := func(word string) []byte { return resp.AppendCommandStrings(nil, "CLIENT", "CAPA", word) }
	s.again, s.late, s.noRules = capa(protection.CapaNextAgain), capa(protection.CapaNextLate), capa(protection.CapaNextNoRules)
	s.seen = capa(protection.CapaNextSeen)
	s.seed = maphash.MakeSeed()
}

// capability is what the shared connections declare. During a move, a miss must mean that the key is not
// there.
func (p *Proxy) capability(sh *shape) string {
	switch {
	case !sh.native:
		return ""
	case p.o.Plan != nil:
		return protection.CapaNoRules
	}
	return protection.CapaPoll
}

// ping is the command by which an upstream is checked. It asks a cluster of ours whether it has rules.
func (u *upstream) ping() error {
	p := u.p
	if sh := u.shape.Load(); !sh.native || u.side != New {
		_, err := u.control.Ask(minStall, "PING")
		return err
	}
	reply, err := u.control.Ask(minStall, "INFO", "protect")
	if _, count, ok := bytes.Cut(reply, []byte("ringcache_protect_rules:")); ok {
		p.protect.ruled.Store(!bytes.HasPrefix(count, []byte("0")))
	}
	return err
}

// exemption says whether a read stays outside of the rules.
type exemption uint8

const (
	notExempt exemption = iota
	// exemptClient is for the SDK, which sends too many reads to mark them while there are no rules.
	exemptClient
	exemptRead
)

// exemptionOf is called by the goroutine that drives the session.
func (c *client) exemptionOf(cmd *Command) exemption {
	switch id := cmd.Spec.ID; {
	case !protection.Uses[id].Reads():
		return notExempt
	case c.sentWatch, id == command.GetEx && string(cmd.Args[0]) == protection.Touch && c.s.Translated():
		return exemptRead
	case c.s.Reading() == protection.Waits:
		return notExempt
	}
	return exemptClient
}

// preface returns what must precede each call of a request that is exempt.
func (r *request) preface() []byte {
	p := r.c.p
	if sh := p.sides[New].shape.Load(); sh == nil || !sh.native || p.o.Plan != nil || r.exempt == exemptClient && !p.protect.ruled.Load() {
		return nil
	}
	return p.protect.noRules
}

// wait is a call that was told to wait. It stands in for the call's Receiver.
type wait struct {
	r       *request
	call    *respclient.Call
	to      respclient.Receiver
	pipe    *respclient.Pipeline
	told    protection.Wait
	parked  bool          // it has really waited
	until   time.Duration // since Proxy.started
	overdue time.Duration // likewise; see makeWay
	last    bool          // the call in flight will not be told to wait
	spent   bool          // because until has passed
	line    *line         // while it asks for one
}

// line is the waits for one request on one pipeline.
type line struct {
	key    lineKey
	loop   *loopState
	began  time.Duration
	asking *wait   // the oldest; nil between its calls
	waits  []*wait // the others, the oldest first
	timer  *time.Timer
}

type lineKey struct {
	pipe    *respclient.Pipeline
	request string
}

// waits reports whether a simple string in reply to a call tells it to wait, and takes the call over if so.
func (r *request) waits(call *respclient.Call, reply []byte) bool {
	told, ok := protection.ParseWait(reply)
	if !ok || !protection.Uses[r.cmd.ID].Reads() {
		return false
	}
	c, now := r.c, time.Since(r.c.p.started)
	w := &wait{r: r, call: call, to: call.To, pipe: c.pipe, told: told, until: now + told.Left, overdue: now + told.Overdue}
	c.makeWay(r)
	call.To = w
	c.loop.waiting++
	c.habits.waiting++
	c.habits.multiplexes = c.habits.multiplexes || c.inFlight > 1
	c.p.protect.ruled.Store(true)
	if c.patience == nil {
		c.patience = new(protection.Patience)
	}
	switch {
	case r.exempt != notExempt:
		w.askLast(c.p.protect.noRules)
	case c.loop.waiting > maxWaits:
		c.p.protect.overLimit.Add(1)
		w.askLast(c.p.protect.late)
	case !c.patience.Waits(told, now):
		w.askLast(c.p.protect.late)
	default:
		w.parked = true
		r.reply.Park()
		w.join(now)
	}
	return true
}

// Hurry implements server.Hurrier.
func (r *request) Hurry() { r.hurried.Store(true) }

func (w *wait) join(now time.Duration) {
	loop, key := w.r.c.loop, lineKey{w.pipe, string(w.call.Bytes)}
	l := loop.lines[key]
	if l == nil {
		p := w.r.c.p
		l = &line{key: key, loop: loop, began: now}
		l.timer = time.AfterFunc(leastPoll, func() { l.tick(p) })
		if loop.lines == nil {
			loop.lines = map[lineKey]*line{}
		}
		loop.lines[key] = l
	}
	l.waits = append(l.waits, w)
}

func (w *wait) ask(preface []byte) {
	p := w.r.c.p
	w.call.Preface, w.call.Deadline = preface, time.Since(p.started)+p.o.Timeout
	w.pipe.Submit(w.call)
}

func (w *wait) askLast(preface []byte) {
	w.last = true
	w.ask(preface)
}

// tick ends the waits that are over, and lets the oldest of the others ask.
func (l *line) tick(p *Proxy) {
	l.loop.Lock()
	defer l.loop.Unlock()
	if l.loop.lines[l.key] != l {
		return
	}
	defer l.loop.Flush()
	now := time.Since(p.started)
	var over []*wait
	l.waits = slices.DeleteFunc(l.waits, func(w *wait) bool {
		w.spent = now >= w.until
		ends := w.spent || w.r.hurried.Load()
		if ends {
			over = append(over, w)
		}
		return ends
	})
	for _, w := range over {
		w.askLast(p.protect.late)
	}
	if len(l.waits) == 0 && l.asking == nil {
		delete(l.loop.lines, l.key)
		return
	}
	pause := min(max((now-l.began)/16, leastPoll), mostPoll)
	if len(l.waits) > 0 {
		pause = min(pause, max(l.waits[0].until-now, leastPoll))
	}
	l.timer.Reset(pause)
	if l.asking == nil {
		w := l.waits[0]
		l.asking, l.waits, w.line = w, slices.Delete(l.waits, 0, 1), l
		w.ask(p.protect.again)
	}
}

// Receive implements respclient.Receiver.
func (w *wait) Receive(reply []byte, err error) {
	c, l := w.r.c, w.line
	w.line = nil
	_, waits := protection.ParseWait(reply)
	switch {
	case waits && w.last: // the proxy's user has lost the right to CLIENT CAPA
		reply = []byte("-TRYAGAIN another client is loading the key; repeat the command\r\n")
	case waits && l != nil:
		l.asking, l.waits = nil, slices.Insert(l.waits, 0, w)
		return
	case waits:
		w.join(time.Since(c.p.started))
		return
	}
	if l != nil {
		l.timer.Stop()
		delete(c.loop.lines, l.key)
		for _, other := range l.waits {
			other.ask(c.p.protect.again)
		}
	}
	c.loop.waiting--
	c.habits.waiting--
	if err == nil {
		w.learn(reply)
	}
	w.call.To, w.call.Preface = w.to, nil
	w.to.Receive(reply, err)
}

// learn tells the client's Patience how a wait has ended.
func (w *wait) learn(reply []byte) {
	patience := w.r.c.patience
	if !protection.LooksMissing(protection.Uses[w.r.cmd.ID], reply) {
		patience.Served(w.told.Rule)
		return
	}
	if !w.parked || w.r.hurried.Load() {
		return
	}
	key := 1
	if w.r.cmd.ID == command.RingMeta {
		key = 2
	}
	name := decode(w.call.Bytes).Elems[key].Str
	if w.spent {
		patience.GaveUp(w.told.Rule, name)
	}
	if c := w.r.c; c.habits.multiplexes {
		patience.Stalled(w.told, name, w.spent, time.Since(c.p.started))
	}
}

// noteStores tells the Patience of a client that has one about a command that may write.
func (c *client) noteStores(cmd *Command) {
	for _, at := range cmd.Spec.AppendKeys(c.loop.keys[:0], cmd.Args) {
		c.patience.Stored(cmd.Args[at], c.loop.Now())
	}
	for i := range cmd.Queued {
		c.noteStores(&cmd.Queued[i])
	}
}

func (p *Proxy) protectFigures() []figure {
	waiting := 0
	for _, l := range p.loops {
		l.Lock()
		waiting += l.waiting
		l.Unlock()
	}
	return []figure{
		{"waiting_reads", int64(waiting), "Reads that wait for another client's load, under a rule with collapse."},
		{"waits_over_limit_total", p.protect.overLimit.Load(), "Reads that did not wait, because too many did."},
	}
}
