// Package lua runs the scripts of EVAL: Lua 5.1 with the libraries, conversions
// and error texts of Redis 7.0. Set ringcache.Options.Scripts to New(); a program
// that does not import this package links no interpreter.
//
// A script never reaches I/O, a clock or anything that another script has made. It
// runs while its slot is held, so its time and memory are bounded, whatever
// it does. One that goes beyond ends with an error, and its writes are
// undone. docs/reference/lua.md has the details.
package lua

import (
	"container/list"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/storage/exec"
	vm "github.com/ringcache/ringcache/internal/storage/luavm"
)

// Bounds of one script and of what is kept. The first four are defaults: they grow for a script that
// reads a large collection, and Options.ScriptTime and ScriptMemory replace them.
const (
	MaxSteps   = 1 << 24   // rounds of loops and calls of Lua functions
	MaxBytes   = 16 << 20  // of the strings that one script makes
	MaxString  = 4 << 20   // bytes of one string
	MaxMillis  = 250       // of processor time, for one execution
	MaxSource  = 256 << 10 // bytes of one script
	MaxScripts = 1024      // kept; those of EVAL give way first, and never displace a loaded one
	MaxKept    = 8 << 20   // bytes of the sources that are kept

	maxObjects    = 48 << 20 // bytes of one script's tables, functions, stacks and reply
	maxTogether   = 96 << 20 // bytes of all running scripts
	maxKeptCode   = 64 << 20 // bytes of the kept scripts, compiled
	maxIdleStates = 16       // interpreters that are kept for reuse
)

// Engine implements ringcache.Scripts. It is safe for concurrent use.
type Engine struct {
	log    *slog.Logger
	limits vm.Limits

	compiling chan struct{} // full while a large source is compiled

	triers  sync.Pool     // of *state, for trials
	changes atomic.Uint64 // of scripts; written under mu
	era     atomic.Int64  // see exec.SharedScripts; written under mu

	mu      sync.Mutex
	scripts map[digest]*list.Element // of *kept
	loaded  shelf                    // by Load
	evaled  shelf                    // by EVAL alone
	offers  uint64                   // how often a script was put on offer
	changed func()                   // see Watch
	idle    []*state
	running []*state // each at its index
}

var (
	_ exec.Scripts      = (*Engine)(nil)
	_ exec.ScriptKiller = (*Engine)(nil)
	_ exec.Trier        = (*Engine)(nil)
)

// New returns an engine without scripts. redis.log writes to logger; nil drops
// its messages.
func New(logger *slog.Logger) *Engine {
	if logger == nil {
		logger = slog.New(slog.DiscardHandler)
	}
	limits := vm.Limits{
		Steps: MaxSteps, Time: MaxMillis * time.Millisecond, Source: MaxSource,
		String: MaxString, Strings: MaxBytes, Objects: maxObjects, Pool: &vm.Pool{Limit: maxTogether},
	}
	return &Engine{log: logger, limits: limits, compiling: make(chan struct{}, 1), scripts: map[digest]*list.Element{}, changed: func() {}}
}

// Run executes a script and appends its reply.
func (e *Engine) Run(r *exec.Script) {
	var k *kept
	var err error
	if r.Source == nil {
		k = e.find(parseDigest(r.SHA))
	} else {
		k, err = e.load(r.Source, e.limits.Time, &e.evaled) // a slot is held
	}
	switch {
	case err != nil:
		r.W.Error(oneLine(exec.LoadErrorReply(err)))
	case k == nil:
		r.W.Error("NOSCRIPT No matching script. Please use EVAL.")
	case k.refusal(r) != "":
		r.W.Error(k.refusal(r))
	default:
		r.ReadOnly = r.ReadOnly || k.noWrites
		s := e.take(r)
		s.SetLimits(e.limitsOf(r))
		e.give(s, s.run(k, false))
	}
}

// take returns an interpreter for r and lists it as running.
func (e *Engine) take(r *exec.Script) (s *state) {
	e.mu.Lock()
	if n := len(e.idle) - 1; n >= 0 {
		s, e.idle[n], e.idle = e.idle[n], nil, e.idle[:n]
	} else {
		e.mu.Unlock()
		s = newState(e)
		e.mu.Lock()
	}
	s.script, s.index, e.running = r, len(e.running), append(e.running, s)
	e.mu.Unlock()
	return s
}

// give takes an interpreter back.
func (e *Engine) give(s *state, reusable bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	n := len(e.running) - 1
	last := e.running[n]
	e.running[s.index], last.index = last, s.index
	e.running[n], e.running = nil, e.running[:n]
	if reusable && !s.script.Killed() && len(e.idle) < maxIdleStates {
		e.idle = append(e.idle, s)
	}
	s.script = nil
}

// Kill ends the running scripts that have not written, as SCRIPT KILL does. It
// returns how many it ended and how many it had to leave.
func (e *Engine) Kill() (killed, left int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, s := range e.running {
		if s.script.Kill() {
			s.Interrupt(exec.ScriptKilled)
			killed++
		}
	}
	return killed, len(e.running) - killed
}
