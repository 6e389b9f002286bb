package transfer

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// Kinds of changes.
const (
	Importing = "gain" // this node takes content over
	Exporting = "cede" // another takes it from this node
)

// Change is content that is moving between this node and another at the moment.
type Change struct {
	ID               uint64 // unique in this process
	Kind             string // Importing or Exporting
	Peer             topology.NodeID
	Slots, SlotsDone int // slots with content
	Keys, Bytes      uint64
	LeftKeys         uint64 // about
	Started          time.Time
	Rate             float64 // keys per second, in the background
}

// counters count since the start.
type counters struct {
	pulls      atomic.Uint64 // requests that waited for a source
	pulled     atomic.Uint64 // keys that came because a request asked for them
	misses     atomic.Uint64 // keys that a source was asked for and did not have
	timeouts   atomic.Uint64 // requests that went on without their keys
	failures   atomic.Uint64 // calls of a source that failed
	dropped    [handoff.Outranked + 1]atomic.Uint64
	moved      atomic.Uint64 // keys that came in the background
	movedBytes atomic.Uint64
	given      atomic.Uint64 // keys handed over to others
	givenBytes atomic.Uint64
}

// Figures are totals since the start of the process.
type Figures struct {
	Windows, Exported int // open now
	HotExported       int // the exported slots whose hot keys have not been fetched
	// Pulls are requests that waited for a source, Timeouts those that did so
	// in vain; Pulled and Missed the keys that it had and had not.
	Pulls, Pulled, Missed, Timeouts, Failures uint64
	Moved, MovedBytes                         uint64 // taken in the background
	Given, GivenBytes                         uint64
	Dropped                                   [handoff.Redundant]uint64 // entries, by Reason
	PullShare                                 float64                   // of the commands of the last second, those that waited for a source
}

// Figures returns the totals.
func (t *Transfer) Figures() Figures {
	f := &t.figures
	out := Figures{Windows: t.WindowsOpen(), Pulls: f.pulls.Load(), Pulled: f.pulled.Load(), Missed: f.misses.Load(),
		Timeouts: f.timeouts.Load(), Failures: f.failures.Load(), Moved: f.moved.Load(), MovedBytes: f.movedBytes.Load(),
		Given: f.given.Load(), GivenBytes: f.givenBytes.Load()}
	for why := range out.Dropped {
		out.Dropped[why] = f.dropped[why].Load()
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	out.PullShare = t.sample.share
	for _, g := range t.importers {
		out.Exported += len(g.outgoing)
		out.HotExported += g.hot.Len()
	}
	return out
}

// Changes lists what is moving, the oldest first.
func (t *Transfer) Changes() (out []Change) {
	now := time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, s := range t.sources {
		if len(s.windows) == 0 {
			continue
		}
		c := Change{ID: s.id, Kind: Importing, Peer: s.peer.ID, Slots: s.slots, SlotsDone: s.over, Keys: s.keys, Bytes: s.bytes,
			Started: s.started, Rate: s.speed.of(now)}
		for _, n := range s.left {
			c.LeftKeys += uint64(n)
		}
		if known := len(s.left); known > 0 { // the others are about like these
			c.LeftKeys += c.LeftKeys / uint64(known) * uint64(len(s.windows)-min(known, len(s.windows)))
		}
		out = append(out, c)
	}
	for p, g := range t.importers {
		c := Change{ID: g.id, Kind: Exporting, Peer: p.ID, Slots: g.slots, SlotsDone: g.slots - len(g.outgoing), Keys: g.keys, Bytes: g.bytes,
			Started: g.started, LeftKeys: g.had - min(g.had, g.keys), Rate: g.speed.of(now)}
		out = append(out, c)
	}
	slices.SortFunc(out, func(a, b Change) int { return cmp.Compare(a.ID, b.ID) })
	return out
}

// SetRate bounds the background import, in keys and bytes per second and source;
// 0: no limit.
func (t *Transfer) SetRate(keys, bytes int) {
	t.rate.Store(int64(max(keys, 0)))
	t.bytes.Store(int64(max(bytes, 0)))
	t.wakeAll()
}

// Rates returns what SetRate has set.
func (t *Transfer) Rates() (keys, bytes int) { return int(t.rate.Load()), int(t.bytes.Load()) }

// Limits is Rates with NoRateLimit and NoByteLimit in place of 0.
func (t *Transfer) Limits() (keys, bytes int) {
	keys, bytes = t.Rates()

	return cmp.Or(keys, NoRateLimit), cmp.Or(bytes, NoByteLimit)
}

func (t *Transfer) limits() limits {
	keys, bytes := t.Limits()

	return limits{float64(keys), float64(bytes)}
}

// SetPaused stops or continues the background import. Requests are served all
// the while.
func (t *Transfer) SetPaused(on bool) {
	t.paused.Store(on)
	t.wakeAll()
}

func (t *Transfer) wakeAll() {
	t.rateChanged.Notify()
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, s := range t.sources {
		s.wake.Notify()
	}
}

// Paused tells whether SetPaused was called with true last.
func (t *Transfer) Paused() bool { return t.paused.Load() }

// Sample is called once a second with the number of commands executed so far; see PullShare.
func (t *Transfer) Sample(commands uint64) {
	t.notePeace()
	pulls := t.figures.pulls.Load()
	t.mu.Lock()
	defer t.mu.Unlock()
	recent := max(commands, t.sample.commands+1) - t.sample.commands // CONFIG RESETSTAT sets it back
	t.sample = sample{pulls, commands, min(float64(pulls-t.sample.pulls)/float64(recent), 1)}
}

type sample struct {
	pulls, commands uint64
	share           float64
}
