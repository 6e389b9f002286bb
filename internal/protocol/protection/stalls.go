package protection

import (
	"hash/crc32"
	"slices"
	"time"
)

// A wait for a row that does not exist holds up all other callers of a shared connection, for nothing.
// After the second such stall the connection stops waiting for keys of that sort. Keys that are known to
// have had a value are a sort of their own, so that they stay protected while missing rows are read.

const (
	maxStalls   = 8
	keepStalls  = 10 * time.Minute
	stallsPause = time.Minute // for each stall after the first
)

// stall is a wait in vain that has held up other replies, and whose key has not been stored since.
type stall struct {
	rule     uint32
	key      uint32 // a checksum
	hadValue bool
	at       time.Duration
}

// Stalled notes a wait of a shared connection that has ended with a miss. spent says that it has lasted
// for as long as the rule allows.
func (p *Patience) Stalled(w Wait, key []byte, spent bool, now time.Duration) {
	if w.HadValue && !spent { // the reader was sent to help a load that is probably just slow
		return
	}

	p.mu.Lock()
	defer p.mu.Unlock()

	p.forgetStall(key)
	if len(p.stalls) == maxStalls {
		p.stalls = slices.Delete(p.stalls, 0, 1)
	}
	p.stalls = append(p.stalls, stall{w.Rule, crc32.ChecksumIEEE(key), w.HadValue, now})
}

func (p *Patience) forgetStall(key []byte) {
	if len(p.stalls) == 0 {
		return
	}
	sum := crc32.ChecksumIEEE(key)
	p.stalls = slices.DeleteFunc(p.stalls, func(s stall) bool { return s.key == sum })
}

// stallsTooOften reports whether such waits are paused.
func (p *Patience) stallsTooOften(w Wait, now time.Duration) bool {
	var count int
	var last time.Duration
	for _, s := range p.stalls {
		if s.rule == w.Rule && s.hadValue == w.HadValue && now-s.at < keepStalls {
			count++
			last = s.at
		}
	}
	return count > 1 && now < last+time.Duration(count-1)*stallsPause
}
