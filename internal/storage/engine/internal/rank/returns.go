package rank

import (
	"cmp"
	"math"
	"sync"
	"sync/atomic"
)

// A new key that nobody has read is worth keeping if its like come back more often than the old keys
// that would have to go for it. Returns measures both. It watches a sample of the keys that leave the
// small queue unread, by family, and of the veterans, which are those that the main queue evicts. It
// does so whether or not they are kept, so a wrong decision cannot confirm itself.
//
// Time is counted in turnovers: in one, as many keys pass the small queue as the cache holds.

const (
	// A turnover has about sampled keys, each of which is watched for that long.
	sampled    = 2048
	watchSlots = 2 * sampled
	// Decisions are made at the end of each epoch. A turnover has so many, of leastEpoch keys at least.
	epochs     = 32
	leastEpoch = 8
	// soonEpochs is how soon a key must return to speak for a longer small queue.
	soonEpochs = 4
	// From largeBytes on every entry is weighed: a sample would miss the few that take most of the memory.
	largeBytes = 16 << 10

	// The bounds of SmallShare, which moves by one in shareEpochs. Larger steps would make it swing.
	leastShare  = 2
	mostShare   = 50
	shareEpochs = 2

	veterans = families // their group
)

// These are multiples of the veterans' rate. Under steady popularity new keys return a little less often
// than veterans, so anything well above 1 shows that being new means something.
const (
	shrinkBelow  = 1.2
	keepAbove    = 1.6
	recencyAbove = 3
)

const (
	// leastRate is added to the veterans' rate: where none of them returns, a trickle of new keys proves nothing.
	leastRate = 0.02
	// Veterans may return later than they are watched, as in a long loop. So a family that would replace all of
	// them must reach wholeRate, unless new keys return soon at shiftRate, which shows that popularity has moved.
	wholeRate = 0.8
	shiftRate = 0.2
	// A family is kept anyway if so many of its bytes are read in the small queue for each that is not; a small
	// one needs fewer. When writes speed up, its reads come too late before any rate can show it.
	readPerUnread = 0.75
)

// Returns measures how often keys come back. The zero value samples nothing until Fit is called. It is
// safe for concurrent use, and its lock is the last to be taken.
type Returns struct {
	below     atomic.Uint32 // hashes whose lower half is below it are sampled
	extra     atomic.Int64  // SmallShare above its least
	byRecency atomic.Bool
	returning [families]atomic.Bool     // its unread keys come back often enough to pay for their memory
	watched   [watchSlots]atomic.Uint64 // of watch; changed under mu
	reads     atomic.Int32              // in this epoch, as far as it matters

	mu       sync.Mutex
	capacity int64 // keys
	epoch    uint8
	passed   int // keys in this epoch
	groups   [families + 1]rate
	soon     [families + 1]earlyRate // the last is that of all families
	unread   flow                    // of the keys that pass the small queue
	read     [families]float32       // the bytes of the others that pass it
	trusted  [families]int8          // for how many more epochs a family counts as returning

	quota
}

// watch is the lower 48 bits of a hash, the key's group plus one, and the epoch in which it began.
type watch uint64

const watchedBits = 1<<48 - 1

func (w watch) is(h uint64) bool      { return w != 0 && uint64(w)&watchedBits == h&watchedBits }
func (w watch) group() int            { return int(w>>48&511) - 1 }
func (w watch) age(epoch uint8) uint8 { return (epoch - uint8(w>>57)) & 127 }

// Samples reports whether Returns wants to hear of the key with this hash. Read, Changed,
// Remembered and Evicted are for such keys only.
func (r *Returns) Samples(h uint64) bool { return uint32(h) < r.below.Load() }

// weight scales a large entry down like the sample.
func (r *Returns) weight(size int) float32 {
	if size < largeBytes {
		return float32(size)
	}

	return float32(size) * float32(r.below.Load()) / (1 << 32)
}

// SmallShare is the part of the memory that the small queue should have, in per cent.
func (r *Returns) SmallShare() int64 { return leastShare + r.extra.Load() }

// Fit sizes the sample by an estimate of how many keys the full cache holds.
func (r *Returns) Fit(keys int64) {
	r.mu.Lock()
	defer r.mu.Unlock()

	// Every read loads the threshold, so it should seldom change.
	if keys > r.capacity+r.capacity/8 || keys < r.capacity-r.capacity/8 {
		r.capacity = (keys + cmp.Or(r.capacity, keys)) / 2
		r.below.Store(uint32(min(math.MaxUint32, (sampled<<32)/max(r.capacity, 1))))
	}
}

// Remembered tells of a new entry that skips the small queue, because the ghosts knew it.
func (r *Returns) Remembered(size int) {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.unread.all += float32(size)
	r.pass()
}

// Read tells of a read, whether it has found its key or not. Only the first one of a watched key takes the lock.
func (r *Returns) Read(h uint64) {
	if r.reads.Load() < sampled/epochs {
		r.reads.Add(1)
	}

	r.Changed(h, true)
}

// Changed tells of any other request. gains is false for one that would have gained nothing by finding
// its key, such as a deletion.
func (r *Returns) Changed(h uint64, gains bool) {
	slot := &r.watched[h%watchSlots]
	if !watch(slot.Load()).is(h) {
		return
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	if watch(slot.Load()).is(h) {
		r.endWatch(slot, gains)
	}
}

// beginWatch leaves the key out if another has its slot.
func (r *Returns) beginWatch(h uint64, group int) {
	slot := &r.watched[h%watchSlots]
	if watch(slot.Load()).is(h) {
		r.endWatch(slot, false)
	}
	if slot.Load() != 0 {
		return
	}

	slot.Store(h&watchedBits | uint64(group+1)<<48 | uint64(r.epoch)<<57)
	r.groups[group].watching++
	if group != veterans {
		r.soon[group].begin(r.epoch)
		r.soon[families].begin(r.epoch)
	}
}

func (r *Returns) endWatch(slot *atomic.Uint64, returned bool) {
	w := watch(slot.Swap(0))
	r.groups[w.group()].end(returned)

	if age := w.age(r.epoch); w.group() != veterans && age < soonEpochs {
		r.soon[w.group()].end(r.epoch-age, returned)
		r.soon[families].end(r.epoch-age, returned)
	}
}

func (r *Returns) epochKeys() int { return int(max(min(r.capacity, sampled)/epochs, leastEpoch)) }

// pass lets the time of one key pass.
func (r *Returns) pass() {
	r.passed++
	if r.passed < r.epochKeys() {
		return
	}

	// That veterans stay away during a bulk load says nothing about them: nobody reads at all.
	if int(r.reads.Swap(0))*4 >= r.passed {
		r.groups[veterans].age()
	}
	for i := range r.soon {
		r.soon[i].age(r.epoch)
	}
	r.decide()

	r.passed = 0
	r.epoch++

	// Each epoch looks through one part of the table, so a watch ends a little early or late.
	const parts = 8
	part := r.watched[int(r.epoch%parts)*watchSlots/parts:][:watchSlots/parts]
	for i := range part {
		if w := watch(part[i].Load()); w != 0 && (w.age(r.epoch) > epochs-parts/2 || !r.Samples(uint64(w))) {
			r.endWatch(&part[i], false)
		}
	}
}

// decide publishes what follows from the rates.
func (r *Returns) decide() {
	old := r.groups[veterans].value() + leastRate
	soon := r.soon[families].value()

	switch {
	case r.epoch%shareEpochs != 0:
	case soon > old*keepAbove && r.SmallShare() < mostShare:
		r.extra.Add(1)
	case soon < old*shrinkBelow && r.SmallShare() > leastShare:
		r.extra.Add(-1)
	}

	r.unread.age()
	ratePerByte := wholeRate / r.unread.all
	if soon > max(old*keepAbove, shiftRate) {
		ratePerByte = 0
	}

	var all, recent float32
	for f, bytes := range r.unread.bytes {
		group := &r.groups[f]
		group.age()
		r.read[f] = faded(r.read[f])
		r.inflow[f] = bytes / (r.unread.all + 1)
		all += bytes

		returning := false
		switch {
		case bytes == 0:
		case group.exceeds(max(old*keepAbove, ratePerByte*bytes)),
			r.read[f] > bytes*min(readPerUnread, 2*bytes/r.unread.all),
			r.soon[f].exceeds(max(old, soon, shiftRate) * keepAbove): // the small queue is too short for it alone
			returning = true
			if !r.admits(Family(f)) { // the first keys of a scan pass these tests with a single read
				r.trusted[f] = epochs
			}
		case r.trusted[f] > 0 && bytes < r.unread.all/2: // a few returns more or less must not cost it its keys
			returning = true
		}
		r.trusted[f] = max(r.trusted[f]-1, 0)

		if returning && group.value() > old*recencyAbove {
			recent += bytes
		}
		if r.returning[f].Load() != returning {
			r.returning[f].Store(returning)
		}
	}

	r.byRecency.Store(recent > all/2)
	r.allot()
}
