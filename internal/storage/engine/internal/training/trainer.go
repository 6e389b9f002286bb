// Package training owns the decisions on dictionaries: when a group of keys needs one, and whether a new
// one is worth its memory. It never knows records, shards or a codec.
//
// A group is trained when the compressor has passed enough of its values without a dictionary, and again when
// their size or their gain drifts. A new dictionary is judged by samples that it was not trained on. It is
// kept only if it will save more memory than it takes.
package training

import (
	"cmp"
	"sync"
	"sync/atomic"
)

const (
	// MaxSampleValue is the length to which samples are cut.
	MaxSampleValue = 32 << 10
	// maxGroups bounds the groups that are watched. Further ones get no dictionary.
	maxGroups = 1024

	leastSamples = 8
	trainAfter   = 32 << 10 // bytes of values that have found no dictionary
	// heldOutPart is the part of the samples by which a dictionary is judged, as a divisor.
	heldOutPart = 6
	// betterPart is how much of the stored bytes a dictionary must save to replace another, as a divisor.
	betterPart = 10

	// The pause after a training grows fourfold with each one that is in vain.
	firstPause = 1000 // ms
	maxPause   = 64_000
)

// Store has the values and the dictionaries D of groups G. The zero D stands for none.
type Store[G, D comparable] interface {
	// Affords reports whether there is room for one more dictionary of that size.
	Affords(memory int64) bool
	// Sample returns some values in random order, and estimates the bytes of all.
	Sample(of G) (values [][]byte, total int64)
	Current(of G) D
	Make(of G, samples [][]byte) (d D, memory int64, err error)
	// StoredBytes returns what the values would take with d.
	StoredBytes(d D, values [][]byte) int64
	// Install makes d the current one, unless its samples are out of date.
	Install(d D) bool
}

// Trainer is used by one goroutine at a time, but any may call Wait. Reset comes first.
type Trainer[G, D comparable] struct {
	Store Store[G, D]
	Now   func() int64 // ms

	Trainings, Rejected atomic.Int64

	eager       bool
	usualMemory int64 // of the latest dictionary, kept or not

	mu     sync.Mutex // guards groups and what waits in them; it is never held over a call of Store
	groups map[G]*groupState
}

type groupState struct {
	waiting, waitingBytes int64 // values that have found no dictionary since the last training

	usual    yield // what is expected of its dictionary; zero: unknown
	drifted  yield // the latest yield, if that and the one before were clearly others
	drifting bool  // the latest was; a few large values can cause that once

	trainedAt, pause int64 // ms
}

// Reset forgets the groups that do not stay, and ends all pauses. An eager trainer ignores what dictionaries save.
func (t *Trainer[G, D]) Reset(eager bool, stays func(G) bool) {
	t.mu.Lock()
	defer t.mu.Unlock()

	kept := map[G]*groupState{}
	for of, g := range t.groups {
		if stays(of) {
			kept[of] = &groupState{usual: g.usual}
		}
	}

	t.groups = kept
	t.eager = eager
}

// update changes the state of a group, unless there are too many.
func (t *Trainer[G, D]) update(of G, change func(*groupState)) {
	t.mu.Lock()
	defer t.mu.Unlock()

	g := t.groups[of]
	if g == nil {
		if t.groups == nil || len(t.groups) == maxGroups {
			return
		}
		g = new(groupState)
		t.groups[of] = g
	}
	change(g)
}

// Wait notes a value that has found no dictionary.
func (t *Trainer[G, D]) Wait(of G, bytes int) {
	t.update(of, func(g *groupState) {
		g.waiting++
		g.waitingBytes += int64(bytes)
	})
}

// Watch compares the recent yield of a group's dictionary with its usual one. inheritedGain is that of a
// dictionary which was not trained here.
func (t *Trainer[G, D]) Watch(of G, m *Meter, inheritedGain float64) {
	recent, enough := m.take()
	if !enough {
		return
	}

	t.update(of, func(g *groupState) {
		g.drifted = yield{}
		g.usual.gain = cmp.Or(g.usual.gain, inheritedGain)
		g.usual.size = cmp.Or(g.usual.size, recent.size) // a sample favours the large values with which segments begin
		drifts := recent.driftsFrom(g.usual)
		if drifts && g.drifting {
			g.drifted = recent
		}
		g.drifting = drifts
	})
}

// Due returns the group that needs a training most.
func (t *Trainer[G, D]) Due() (due G, found bool) {
	t.mu.Lock()
	defer t.mu.Unlock()

	now := t.Now()
	most := int64(-1)
	for of, g := range t.groups {
		waits := g.waiting >= leastSamples && (t.eager || g.waitingBytes >= trainAfter)
		pauses := now >= g.trainedAt && now < g.trainedAt+g.pause
		if (waits || g.drifted.gain > 0) && !pauses && g.waitingBytes > most {
			due = of
			most = g.waitingBytes
		}
	}

	return due, most >= 0
}

// Train reports whether it has given the group a new dictionary.
func (t *Trainer[G, D]) Train(of G) (installed bool) {
	gain, tried := t.try(of)

	t.update(of, func(g *groupState) {
		next := groupState{usual: g.usual, pause: g.pause, trainedAt: t.Now()}
		if !t.eager {
			next.pause = min(max(4*g.pause, firstPause), maxPause)
		}

		if gain > 0 {
			next.usual = yield{gain: gain}
			next.pause = firstPause
		} else if tried {
			next.usual = g.drifted // nothing better was found, so this is what to expect
			t.Rejected.Add(1)
		}
		*g = next
	})

	return gain > 0
}

// try makes a dictionary, if one could pay. gain is 0 unless that was installed.
func (t *Trainer[G, D]) try(of G) (gain float64, tried bool) {
	if !t.Store.Affords(t.usualMemory) {
		return 0, false
	}

	old := t.Store.Current(of)
	values, total := t.Store.Sample(of)
	if len(values) < leastSamples || (!t.eager && total <= t.usualMemory) {
		return 0, false
	}

	heldOut := values[:len(values)/heldOutPart]
	t.Trainings.Add(1)
	d, memory, err := t.Store.Make(of, values[len(heldOut):])
	if err != nil {
		return 0, true
	}
	t.usualMemory = memory

	var none D
	plain := t.Store.StoredBytes(none, heldOut)
	before := t.Store.StoredBytes(old, heldOut)
	after := t.Store.StoredBytes(d, heldOut)
	saving := int64(float64(total) * float64(before-after) / float64(plain))

	better := old == none || before-after > before/betterPart
	if !better || (!t.eager && saving <= memory) || !t.Store.Install(d) {
		return 0, true
	}
	return Gain(plain, after), true
}
