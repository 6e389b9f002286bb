// Package cutover owns what a proxy does while it moves its clients from an old cache to a cluster:
// which side a command goes to at each step, and what follows on the other side. DESIGN.md says why
// no value comes back that was replaced or deleted, and why none is lost.
//
// A Plan never opens a connection, since the proxy executes all its commands, and is safe for
// concurrent use. Fleet is the operator's side.
package cutover

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/gateway/importer"
	"github.com/ringcache/ringcache/internal/gateway/proxy"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// rules are those of one step.
type rules struct {
	first, other proxy.Side
	direct       bool // the other side is not used; otherwise a write is followed by a delete there
	fallBack     bool // a key that is missing is looked for on the other side
	offer        bool // and offered to the first
}

// LastStep is the step at which only the cluster is used. At 0 only the old cache is.
const LastStep = controlapi.LastStep

var steps = [LastStep + 1]rules{
	{first: proxy.Old, other: proxy.New, direct: true},
	{first: proxy.Old, other: proxy.New},
	{first: proxy.Old, other: proxy.New, fallBack: true},
	{first: proxy.New, other: proxy.Old, fallBack: true, offer: true},
	{first: proxy.New, other: proxy.Old},
	{first: proxy.New, other: proxy.Old, direct: true},
}

// Plan implements proxy.Plan.
type Plan struct {
	timeout time.Duration
	step    atomic.Int32
	running [LastStep + 1]atomic.Int64 // rounds under way, by their step

	switched atomic.Int64 // Unix ms at which writes last turned to the cluster

	changing  sync.Mutex
	leftEnd   time.Time // when the step last ceased to be a direct one
	heldUntil time.Time // see holdFor
	memory    memory

	window  atomic.Pointer[importer.Window] // never nil; its ID is 0 if none is known
	asking  chan struct{}                   // holds a token while the cluster is asked for the window
	askedAt time.Time                       // guarded by that token
	// earlyWindow is the ID of the latest window that was known while no proxy could be at LastStep.
	earlyWindow atomic.Int64

	tickets  atomic.Int64
	forecast forecast
	scripts  scriptCache

	spools [2]*spool // by side

	secondReads, secondHits, failedDeletes, lostDeletes, oldExpires atomic.Int64
}

// New returns a plan at a step from 0 to LastStep. timeout is the proxy's for a request.
func New(step int, timeout time.Duration) *Plan {
	p := &Plan{timeout: timeout, asking: make(chan struct{}, 1), spools: [2]*spool{newSpool(), newSpool()}}
	p.step.Store(int32(step))
	p.window.Store(&importer.Window{})
	p.tickets.Store(rand.Int64N(1 << ticketBits))
	p.forecast.seen, p.scripts.byDigest = map[finding]*controlapi.Hazard{}, map[string]script{}
	return p
}

// Route implements proxy.Plan.
func (p *Plan) Route() (first proxy.Side, direct bool) {
	decided := !p.memory.undecided.Load()
	r := &steps[p.step.Load()]
	return r.first, r.direct && decided
}

// SetStep goes to a neighbouring step. It returns when the requests of the previous one have ended,
// so that steps that are two apart never meet, however quickly the operator goes on.
func (p *Plan) SetStep(to int) error {
	p.changing.Lock()
	err := p.change(to)
	quiet := p.leftEnd.Add(min(p.timeout, controlapi.Settle))
	p.changing.Unlock()
	if err != nil {
		return err
	}
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for began := time.Now(); time.Now().Before(quiet) || p.lingering(); <-tick.C {
		if time.Since(began) > 2*controlapi.Settle {
			return errors.New("the step is set, but requests of the previous one are still running; repeat this before going on")
		}
	}
	return nil
}

// change is called with p.changing held. A proxy that does not know its step takes any.
func (p *Plan) change(to int) error {
	from, m := int(p.step.Load()), &p.memory
	if m.undecided.Load() {
		from = to
	}
	if err := checkStep(from, to); err != nil {
		return err
	}
	if left := time.Until(p.heldUntil); left > 0 && to != from {
		return fmt.Errorf("values are being copied back; wait until `ringcache import back` ends, or %v if it was interrupted", left.Round(time.Second))
	}
	p.step.Store(int32(to))
	if steps[from].direct && to != from {
		p.leftEnd = time.Now() // direct requests are not counted, but end with their timeout
	}
	if steps[from].first == proxy.Old && steps[to].first == proxy.New {
		p.switched.Store(time.Now().UnixMilli())
	}
	m.furthest.Store(max(m.furthest.Load(), int32(from)))
	m.changes.Add(1)
	m.undecided.Store(false)
	return nil
}

func (p *Plan) lingering() bool {
	for step := range p.running {
		if step != int(p.step.Load()) && p.running[step].Load() > 0 {
			return true
		}
	}
	return false
}

func checkStep(from, to int) error {
	switch next := min(max(to, from-1), from+1); {
	case to < 0 || to > LastStep:
		return fmt.Errorf("step must be 0 to %d", LastStep)
	case next != to:
		return fmt.Errorf("cannot skip from step %d to %d, because old values could come back; bring all proxies to %d first", from, to, next)
	}
	return nil
}

// enter counts a round under the present step, and returns that.
func (p *Plan) enter() int32 {
	for {
		step := p.step.Load()
		p.running[step].Add(1)
		if p.step.Load() == step {
			return step
		}
		p.running[step].Add(-1)
	}
}

// Status returns the step and the counters. If do is not nil, it asks an idle side for its size.
func (p *Plan) Status(do proxy.Do) controlapi.Step {
	s := controlapi.Step{Step: int(p.step.Load()), SwitchedMS: p.switched.Load(), SecondReads: p.secondReads.Load(), SecondHits: p.secondHits.Load(),
		FailedDeletes: p.failedDeletes.Load(), LostDeletes: p.lostDeletes.Load(), Spooled: p.spools[0].len() + p.spools[1].len(), IdleKeys: -1,
		RefusedSelects: p.forecast.refusedSelects.Load(), OldExpires: p.oldExpires.Load()}
	p.changing.Lock()
	s.Undecided, s.Unsaved = p.memory.undecided.Load(), p.memory.unsaved()
	s.BothSinceMS = max(p.leftEnd.UnixMilli(), 0)
	p.changing.Unlock()
	if r := steps[s.Step]; r.direct && do != nil {
		if v := do(r.other, []proxy.Command{newCommand([]byte("DBSIZE"))})[0]; v.Kind == resp.Integer {
			s.IdleKeys = v.Int
			for _, keys := range keysElsewhere(do, r.other) {
				s.IdleKeys += keys
			}
		}
	}
	return s
}

// Execute implements proxy.Plan.
func (p *Plan) Execute(do proxy.Do, args []string) (reply any, err error) {
	if len(args) == 0 {
		return p.Status(do), nil
	}
	switch what := strings.ToUpper(args[0]); {
	case what == "HOLD" && len(args) == 1:
		return "OK", p.hold(holdFor)
	case what == "RELEASE" && len(args) == 1:
		return "OK", p.hold(0)
	case what == "BACK" && len(args) == 2:
		return p.copyPage(do, args[1])
	case (what == "CHECK" || what == "SURVEY") && len(args) == 2:
		if to, err := strconv.Atoi(args[1]); err == nil {
			return p.check(do, to, what == "SURVEY"), nil
		}
	}
	return nil, errors.New("syntax error: STEP [HOLD | RELEASE | BACK cursor | CHECK step | SURVEY step]")
}

// forEach runs a command whose only argument is a key, once for each key.
func forEach(do proxy.Do, side proxy.Side, name string, keys [][]byte) []resp.Value {
	if len(keys) == 0 {
		return nil
	}
	word, cmds := []byte(name), make([]proxy.Command, len(keys))
	for i, key := range keys {
		cmds[i] = newCommand(word, key)
	}
	return do(side, cmds)
}

func unavailable(format string, args ...any) resp.Value {
	return errorReply(replycode.Unavailable+" "+format, args...)
}

func errorReply(format string, args ...any) resp.Value {
	return resp.Value{Kind: resp.Error, Str: fmt.Appendf(nil, format, args...)}
}

var sideNames = [...]string{proxy.New: "the new cluster", proxy.Old: "the old cache"}
