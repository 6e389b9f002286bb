package engine

import (
	"cmp"
	"math"
	"slices"
	"sync/atomic"
)

// A group is trained when the compressor has passed enough of its values without a dictionary, and again when
// their size or their gain drifts. A new dictionary is judged by samples that it was not trained on. It is
// kept only if it will save more memory than it takes.

const (
	// maxGroups bounds the groups that are watched. Further ones get no dictionary.
	maxGroups = 1024

	leastSamples = 8
	trainAfter   = 32 << 10 // bytes of values that have found no dictionary
	// heldOutPart is the part of the samples by which a dictionary is judged, as a divisor.
	heldOutPart = 6

	// Drift is a change by driftFactor, twice in a row, in driftValues values or in driftBytes.
	driftValues = 512
	driftBytes  = 8 << 20
	driftFactor = 1.25
	logUnit     = 1024
	// betterPart is how much of the stored bytes a dictionary must save to replace another, as a divisor.
	betterPart = 10

	// The pause after a training grows fourfold with each one that is in vain.
	firstPause = 1000 // ms
	maxPause   = 64_000
)

// yieldOf describes one value. stored is nil if it stays plain.
func yieldOf(value, stored []byte) dictionaryUse {
	if stored == nil {
		stored = value
	}
	return dictionaryUse{1, int64(len(value)), int64(len(stored))}
}

// yield describes some values by what shows that their shape has changed. A value of a new shape may
// shrink as little with the wrong dictionary as the old ones did with the right one, so size counts too.
type yield struct {
	gain float64
	size float64 // the geometric mean, which a few pages among many rows hardly move
}

func (u dictionaryUse) gain() float64 { return float64(u.original) / float64(max(u.stored, 1)) }

// logSize returns the logarithm of a size in fixed point, so that it can be added atomically.
func logSize(size int64) int64 { return int64(logUnit * math.Log(float64(min(size, maxSampleValue)))) }

// driftsFrom reports whether the size or the gain is clearly another.
func (y yield) driftsFrom(usual yield) bool {
	differ := func(a, b float64) bool { return a > b*driftFactor || b > a*driftFactor }
	return differ(y.size, usual.size) || differ(y.gain, usual.gain)
}

// recentYield adds up what a dictionary has made of the latest values.
type recentYield struct{ entries, original, stored, logSizes atomic.Int64 }

// add takes one value.
func (y *recentYield) add(u dictionaryUse) {
	y.original.Add(u.original)
	y.stored.Add(u.stored)
	y.logSizes.Add(logSize(u.original))
	y.entries.Add(1)
}

// take returns the yield and begins anew, if it is of enough values.
func (y *recentYield) take(values int64) (recent yield, enough bool) {
	if y.entries.Load() < values && y.original.Load() < driftBytes {
		return recent, false
	}

	sums := dictionaryUse{y.entries.Swap(0), y.original.Swap(0), y.stored.Swap(0)}
	size := math.Exp(float64(y.logSizes.Swap(0)) / logUnit / float64(sums.entries))
	return yield{sums.gain(), size}, true
}

// trainer is the part of the compressor that decides on dictionaries.
type trainer struct {
	groups      map[group]*groupState
	last        *groupState // that was asked for
	usualMemory int64       // of the latest dictionary, kept or not
}

// groupState is what the trainer knows of a group.
type groupState struct {
	group
	waiting  dictionaryUse // values that have found no dictionary since the last training
	usual    yield         // what is expected of its dictionary; zero: unknown
	drifted  yield         // the latest yield, if that and the one before were clearly others
	drifting bool          // the latest was; a few large values can cause that once

	trainedAt, pause int64 // ms
}

// stateOf returns nil if there are too many groups.
func (t *trainer) stateOf(of group) *groupState {
	if t.last != nil && t.last.group == of {
		return t.last
	}

	t.last = t.groups[of]
	if t.last == nil && len(t.groups) < maxGroups {
		t.last = &groupState{group: of}
		t.groups[of] = t.last
	}
	return t.last
}

// keepGroupsOf forgets the groups of other rules, and ends all pauses.
func (t *trainer) keepGroupsOf(rules *CompressRules) {
	kept := map[group]*groupState{}
	for of, g := range t.groups {
		if slices.Contains(rules.Names, of.rule) {
			kept[of] = &groupState{group: of, usual: g.usual}
		}
	}

	t.groups = kept
	t.last = nil
}

func (t *trainer) noteWaiting(of group, bytes int) {
	if g := t.stateOf(of); g != nil {
		g.waiting.add(dictionaryUse{entries: 1, original: int64(bytes)})
	}
}

// watchDrift compares the recent yields of the current dictionaries with their usual ones.
func (c *compressor) watchDrift() {
	for d := range present(c.e.compression.dictionaries()) {
		values := int64(driftValues)
		if d.failures.Load() >= driftValues {
			values /= tryOneIn // the others were skipped
		}

		recent, enough := d.recent.take(values)
		if !enough || d.retired.Load() {
			continue
		}

		if g := c.stateOf(d.group); g != nil {
			g.drifted = yield{}
			g.usual.gain = cmp.Or(g.usual.gain, d.kept.gain())
			g.usual.size = cmp.Or(g.usual.size, recent.size) // a sample favours the large values with which segments begin
			drifts := recent.driftsFrom(g.usual)
			if drifts && g.drifting {
				g.drifted = recent
			}
			g.drifting = drifts
		}
	}
}

// dueGroup returns the group that needs a training most, or nil.
func (c *compressor) dueGroup(rules *CompressRules) (due *groupState) {
	now := c.e.now()
	for _, g := range c.groups {
		waits := g.waiting.entries >= leastSamples && (rules.Eager || g.waiting.original >= trainAfter)
		pauses := now >= g.trainedAt && now < g.trainedAt+g.pause
		if (waits || g.drifted.gain > 0) && !pauses && (due == nil || g.waiting.original > due.waiting.original) {
			due = g
		}
	}

	return due
}

// trainIfDue trains one group, and reports whether any was due.
func (c *compressor) trainIfDue(rules *CompressRules) bool {
	c.watchDrift()
	g := c.dueGroup(rules)
	if g == nil {
		return false
	}

	if c.train(g, rules) {
		g.pause = firstPause
		c.examineAnew()
	} else if !rules.Eager {
		g.pause = min(max(4*g.pause, firstPause), maxPause)
	}

	g.trainedAt = c.e.now()
	g.waiting = dictionaryUse{}
	g.drifting = false
	g.drifted = yield{}
	return true
}

// train reports whether it has given the group a new dictionary.
func (c *compressor) train(g *groupState, rules *CompressRules) bool {
	e := c.e
	all := &e.compression
	if !e.affords(all.dictionaries(), c.usualMemory) {
		return false
	}

	old := all.current(g.group)
	db := e.swaps.Load().dbOf(g.tag)
	rule := slices.Index(rules.Names, g.rule)
	sample := e.sampleValues(rules, true, func(s *shard, r record) bool { return r.tag() == g.tag && rules.Match(db, s.key(r)) == rule })
	if len(sample.Values) < leastSamples || (!rules.Eager && sample.ValueBytes <= c.usualMemory) {
		return false
	}

	g.usual = g.drifted // if nothing better is found, this is what to expect
	heldOut := len(sample.Values) / heldOutPart
	all.trainings.Add(1)
	codec, err := all.codec.Train(sample.Values[heldOut:])
	if err != nil {
		all.rejected.Add(1)
		return false
	}

	d := &dictionary{group: g.group, codec: codec, memory: int64(codec.Memory()), born: e.now()}
	c.usualMemory = d.memory
	before := e.yieldOn(old, sample.Values[:heldOut])
	after := e.yieldOn(d, sample.Values[:heldOut])
	gain := before.stored - after.stored
	saving := int64(float64(sample.ValueBytes) * float64(gain) / float64(after.original))

	better := old == nil || gain > before.stored/betterPart
	if !better || (!rules.Eager && saving <= d.memory) || !e.install(d, c.epoch) {
		all.rejected.Add(1)
		return false
	}

	g.usual = yield{gain: after.gain()}
	c.book(c.saved)
	return true
}

// yieldOn returns what a dictionary makes of some values. With nil they stay plain.
func (e *Engine) yieldOn(d *dictionary, values [][]byte) (sums dictionaryUse) {
	b := e.newBatch()
	defer e.freeBatch(b)

	for _, value := range values {
		var stored []byte
		if d != nil {
			b.reset()
			stored = d.encode(b, TypeString, value, longestUseful(len(value)))
		}
		sums.add(yieldOf(value, stored))
	}

	return sums
}
