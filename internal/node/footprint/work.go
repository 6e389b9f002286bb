package footprint

import (
	"runtime/debug"
	"sync"
)

// workSlack is the least that is claimed beyond a request, so that the next ones need no collection.
const workSlack = 4 * Step

// Work is the claim on the entries' memory of jobs that allocate while they hold shards, as scripts
// do. They cannot use a Room, whose owner may be waiting for one of those shards. Work is safe for
// concurrent use.
type Work struct {
	grant   int64
	held    func() int64
	collect func()

	mu      sync.Mutex
	running int
	claimed int64
	recent  bool // a job has ended since the last Settle
}

// NewWork returns the Work of a runtime that may hold grant bytes beside the limit. held is Room.Held.
func NewWork(grant int64, held func() int64) *Work {
	return &Work{grant: grant, held: func() int64 { return held() + programExcess() }, collect: debug.FreeOSMemory}
}

// Enter begins a job.
func (w *Work) Enter() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.running++
}

// Leave ends a job.
func (w *Work) Leave() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.running--
	w.recent = true
}

// Claim precedes an allocation of n bytes. The entries leave vacant bytes free, and can be made to
// leave most. It returns how many they must leave, 0 if they do already, and how many they should.
// If need is above most, nothing is claimed.
func (w *Work) Claim(n, vacant, most int64) (need, claimed int64) {
	need = Round(w.held() + n - w.grant)
	if need > vacant && (n >= urgent || need > min(most, ExcessWith(n, w.grant))) {
		w.collect() // garbage must not displace entries
		need = Round(w.held() + n - w.grant)
	}
	if need <= vacant {
		return 0, 0
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	if need <= most {
		w.claimed = max(w.claimed, min(need+max(workSlack, Round(need/garbageShare)), most))
	}
	return need, w.claimed
}

// Claimed returns the bytes that the entries have to leave free.
func (w *Work) Claimed() int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.claimed
}

// Settle ends the claim, after a collection, if no job has run since its last call.
func (w *Work) Settle() {
	w.mu.Lock()
	idle := w.claimed > 0 && w.running == 0 && !w.recent
	w.recent = false
	w.mu.Unlock()
	if !idle {
		return
	}

	w.collect()

	w.mu.Lock()
	defer w.mu.Unlock()
	if w.running == 0 && !w.recent {
		w.claimed = 0
	}
}
