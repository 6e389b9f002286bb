// Package history owns the past of nodes in bounded memory: a row of figures for each second of
// the last 15 minutes, one for each ten seconds of the last day, events and snapshots.
//
// It never reads a clock or measures anything. Times are Unix ms. Nothing in it is safe for
// concurrent use.
package history

import (
	"encoding/binary"
	"iter"
	"math/bits"
)

// Series is a column of a row. Its number is part of the format: add new ones at the end.
type Series int

// MaxGauges is how many figures from outside a row holds. They are its first columns.
const MaxGauges = 8

// The series. docs/reference/findings.md explains each.
const (
	Commands Series = MaxGauges + iota
	Hits
	Misses
	Errors
	Evicted
	Expired
	Refused
	LoginsFailed
	Rejected
	MovedKeys
	MovedBytes
	Dropped
	P99
	BytesIn
	BytesOut
	CPU
	Slowest
	Stall
	RTT
	Clients
	Slots
	Keys
	Memory
	MemoryLimit
	Resident
	MachineFree
	MachineMemory
	MemoryPressure
	CPUPressure
	CopiedKeys
	MeasuredKeys
	CopiedReads
	MeasuredReads
	AwaitedKeys
	RefillKeys
	RefillLeftKeys
	RefillRate
	NumSeries
)

// Kind says how the values of several rows make one.
type Kind uint8

// The kinds.
const (
	Gauge Kind = iota // the latest that was set; see GaugeValue
	Count             // the sum
	Peak              // the greatest
	Level             // the latest
)

var series = [NumSeries]struct {
	name string
	kind Kind
}{
	Commands: {"commands", Count}, Hits: {"hits", Count}, Misses: {"misses", Count}, Errors: {"errors", Count},
	Evicted: {"evicted", Count}, Expired: {"expired", Count}, Refused: {"refused_values", Count},
	LoginsFailed: {"failed_logins", Count}, Rejected: {"rejected_clients", Count},
	MovedKeys: {"moved_keys", Count}, MovedBytes: {"moved_bytes", Count}, Dropped: {"dropped_keys", Count},
	BytesIn: {"bytes_in", Count}, BytesOut: {"bytes_out", Count}, CPU: {"cpu_us", Count},
	P99: {"p99_us", Peak}, Slowest: {"slowest_us", Peak}, Stall: {"stall_us", Peak}, RTT: {"rtt_us", Level},
	Clients: {"clients", Level}, Slots: {"slots", Level}, Keys: {"keys", Level},
	Memory: {"memory", Level}, MemoryLimit: {"memory_limit", Level}, Resident: {"resident", Level},
	MachineFree: {"machine_free", Level}, MachineMemory: {"machine_memory", Level},
	MemoryPressure: {"memory_pressure", Level}, CPUPressure: {"cpu_pressure", Level},
	CopiedKeys: {"copied_keys", Level}, MeasuredKeys: {"measured_keys", Level},
	CopiedReads: {"copied_reads", Level}, MeasuredReads: {"measured_reads", Level}, AwaitedKeys: {"awaited_keys", Level},
	RefillKeys: {"refill_keys", Level}, RefillLeftKeys: {"refill_left_keys", Level}, RefillRate: {"refill_rate", Level},
}

func (s Series) String() string { return series[s].name }

// Kind is the kind of the series.
func (s Series) Kind() Kind { return series[s].kind }

// Spans of time, in ms.
const (
	Second = 1000
	Minute = 60 * Second
	Hour   = 60 * Minute
	Day    = 24 * Hour
)

// Values has a value for each series.
type Values [NumSeries]int64

// Row is what a node counted from At for Span ms. A row is longer than usual if the node stood still.
type Row struct {
	At, Span int64
	V        Values
}

// End is when the row was taken.
func (r *Row) End() int64 { return r.At + r.Span }

// GaugeValue is the stored form of a gauge: thousandths plus one, so that 0 means "not set".
func GaugeValue(v float64) int64 { return int64(v*1000+0.5) + 1 }

// Value is a count per second, and anything else as it is. It is -1 for a gauge that was not set.
func (r *Row) Value(s Series) float64 {
	switch v := float64(r.V[s]); {
	case s.Kind() == Count:
		return v * Second / float64(max(r.Span, 1))
	case s.Kind() != Gauge:
		return v
	case v > 0:
		return (v - 1) / 1000
	}
	return -1
}

// extend adds the row that follows.
func (r *Row) extend(next *Row) {
	r.Span += next.Span
	for s, v := range next.V {
		switch kind := Series(s).Kind(); {
		case kind == Count:
			r.V[s] += v
		case kind == Peak:
			r.V[s] = max(r.V[s], v)
		case kind == Level || v != 0:
			r.V[s] = v
		}
	}
}

// Rows is a sequence in order of time. A row is valid until the next one.
type Rows = iter.Seq[*Row]

// Resample joins the adjacent rows that begin in the same multiple of step.
func Resample(rows Rows, step int64) Rows {
	return func(yield func(*Row) bool) {
		var sum Row
		for r := range rows {
			if sum.Span > 0 && r.At == sum.End() && r.At/step == sum.At/step {
				sum.extend(r)
				continue
			}
			if sum.Span > 0 && !yield(&sum) {
				return
			}
			sum = *r
		}
		if sum.Span > 0 {
			yield(&sum)
		}
	}
}

// appendRow encodes a row as varints: the gap since prev, the change of the span, a bit for each
// value that has changed, and those changes.
func appendRow(b []byte, prev, r *Row) []byte {
	var changed int64
	for s := range r.V {
		if r.V[s] != prev.V[s] {
			changed |= 1 << s
		}
	}
	for _, v := range [...]int64{r.At - prev.End(), r.Span - prev.Span, changed} {
		b = binary.AppendVarint(b, v)
	}
	for s := range r.V {
		if d := r.V[s] - prev.V[s]; d != 0 {
			b = binary.AppendVarint(b, d)
		}
	}
	return b
}

// Encode returns rows in the form in which they are kept and sent.
func Encode(rows Rows) (b []byte) {
	var prev Row
	for r := range rows {
		b = appendRow(b, &prev, r)
		prev = *r
	}
	return b
}

// maxTime keeps sums of decoded times from overflowing.
const maxTime = 1 << 50

// Decode reads encoded rows up to the first damaged one. It skips series of later releases.
func Decode(encoded []byte) Rows {
	return func(yield func(*Row) bool) {
		b, ok := encoded, true
		next := func() int64 {
			v, n := binary.Varint(b)
			b, ok = b[max(n, 0):], ok && n > 0
			return v
		}
		var r Row
		for len(b) > 0 {
			end := r.End()
			r.At = end + next()
			r.Span += next()
			for changed := uint64(next()); changed != 0; changed &= changed - 1 {
				if s, d := bits.TrailingZeros64(changed), next(); s < len(r.V) {
					r.V[s] += d
				}
			}
			if !ok || r.At < end || r.At > maxTime || r.Span <= 0 || r.Span > Day || !yield(&r) {
				return
			}
		}
	}
}
