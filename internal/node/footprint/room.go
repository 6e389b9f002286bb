package footprint

import (
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// minGarbage is by how much the runtime must have grown, or the buffers shrunk, for another
	// collection to be of use.
	minGarbage = 2 * Step
	// urgent is the size of a buffer that is worth a collection however recent the last one was.
	urgent = 8 * Step
)

// RoomOptions configure a Room. All sizes are bytes.
type RoomOptions struct {
	// Grant is what buffers may hold beside the limit. RuntimeGrant is the same for buffers and Go
	// runtime together, or 0 if the process belongs to somebody else: then the Room neither
	// collects nor refuses.
	Grant, RuntimeGrant int64
	// Unused is what the entries leave free, and Most what they can be made to leave free.
	Unused, Most func() int64
	// Vacant is the part of Unused that is not resident; it may be nil.
	Vacant func() int64
	// SetOutside returns when the entries leave so much free, as far as they can be evicted.
	SetOutside func(int64)
}

// Room takes memory from the entries before a large buffer is made. A Meter finds the buffer only
// afterwards, when the process has been above its limit already. A Room is safe for concurrent use.
type Room struct {
	o       RoomOptions
	runtime func() int64
	collect func()
	mapped  atomic.Int64

	mu        sync.Mutex
	buffers   []func() int64
	measured  int64 // what Settle was told
	claimed   int64 // what Reserve has taken
	reserved  bool  // Reserve was called since the last Settle
	collected int64 // what the runtime held after the last collection
	peak      int64 // the most that buffers were seen to hold since then
	restUntil time.Time
}

// NewRoom returns a Room for the buffers that Count names.
func NewRoom(o RoomOptions) *Room {
	return &Room{o: o, runtime: Runtime, collect: debug.FreeOSMemory}
}

// NewBareRoom returns the Room of a process without entries, whose buffers hold up to limit bytes
// and whose runtime needs base. All that it can do is collect garbage in time.
func NewBareRoom(limit, base int64) *Room {
	none := func() int64 { return 0 }
	return NewRoom(RoomOptions{Grant: limit, RuntimeGrant: limit + base, Unused: none, Most: none, SetOutside: func(int64) {}})
}

// Count adds the buffers of one server. held must not block.
func (r *Room) Count(held func() int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.buffers = append(r.buffers, held)
}

// Mapped counts n more bytes of buffers that the Go runtime does not know of; n may be negative.
func (r *Room) Mapped(n int64) { r.mapped.Add(n) }

// Held is what the runtime and those buffers hold.
func (r *Room) Held() int64 { return r.runtime() + r.mapped.Load() }

// Reserve makes room for n more bytes of buffers. It reports false if the entries cannot give them,
// and evicts nothing if that is clear beforehand. The caller must hold no shard.
func (r *Room) Reserve(n int64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	need, whole := Round(r.buffersHold()+n-r.o.Grant), r.o.RuntimeGrant > 0
	if whole && need > max(r.o.Most(), 0) {
		return false
	}
	r.claim(n)
	return !whole || need == 0 || need <= r.o.Unused()
}

// Expect is Reserve for memory that will be taken in any case.
func (r *Room) Expect(n int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.claim(n)
}

func (r *Room) claim(n int64) {
	buffers := r.buffersHold() + n
	if buffers <= r.o.Grant/4 {
		return
	}
	r.reserved = true
	need := Round(buffers - r.o.Grant)
	// Garbage must not displace entries, so the runtime counts only as far as it is known to be in use.
	if r.o.RuntimeGrant > 0 && r.Held()+n-r.o.RuntimeGrant > max(r.measured, r.claimed, need, r.vacant()) && r.tidy(n >= urgent) {
		need = max(need, Round(r.Held()+n-r.o.RuntimeGrant))
	}
	need = min(need, r.o.Most())
	if need > r.claimed {
		r.claimed = need
		r.o.SetOutside(max(r.measured, need))
	}
}

// vacant returns how much garbage needs no collection. It is half of what the entries leave, since
// they may grow meanwhile.
func (r *Room) vacant() int64 {
	if r.o.Vacant == nil {
		return 0
	}
	return r.o.Vacant() / 2
}

// Settle sets what a Meter has found, and gives the entries back what buffers no longer need. It
// reports whether it should be called again soon.
func (r *Room) Settle(measured int64) (again bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	need := Round(r.buffersHold() - r.o.Grant)
	if need > r.claimed || !r.reserved && (need == r.claimed || r.o.RuntimeGrant == 0 || r.tidy(false)) {
		r.claimed = need
	}
	r.measured, r.reserved = measured, false
	r.o.SetOutside(max(measured, r.claimed))
	return r.claimed > need
}

// buffersHold also notes the peak.
func (r *Room) buffersHold() (sum int64) {
	for _, held := range r.buffers {
		sum += held()
	}
	r.peak = max(r.peak, sum)
	return sum
}

// tidy reports whether the runtime holds next to no garbage, and collects for that. Without now,
// it spends at most half of the time on collections.
func (r *Room) tidy(now bool) bool {
	held, buffers := r.runtime(), r.buffersHold()
	r.collected = min(r.collected, held)
	if held < r.collected+minGarbage && buffers > r.peak-minGarbage {
		return true
	}
	began := time.Now()
	if !now && began.Before(r.restUntil) {
		return false
	}
	r.collect()
	r.collected, r.peak, r.restUntil = r.runtime(), buffers, time.Now().Add(time.Since(began))
	return true
}
