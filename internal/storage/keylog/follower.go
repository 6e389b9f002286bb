package keylog

import (
	"iter"
	"math/bits"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// MaxWaiting is how many changed keys may wait for one follower. Writers never wait, so beyond it changes are left out.
const MaxWaiting = 64 << 10

// Changes are left out in the order of what that costs. These are the weights from which each kind is.
const (
	createdLimit = MaxWaiting / 8 * 7 // the follower has no value that could be old
	redatedLimit = MaxWaiting / 8 * 10
	classLimit   = MaxWaiting * 2 // a bulk job of other keys must not cost a session its copy
	flushLimit   = classLimit + MaxWaiting/2
)

// countEvery is by how much the weight of a Log grows before its Follower hears of it. All writers share that word.
const countEvery = 16

// Places is how many followers a slot can have.
const Places = 3

// Routes say who follows which slot. They are immutable.
type Routes struct {
	// Slots has indexes into Followers; 0 is nobody. One may stand twice.
	Slots     *[ring.Slots][Places]uint16
	Some      *ring.SlotSet // the slots that have a follower
	Followers []*Follower
	// Wake says that a follower has records, and had none in that shard. It is called without a lock, and must not block.
	Wake func()
}

// LeftOut is a change for which a follower had no room.
type LeftOut struct {
	Fingerprint uint32
	// Classless names the key classes by which the key had none; 0 if it had one.
	Classless uint32
	Slot      uint16
	Flags     Flags
}

// Follower has the Logs of one follower. One goroutine at a time may read them.
type Follower struct {
	// OnLeftOut is called under the shard's lock.
	OnLeftOut func(LeftOut)

	// HasOthers says that the follower may have keys which the owner lacks. It then needs the changes that find no key too.
	HasOthers atomic.Bool

	clock *Clock
	logs  []atomic.Pointer[Log] // by shard; in a large cluster most stay nil

	// Both have a bit for each shard. Asking every Log would cost a light load more than its changes.
	behind bitmap // it has records behind its cut
	used   bitmap // it has records before it, or memory to give back

	confirmations atomic.Uint64
	newest        atomic.Int64 // the stamp of the latest record
	flushed       atomic.Int64 // the same of flushes
	weight        atomic.Int64 // of the waiting records, up to countEvery less for each Log
	bytes         atomic.Int64
}

// NewFollower returns one without records, for an engine of so many shards.
func NewFollower(clock *Clock, shards int) *Follower {
	return &Follower{clock: clock, logs: make([]atomic.Pointer[Log], shards), behind: newBitmap(shards), used: newBitmap(shards)}
}

// Crowded tells whether changes may be left out. Only then is it worth a writer's time to find a key's class.
func (f *Follower) Crowded() bool { return f.weight.Load() >= createdLimit }

// Weight is about how many records wait. One with a long name counts as several.
func (f *Follower) Weight() int { return int(f.weight.Load()) }

// Bytes is the memory of the Logs.
func (f *Follower) Bytes() int64 { return f.bytes.Load() }

// Newest returns the stamp of the latest record.
func (f *Follower) Newest() Stamp { return Stamp(f.newest.Load()) }

// Flushed returns the stamp of the latest record of a flush.
func (f *Follower) Flushed() Stamp { return Stamp(f.flushed.Load()) }

// IsBehind tells whether a shard has records that are not part of a cut.
func (f *Follower) IsBehind(shard int) bool { return f.behind.has(shard) }

// Note records a change that is made at a time, in ms. It returns false if that is left out.
func (f *Follower) Note(shard int, c *Change, millis int64) bool {
	l := f.Open(shard)

	var waiting *record
	var place *uint32
	if c.Flags&Flush == 0 {
		l.fitIndex()
		waiting, place = l.find(c)
	}
	if (waiting == nil) && (f.weight.Load() >= limitOf(c.Flags)) {
		return false
	}

	// The mark comes before the stamp. A reader that ticks and then finds no mark knows that it has missed
	// no change up to its tick.
	if l.oldest.Load() == 0 {
		l.oldest.Store(int64(f.clock.Now(millis)))
		f.behind.add(shard)
	}
	l.newest = f.clock.Now(millis)
	raise(&f.newest, l.newest)
	if c.Flags&Flush != 0 {
		raise(&f.flushed, l.newest)
	}

	if waiting != nil {
		waiting.last = l.newest
		waiting.flags = waiting.flags.with(c.Flags)
		return true
	}

	l.add(c, l.newest, place)
	l.waiting.Store(int64(l.Waiting()))
	if l.weight-l.counted >= countEvery {
		f.count(l)
	}

	return true
}

func limitOf(flags Flags) int64 {
	switch {
	case flags&Flush != 0:
		return flushLimit
	case flags&Class != 0:
		return classLimit
	case flags&Redated != 0:
		return redatedLimit
	case flags&Created != 0:
		return createdLimit
	}

	return MaxWaiting
}

// count brings the sums up to date with a Log.
func (f *Follower) count(l *Log) {
	if l.weight != l.counted {
		f.weight.Add(int64(l.weight - l.counted))
		l.counted = l.weight
	}
	if memory := l.memory(); memory != l.bytes {
		f.bytes.Add(int64(memory - l.bytes))
		l.bytes = memory
	}
}

// Open returns the Log of a shard. Whoever takes records from it must call Cut or Pause before it releases the shard.
func (f *Follower) Open(shard int) *Log {
	l := f.logs[shard].Load()
	if l == nil {
		l = newLog()
		f.logs[shard].Store(l)
	}
	l.confirm(f.confirmations.Load())

	return l
}

// Waits tells whether a key has a record that has not been taken. Its value is then newer than the follower's position.
func (f *Follower) Waits(shard int, c *Change) bool {
	if !f.behind.has(shard) {
		return false
	}

	l := f.Open(shard)
	l.fitIndex()
	waiting, _ := l.find(c)

	return waiting != nil
}

// Pause ends the reading of a shard for now. The follower keeps aside what was taken since the last cut.
func (f *Follower) Pause(shard int) {
	l := f.logs[shard].Load()
	l.waiting.Store(int64(l.Waiting()))
	f.count(l)
}

// Cut says that the follower is to apply all that was taken from a shard. It returns the position of that shard's
// slots afterwards: they have all changes up to that stamp.
//
// If no record waits, they have no later change either, and are exactly what the shard is now.
func (f *Follower) Cut(shard int) Stamp {
	f.Pause(shard)
	f.used.add(shard)

	l := f.logs[shard].Load()
	l.cut = l.next
	l.cutAt = l.taken
	if l.Waiting() > 0 {
		l.oldest.Store(int64(l.Peek(0).First))
		return l.Peek(0).First - 1
	}

	f.clock.reach(l.newest + 1)
	f.behind.remove(shard)
	l.oldest.Store(0)

	return l.newest
}

// Confirm says that the follower has applied all cuts so far.
func (f *Follower) Confirm() { f.confirmations.Add(1) }

// Behind yields the shards that have records behind their cuts. It begins at one shard, and goes round.
func (f *Follower) Behind(from int) iter.Seq[int] {
	return func(yield func(int) bool) { f.behind.each(from, yield) }
}

// Backlog returns how many records wait, and the lowest stamp that is not part of a cut; 0 if there is none.
// It may miss a change that is being made, but none with a stamp up to an earlier Tick.
func (f *Follower) Backlog() (waiting int, oldest Stamp) {
	for shard := range f.Behind(0) {
		l := f.logs[shard].Load()
		waiting += int(l.waiting.Load())

		stamp := Stamp(l.oldest.Load())
		if (stamp != 0) && ((oldest == 0) || (stamp < oldest)) {
			oldest = stamp
		}
	}

	return waiting, oldest
}

// Holding yields the shards that may have records which the follower has not confirmed.
func (f *Follower) Holding() iter.Seq[int] {
	return func(yield func(int) bool) {
		for shard := range f.logs {
			if (f.behind.has(shard) || f.used.has(shard)) && !yield(shard) {
				return
			}
		}
	}
}

// Unconfirmed yields those records of a shard, and for each whether it was taken.
func (f *Follower) Unconfirmed(shard int) iter.Seq2[Record, bool] {
	return func(yield func(Record, bool) bool) {
		if f.logs[shard].Load() == nil {
			return
		}

		l := f.Open(shard)
		for number := l.confirmed; number < l.end(); number++ {
			if !yield(l.at(number), number < l.next) {
				return
			}
		}
	}
}

// Floor returns the stamp above which Unconfirmed has every record of a shard.
func (f *Follower) Floor(shard int) Stamp {
	if f.logs[shard].Load() == nil {
		return 0
	}
	return f.Open(shard).floor
}

// Shrink gives back the memory of a shard that was not needed since the last call.
func (f *Follower) Shrink(shard int) {
	l := f.Open(shard)
	l.shrink()
	f.count(l)

	if (len(l.records) == 0) && (l.memory() <= keptBytes) {
		f.used.remove(shard)
	}
}

// bitmap is a set of shards that any goroutine may read. Only the holder of a shard changes its bit.
type bitmap []atomic.Uint64

func newBitmap(shards int) bitmap { return make(bitmap, (shards+63)/64) }

func (b bitmap) has(shard int) bool { return b[shard/64].Load()&(1<<(shard%64)) != 0 }

func (b bitmap) add(shard int) {
	if !b.has(shard) {
		b[shard/64].Or(1 << (shard % 64))
	}
}

func (b bitmap) remove(shard int) { b[shard/64].And(^(1 << (shard % 64))) }

// each yields the members from one on, and then those before it.
func (b bitmap) each(from int, yield func(int) bool) {
	fromOn := ^uint64(0) << (from % 64)

	for step := 0; step <= len(b); step++ {
		i := (from/64 + step) % len(b)
		word := b[i].Load()
		switch step {
		case 0:
			word &= fromOn
		case len(b):
			word &^= fromOn
		}

		for ; word != 0; word &= word - 1 {
			if !yield(64*i + bits.TrailingZeros64(word)) {
				return
			}
		}
	}
}
