// Package ledger owns the account of the memory that a process holds beside its entries. Whoever
// needs some books it by purpose, and gives it back. Three rules decide what the entries leave free:
//
//  1. Bookings add up. A measure of the process covers only the rest. The entries pay for what the
//     sum exceeds the grant by.
//  2. Garbage displaces no entries: a measure counts only after a collection.
//  3. The entries get memory back when it has left the process, not when it is given back.
//
// The package never evicts by itself and starts no goroutine. A Ledger is safe for concurrent use.
// Its lock is never held while it waits for the entries, so a holder of shards may take it.
package ledger

import (
	"sync"
	"sync/atomic"
)

// Purpose says what memory is booked for.
type Purpose int

// The purposes.
const (
	Buffers       Purpose = iota // requests and replies of sessions
	Pools                        // empty buffers that event loops keep
	Connections                  // sessions, without their buffers
	Tracking                     // the keys of CLIENT TRACKING
	Scripts                      // those that run beyond the default bounds
	Changes                      // the list of changed keys, and its copies
	Moves                        // slots whose entries are on their way
	Replication                  // batches for the holders of replicas
	Training                     // of a dictionary
	Tables                       // that say what each block of the entries belongs to
	Subscriptions                // to channels and patterns
	Garbage                      // room for it, so that a full node collects seldom
	Rest                         // what nobody has booked
	Purposes                     // their number
)

func (p Purpose) String() string {
	return [Purposes]string{"buffers", "pools", "connections", "tracking", "scripts", "changes", "moves", "replication", "training", "tables",
		"subscriptions", "garbage", "rest"}[p]
}

const (
	// Step is the least change that the entries are told of.
	Step = 1 << 20
	// So few bytes are small enough to wait for the next Balance.
	small = 3 * Step
	// Margin comes on top of anything larger, for the garbage of the work that needs it.
	Margin = 4 * Step
	// urgent is the size that is worth a collection however recent the last one was.
	urgent = 8 * Step
)

// Entries are what gives way to bookings. The methods are documented on engine.Engine.
type Entries interface {
	BookOutside(bytes int64)
	FitOutside()
	MostOutside() int64
	Unused() int64
	Vacant() int64
	Full() bool
}

// Process is the memory of the Go runtime. The methods are documented on footprint.Process.
type Process interface {
	Held() int64
	Growth() int64
	Collect()
}

// Options configure a Ledger.
type Options struct {
	Grant   int64   // bytes that the process may hold beside the limit of the entries
	Leeway  int64   // how far Spares may go beyond the grant
	Base    int64   // the least that Rest counts as
	Entries Entries // nil if there are none: then a Ledger only collects garbage in time
	Process Process // nil if it is somebody else's: then a Ledger neither measures, collects nor refuses
}

// Ledger is the account of one process.
type Ledger struct {
	o      Options
	mapped atomic.Int64

	mu       sync.Mutex
	servers  []func() int64
	accounts [Rest]account
	outside  int64 // what the entries were told last
	awaited  bool  // memory that was asked for since the last Balance may not be allocated yet
	meter    meter
}

// account is the bytes of one purpose. The parts differ in whether a measure includes them.
type account struct {
	held   int64 // it does
	ahead  int64 // it does not
	booked int64 // it may: they are being allocated
}

func (a account) total() int64 { return a.held + a.ahead + a.booked }

// New returns a Ledger without bookings.
func New(o Options) *Ledger {
	if o.Entries == nil {
		o.Entries = noEntries{}
	}
	return &Ledger{o: o, meter: meter{rest: o.Base}}
}

// Set replaces the standing booking of something that grows by itself: it holds so many bytes, and
// may gain those ahead before the next call. It takes effect with the next Balance.
func (l *Ledger) Set(p Purpose, held, ahead int64) {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.accounts[p].held = held
	l.accounts[p].ahead = ahead
}

// Book returns when the entries have left n more bytes free, as far as they can. The caller holds no shard.
func (l *Ledger) Book(p Purpose, n int64) (giveBack func()) {
	l.mu.Lock()
	if n > small {
		n += Margin
		if l.lacks(n) && l.tidy(true) {
			l.meter.rest = l.measureRest()
		}
	}
	l.accounts[p].booked += n
	l.setOutside(max(l.outside, l.owed()))
	l.mu.Unlock()

	l.o.Entries.FitOutside()
	return sync.OnceFunc(func() { l.GiveBack(p, n) })
}

// Grow precedes an allocation of n bytes by work that cannot tell how much of its earlier ones is
// still in use, so the Process is measured. It may hold shards, and must make the entries fit itself.
//
// Grow returns how many bytes it has booked, and how many the entries must leave unused for the
// allocation. It books nothing if they cannot.
func (l *Ledger) Grow(p Purpose, n int64) (booked, need int64) {
	l.mu.Lock()
	defer l.mu.Unlock()

	vacant := l.o.Entries.Vacant()
	if l.excess(n+Margin) > vacant {
		l.tidy(true)
	}

	need = l.excess(n + Margin)
	most := max(l.o.Entries.MostOutside(), l.o.Entries.Unused())
	if need <= vacant {
		return 0, 0
	}
	if need > most {
		return 0, need
	}

	// It gets more than it needs, so that the next allocations cost no collection.
	wanted := min(need+max(Margin, need/8), most)
	booked = max(0, wanted-l.overGrant())
	l.accounts[p].booked += booked
	l.setOutside(max(l.outside, l.owed()))
	return booked, need
}

// GiveBack ends the booking of n bytes that Grow has made.
func (l *Ledger) GiveBack(p Purpose, n int64) {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.accounts[p].booked -= n
	l.meter.left -= n // they are garbage now
}

// Bytes returns what is booked for each purpose.
func (l *Ledger) Bytes() (bytes [Purposes]int64) {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.countBuffers()
	for p, a := range l.accounts {
		bytes[p] = a.total()
	}
	if l.o.Process != nil {
		bytes[Rest] = max(l.meter.rest, l.o.Base)
		bytes[Connections] = max(0, bytes[Connections]+l.meter.rest-bytes[Rest]) // see leastRest
	}
	return bytes
}

// Free returns how many more bytes can be booked without displacing entries.
func (l *Ledger) Free() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()

	return max(0, l.o.Entries.Unused()-l.overGrant())
}

// sum adds the accounts up. Like all unexported methods, it needs l.mu.
func (l *Ledger) sum() (all account) {
	l.countBuffers()
	for _, a := range l.accounts {
		all.held += a.held
		all.ahead += a.ahead
		all.booked += a.booked
	}
	return all
}

func (l *Ledger) overGrant() int64 { return l.sum().total() + l.meter.rest - l.o.Grant }

// owed is what the entries have to leave free by rule 1.
func (l *Ledger) owed() int64 { return round(l.overGrant()) }

// setOutside is the one place that tells the entries.
func (l *Ledger) setOutside(bytes int64) {
	l.outside = bytes
	l.o.Entries.BookOutside(bytes)
}

// round rounds up to a Step; less than nothing is 0.
func round(n int64) int64 { return (max(n, 0) + Step - 1) / Step * Step }

type noEntries struct{}

func (noEntries) BookOutside(int64)  {}
func (noEntries) FitOutside()        {}
func (noEntries) MostOutside() int64 { return 0 }
func (noEntries) Unused() int64      { return 0 }
func (noEntries) Vacant() int64      { return 0 }
func (noEntries) Full() bool         { return false }
