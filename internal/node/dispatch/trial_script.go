package dispatch

import (
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/exec"
)

// Most scripts take less time than moving their session to a worker and back. So a script first gets
// a trial on the event loop (exec.Trier). It holds the shards of its declared keys like any command, on a
// single node too. If it turns out to be long, or reaches for another key, it is undone and left to a worker.

// maxTrialBytes bounds the source and the arguments of a trial: one call of a Lua library, which
// cannot always be interrupted, takes time in proportion to them.
const maxTrialBytes = 64 << 10

// tryScript is execute for a script that may not wait.
func (d *Dispatcher) tryScript(r *request, keys exec.Keys) (done bool) {
	size := 0
	for _, arg := range r.args {
		size += len(arg)
	}
	if _, ok := d.env.Scripts.(exec.Trier); !ok || size > maxTrialBytes || d.guards.Imports.Open() {
		return false
	}
	if d.observers.Tracking.Wants(engine.OpMiss) { // a miss is told at once, and would be told again
		return false
	}
	r.trial = true
	switch {
	case keys == exec.NoKeys:
		d.runKeyless(r)
		done = true
	case keys == exec.OneSlot:
		done = d.lockAndRun(r) == answered
	case d.settings.Single:
		done = d.trySpanning(r)
	}
	return done && !r.gaveUp
}

// trySpanning is the trial of a script whose keys are in several slots.
func (d *Dispatcher) trySpanning(r *request) (ran bool) {
	span := d.spans.Get().(*engine.Span)
	defer d.spans.Put(span)
	tx := d.lockSpan(span, r.w, false, func() { includeKeys(span, r.cmd, r.args) })

	return tx != nil && d.runLocked(r, tx) == answered
}

// compileScript compiles the source of an EVAL before its slot is locked. Running it reports any error.
func (d *Dispatcher) compileScript(source []byte) {
	if scripts, ok := d.env.Scripts.(interface{ Compile(source []byte) }); ok {
		scripts.Compile(source)
		return
	}

	_, _ = d.env.Scripts.Load(source)
}
