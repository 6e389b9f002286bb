package timing

import (
	"slices"
	"sync"
	"time"
)

// Peak knows the longest of recent delays. A mean would hide them: under a CPU limit most are short by chance.
type Peak struct {
	mu sync.Mutex
	// Each is later and shorter than the one before, so the first after a time is the longest since. Those within
	// a Tick of each other are joined, which bounds their number.
	samples []sample
}

type sample struct {
	at   time.Time
	took time.Duration
}

// Note takes a delay that has just ended.
func (p *Peak) Note(took time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()

	now := time.Now()
	p.samples = slices.DeleteFunc(p.samples, func(s sample) bool { return s.took <= took || now.Sub(s.at) > Patience })
	if n := len(p.samples); n == 0 || now.Sub(p.samples[n-1].at) >= Tick {
		p.samples = append(p.samples, sample{now, took})
	}
}

// Within returns the longest delay that has ended in the last span. It may forget those that are older than Patience.
func (p *Peak) Within(span time.Duration) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()

	for _, s := range p.samples {
		if time.Since(s.at) < span {
			return s.took
		}
	}

	return 0
}
