package lua

import (
	"crypto/sha1"
	"encoding/hex"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/storage/exec"
)

// Trials run on all event loops at once. So one whose script was used lately takes no lock of the
// Engine, and writes nothing that other loops read.

const (
	// knownScripts is how many scripts an interpreter finds by itself.
	knownScripts = 16
	// A script that has given up skips its next trials: firstRest of them, and twice as many each time
	// that it gives up again, up to maxRest.
	firstRest, maxRest = 4, 1024
)

// record is how the trials of a script have gone. Races between loops only change how many are skipped.
type record struct {
	rest     atomic.Int32 // trials that are still to be skipped
	lastRest atomic.Int32 // 0 if the last one has succeeded
}

func (r *record) skips() bool { return r.rest.Load() > 0 && r.rest.Add(-1) >= 0 }

func (r *record) note(gaveUp bool) {
	switch last := r.lastRest.Load(); {
	case gaveUp:
		rest := min(max(2*last, firstRest), maxRest)
		r.lastRest.Store(rest)
		r.rest.Store(rest)
	case last != 0:
		r.lastRest.Store(0)
	}
}

// known are the scripts that an interpreter has found since the Engine's scripts last changed. The
// first use after each change thus reaches the Engine, which is enough to keep a script from giving way.
type known struct {
	changes uint64
	scripts [knownScripts]*kept
}

// Try runs a script on an event loop if it is compiled and short, and otherwise has no effect. The
// node calls it; SCRIPT KILL does not concern it.
func (e *Engine) Try(r *exec.Script) {
	s, _ := e.triers.Get().(*state)
	if s == nil {
		s = newState(e)
	}
	k := s.known.find(e, r)
	if k == nil || k.refusal(r) != "" || k.trials.skips() {
		r.GiveUp()
		e.triers.Put(s)
		return
	}
	if r.Source != nil && !e.isOffered(k) {
		e.keep(k, &e.evaled)
	}
	r.ReadOnly = r.ReadOnly || k.noWrites
	s.script = r
	reusable := s.run(k, true)
	s.script = nil
	k.trials.note(r.GaveUp())
	if reusable {
		e.triers.Put(s)
	}
}

// find returns the script that r names or has, if it is kept.
func (n *known) find(e *Engine, r *exec.Script) *kept {
	if changes := e.changes.Load(); changes != n.changes {
		*n = known{changes: changes}
	}
	var text [2 * sha1.Size]byte
	sha := r.SHA
	if r.Source != nil {
		sum := sha1.Sum(r.Source)
		hex.Encode(text[:], sum[:])
		sha = text[:]
	}
	if len(sha) != len(text) {
		return nil
	}
	at := &n.scripts[(sha[0]+3*sha[1])%knownScripts]
	if *at == nil || (*at).sha != string(sha) {
		*at = e.find(parseDigest(sha))
	}
	return *at
}
