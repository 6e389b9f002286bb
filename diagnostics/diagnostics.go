// Package diagnostics owns the options of a node's diagnostic commands: SLOWLOG,
// COMMANDLOG, LATENCY, CLUSTER SLOT-STATS and DEBUG. Set them in ringcache.Options.Diagnostics.
// The package holds plain values and never any state.
package diagnostics

import (
	"cmp"
	"time"
)

// MaxKept is the most entries that one log can keep. Each takes up to 5 KB.
const MaxKept = 10_000

// Options say what a node records about its own work. The zero value gives the
// defaults of Redis and Valkey.
type Options struct {
	// SlowerThan is the duration from which SLOWLOG records a command; default 10 ms,
	// negative for none. Below 1 ms each command is timed separately, which slows
	// pipelines by about a tenth.
	SlowerThan time.Duration
	// RequestLarger and ReplyLarger are the sizes in bytes from which COMMANDLOG
	// records a request or a reply; default 1 MiB, negative for none.
	RequestLarger, ReplyLarger int64
	// SlowKept, RequestsKept and RepliesKept are the lengths of the three logs;
	// default 128, negative for none, at most MaxKept.
	SlowKept, RequestsKept, RepliesKept int
	// LatencyThreshold is the duration, in whole milliseconds, from which LATENCY
	// records a command; by default it records none.
	LatencyThreshold time.Duration
	// DebugCommand says who may use DEBUG: "no" (default) for nobody, "local"
	// for connections from this machine, "yes" for everybody.
	DebugCommand string
	// SlotStats counts time and bytes per slot for CLUSTER SLOT-STATS, in 384 KiB of
	// memory. Each command is then timed separately, see SlowerThan.
	SlotStats bool
	// ConfigFile is the file that INFO reports.
	ConfigFile string
	// Rewrite saves values, by configuration key, for CONFIG REWRITE. If it is nil,
	// the command fails. If users were changed, the key "users" has all of them.
	Rewrite func(values map[string]string) error
}

// WithDefaults returns o with its zero fields set.
func (o Options) WithDefaults() Options {
	const larger, kept = 1 << 20, 128
	o.SlowerThan = cmp.Or(o.SlowerThan, 10*time.Millisecond)
	o.RequestLarger = cmp.Or(o.RequestLarger, larger)
	o.ReplyLarger = cmp.Or(o.ReplyLarger, larger)
	o.SlowKept = cmp.Or(o.SlowKept, kept)
	o.RequestsKept = cmp.Or(o.RequestsKept, kept)
	o.RepliesKept = cmp.Or(o.RepliesKept, kept)
	o.DebugCommand = cmp.Or(o.DebugCommand, "no")
	return o
}
