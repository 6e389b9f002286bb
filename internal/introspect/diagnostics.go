package introspect

import (
	"time"
)

// The defaults of Diagnostics, which are Redis's and Valkey's.
const (
	DefaultSlowerThan = 10 * time.Millisecond
	DefaultLargerThan = 1 << 20 // bytes
	DefaultKept       = 128
	// MaxKept bounds the entries of one log; each takes up to 5 KB.
	MaxKept = 10_000
)

// Diagnostics say what a node keeps of its own work. The zero value keeps what
// Redis keeps by default.
type Diagnostics struct {
	// SlowerThan is the least time of a command in SLOWLOG; default 10 ms,
	// negative for none. Below 1 ms every command is timed by itself, which
	// costs pipelines about a tenth.
	SlowerThan time.Duration
	// RequestLarger and ReplyLarger are the least bytes of a request and a
	// reply in COMMANDLOG; default 1 MiB, negative for none.
	RequestLarger, ReplyLarger int64
	// SlowKept, RequestsKept and RepliesKept bound what is kept of each;
	// default 128, negative for none, at most MaxKept.
	SlowKept, RequestsKept, RepliesKept int
	// LatencyThreshold is the least time of a command that LATENCY keeps a
	// sample of, in whole milliseconds; default 0, none.
	LatencyThreshold time.Duration
	// DebugCommand says who may use DEBUG: "no" (default) for nobody, "local"
	// for connections from this machine, "yes".
	DebugCommand string
	// SlotStats counts time and bytes of the commands on each slot, for CLUSTER
	// SLOT-STATS. Every command is then timed by itself, as with a SlowerThan below 1
	// ms, and the figures take 384 KiB. CONFIG SET cluster-slot-stats-enabled changes
	// it.
	SlotStats bool
	// ConfigFile is the file that INFO names, and Rewrite puts values into it,
	// by configuration key, for CONFIG REWRITE. nil: there is no file.
	ConfigFile string
	Rewrite    func(values map[string]string) error
}

// WithDefaults returns d with every zero field set.
func (d Diagnostics) WithDefaults() Diagnostics {
	if d.SlowerThan == 0 {
		d.SlowerThan = DefaultSlowerThan
	}
	for _, v := range []*int64{&d.RequestLarger, &d.ReplyLarger} {
		if *v == 0 {
			*v = DefaultLargerThan
		}
	}
	for _, v := range []*int{&d.SlowKept, &d.RequestsKept, &d.RepliesKept} {
		if *v == 0 {
			*v = DefaultKept
		}
	}
	if d.DebugCommand == "" {
		d.DebugCommand = "no"
	}
	return d
}
