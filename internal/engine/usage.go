package engine

// maxRestored bounds the keys of a shard whose usage is kept beside their records.
const maxRestored = 256

// usage is what SetUsage was told. A header counts three reads and 17 minutes, which
// is all that policies ask; the exact figures hold while the header is unchanged.
type usage struct {
	header     uint32
	reads      int
	lastAccess int64
}

// Usage tells how often key was read since the policy last asked, and when it was
// last used (see Item.LastAccess), without counting. Policies but lfu forget reads
// sooner.
func (t *Txn) Usage(key []byte) (reads int, last int64) {
	l, r := t.live(key)
	if l == 0 {
		return 0, 0
	}
	if u, ok := t.s.restored[t.s.e.hash.sum(key)]; ok && u.header == r.lo {
		return u.reads, u.lastAccess
	}
	return r.freq(), lastAccess(r, t.Now())
}

// SetUsage gives key the history that it had elsewhere: a number of reads, and the
// seconds since it was last used.
func (t *Txn) SetUsage(key []byte, reads int, idle int64) {
	l, r := t.live(key)
	if l == 0 {
		return
	}
	s, now := t.s, t.Now()
	idle = min(idle, now/1000)
	tick := tickOf(now - 1000*min(idle, 1<<timeBits/2)) // leaves it time to age before it wraps
	header := r.lo&^(1<<formShift-1<<timeShift) | uint32(min(reads, maxFreq))<<freqShift | tick<<timeShift
	write32(r.p, header)
	if s.restored == nil || len(s.restored) == maxRestored {
		s.restored = map[uint64]usage{}
	}
	s.restored[s.e.hash.sum(key)] = usage{header, reads, now - 1000*idle}
}
