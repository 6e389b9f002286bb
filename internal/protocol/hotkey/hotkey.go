// Package hotkey finds hot keys and decides what is done about them. A Detector counts a sample of
// accesses, and a Tracker applies rules to its counts and to clients' reports. Nodes use both for
// their own keys, and the SDK for those of a foreign cache.
//
// It never touches a socket or a value, and starts no goroutine. Any goroutine may call it.
// DESIGN.md has the reasoning.
package hotkey

import (
	"slices"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/keypattern"
)

const (
	// Window is the time over which accesses are counted.
	Window = time.Second
	// MaxKeys bounds the hot keys of a Tracker, and the keys of a report.
	MaxKeys = 256
	// MaxKeyLen is the length in bytes of the longest key that is counted.
	MaxKeyLen = keypattern.MaxLen
	// MaxSpread bounds the nodes that share the reads of a key.
	MaxSpread = 16
	// TrackedLife and TimedLife are how long a client keeps a value at these levels.
	TrackedLife = 10 * time.Second
	TimedLife   = 100 * time.Millisecond
)

// Level is a remedy for a hot key.
type Level uint8

// The levels, from the mildest.
const (
	None    Level = iota
	Shared        // 0: the callers of a process share one read at a time
	Tracked       // 1: clients keep the value and are told of changes
	Timed         // 1t: clients keep the value for TimedLife
	Copied        // 2: as 1t, and other nodes answer from copies
)

var levelNames = [...]string{"none", "0", "1", "1t", "2"}

func (l Level) String() string { return levelNames[l] }

func parseLevel(name string) (Level, bool) {
	i := slices.Index(levelNames[:], strings.ToLower(name))
	return Level(max(i, 0)), i >= 0
}

// Staleness is how far behind an acknowledged write a read may be.
func (l Level) Staleness() time.Duration {
	return [...]time.Duration{Tracked: 600 * time.Millisecond, Timed: TimedLife, Copied: time.Second}[l]
}

// Rates are accesses and bytes per second.
type Rates struct{ Reads, Writes, Bytes int64 }

// Accesses is the sum of reads and writes.
func (r Rates) Accesses() int64 { return r.Reads + r.Writes }

// load is the order of keys by heat: an access counts as much as bytesPerAccess bytes.
func (r Rates) load() int64 { return r.Accesses() + r.Bytes/bytesPerAccess }

const bytesPerAccess = 8 << 10

func (r Rates) plus(o Rates) Rates {
	return Rates{r.Reads + o.Reads, r.Writes + o.Writes, r.Bytes + o.Bytes}
}

func (r Rates) minus(o Rates) Rates {
	return Rates{r.Reads - o.Reads, r.Writes - o.Writes, r.Bytes - o.Bytes}
}

func (r Rates) times(f float64) Rates {
	scale := func(n int64) int64 { return int64(float64(n)*f + 0.5) }
	return Rates{scale(r.Reads), scale(r.Writes), scale(r.Bytes)}
}

// Count is the estimated traffic of a key.
type Count struct {
	Key string
	Rates
	// Error is the standard deviation that sampling gives to Accesses.
	Error float64
}
