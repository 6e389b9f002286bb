package training

import (
	"math"
	"sync/atomic"
)

const (
	// After giveUpAfter values in a row that did not shrink, only one in tryOneIn is tried.
	giveUpAfter = 32
	tryOneIn    = 32

	// Drift is a change by driftFactor, twice in a row, in driftValues values or in driftBytes.
	driftValues = 512
	driftBytes  = 8 << 20
	driftFactor = 1.25
	// logUnit makes logarithms integers, which can be added atomically.
	logUnit = 1024
)

// Meter adds up what a dictionary has made of the latest values. Any goroutine may use it.
type Meter struct {
	entries, original, stored, logSizes atomic.Int64
	failures                            atomic.Int64 // values in a row that stayed plain
}

// Add takes the sizes of one value. stored is 0 if it stays plain.
func (m *Meter) Add(original, stored int) {
	if stored == 0 {
		stored = original
		m.failures.Add(1)
	} else {
		m.failures.Store(0)
	}

	m.original.Add(int64(original))
	m.stored.Add(int64(stored))
	m.logSizes.Add(int64(logUnit * math.Log(float64(min(original, MaxSampleValue)))))
	m.entries.Add(1)
}

// Skips reports whether the next value is left alone, because so many before it did not shrink.
func (m *Meter) Skips() bool {
	return m.failures.Load() >= giveUpAfter && m.failures.Add(1)%tryOneIn != 0
}

// take returns the yield and begins anew, if it is of enough values.
func (m *Meter) take() (recent yield, enough bool) {
	values := int64(driftValues)
	if m.failures.Load() >= driftValues {
		values /= tryOneIn // the others were skipped
	}
	if m.entries.Load() < values && m.original.Load() < driftBytes {
		return recent, false
	}

	recent.gain = Gain(m.original.Swap(0), m.stored.Swap(0))
	recent.size = math.Exp(float64(m.logSizes.Swap(0)) / logUnit / float64(m.entries.Swap(0)))
	return recent, true
}

// Gain returns how many times as large values were before they were compressed.
func Gain(original, stored int64) float64 { return float64(original) / float64(max(stored, 1)) }

// yield describes some values by what shows that their shape has changed. A value of a new shape may
// shrink as little with the wrong dictionary as the old ones did with the right one, so size counts too.
type yield struct {
	gain float64
	size float64 // the geometric mean, which a few pages among many rows hardly move
}

// driftsFrom reports whether the size or the gain is clearly another.
func (y yield) driftsFrom(usual yield) bool {
	differ := func(a, b float64) bool { return a > b*driftFactor || b > a*driftFactor }
	return differ(y.size, usual.size) || differ(y.gain, usual.gain)
}
