package protection

import (
	"hash/crc32"
	"sync"
	"time"
)

const (
	// A connection stops waiting for pause after so many waits in a row have held up their own loader.
	maxStrikes = 3
	pause      = 30 * time.Second
)

// Patience notices a connection whose waits are of no use.
//
// Replies keep their order. So a loader that reads from the cache, on the connection where other
// callers wait for it, gets its reply only when they have given up. The sign of that is a connection
// that stores a key just after its readers of that key have waited in vain. A missing row is never
// stored, and the readers of a dead loader get the next one's value, so neither looks like it.
//
// The zero value is ready, and any goroutine may use it. Times are of any one clock.
type Patience struct {
	mu      sync.Mutex
	rule    uint32
	key     uint32 // checksum of the last one that was waited for in vain
	inVain  bool
	strikes int
	until   time.Duration
	stalls  []stall // the oldest first
}

// Waits reports whether the connection's readers take such a wait.
func (p *Patience) Waits(w Wait, now time.Duration) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.stallsTooOften(w, now) {
		return false
	}
	return w.Rule != p.rule || p.strikes < maxStrikes || now >= p.until
}

// Served notes a wait that has ended with the value.
func (p *Patience) Served(rule uint32) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if rule == p.rule {
		p.strikes, p.inVain = 0, false
	}
}

// GaveUp notes a wait that has lasted for as long as the rule allows.
func (p *Patience) GaveUp(rule uint32, key []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if rule != p.rule {
		p.rule, p.strikes = rule, 0
	}
	p.key, p.inVain = crc32.ChecksumIEEE(key), true
}

// Stored notes a write of the connection.
func (p *Patience) Stored(key []byte, now time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.forgetStall(key)
	if p.inVain && p.key == crc32.ChecksumIEEE(key) {
		p.inVain, p.strikes, p.until = false, p.strikes+1, now+pause
	}
}
