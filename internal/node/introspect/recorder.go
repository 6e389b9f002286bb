package introspect

import (
	"bytes"
	"maps"
	"math"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/diagnostics"
	"github.com/ringcache/ringcache/internal/ops/info"
	"github.com/ringcache/ringcache/internal/ops/latency"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/transport/server"
	"github.com/ringcache/ringcache/stats"
)

// The kinds of latency events, as in Redis.
const (
	eventCommand = "command"
	eventFast    = "fast-command" // O(1) or O(log N)
)

// Recorder keeps the statistics of executed commands. It is on the hot path: a command
// that is neither slow nor large nor failed takes no lock and allocates nothing.
type Recorder struct {
	now      func() time.Time
	sharding ring.Sharding

	took                    [server.MaxLoops]atomic.Pointer[commandTimes] // by the session's lane
	failed, rejected        [command.NumCommands]atomic.Uint64
	errors                  atomic.Int64 // replies to clients, without redirects; never reset
	slow, requests, replies latency.Log  // µs, bytes, bytes
	events                  latency.Events
	slots                   atomic.Pointer[[ring.Slots]slotAccount] // nil unless cluster-slot-stats-enabled

	mu    sync.Mutex
	codes map[string]uint64 // error replies by their first word
}

// commandTimes has the histograms of one lane. Both are made at their first use.
type commandTimes [command.NumCommands]atomic.Pointer[latency.Histogram]

// made returns what p points to, and makes it if necessary.
func made[T any](p *atomic.Pointer[T]) *T {
	if p.Load() == nil {
		p.CompareAndSwap(nil, new(T))
	}
	return p.Load()
}

// histograms yields those of all lanes.
func (r *Recorder) histograms(yield func(command.ID, *latency.Histogram) bool) {
	for lane := range r.took {
		times := r.took[lane].Load()
		for id := 0; times != nil && id < len(times); id++ {
			if h := times[id].Load(); h != nil && !yield(command.ID(id), h) {
				return
			}
		}
	}
}

// Requests counts the commands on keys so far, and those that took about d or longer.
func (s *Service) Requests(d time.Duration) (all, slow uint64) {
	for id, h := range s.rec.histograms {
		if cmd := command.ByID(id); len(cmd.KeySpecs) > 0 && !cmd.Flags.Has(command.Internal) {
			calls, longer := h.Count(d)
			all += calls
			slow += longer
		}
	}

	return all, slow
}

func newRecorder(d diagnostics.Options, sharding ring.Sharding, now func() time.Time) *Recorder {
	r := &Recorder{now: now, sharding: sharding, codes: map[string]uint64{}}
	open := func(log *latency.Log, threshold int64, length int) {
		log.SetThreshold(max(threshold, -1))
		log.SetMax(min(max(length, 0), diagnostics.MaxKept))
	}
	open(&r.slow, d.SlowerThan.Microseconds(), d.SlowKept)
	if d.SlowerThan < 0 { // also by less than a microsecond
		r.slow.SetThreshold(-1)
	}
	open(&r.requests, d.RequestLarger, d.RequestsKept)
	open(&r.replies, d.ReplyLarger, d.RepliesKept)
	r.events.SetThreshold(d.LatencyThreshold.Milliseconds())
	r.countSlots(d.SlotStats)
	return r
}

// configure tells a server which commands to report.
func (r *Recorder) configure(srv Server) {
	slow := time.Duration(-1)
	if t := r.slow.Threshold(); t >= 0 {
		slow = time.Duration(min(t, int64(math.MaxInt64/time.Microsecond))) * time.Microsecond
	}
	srv.SetNotable(slow, r.requests.Threshold(), r.replies.Threshold(), r.countsSlots())
}

// Took counts calls of a command that took the same time each.
func (r *Recorder) Took(c server.Client, id command.ID, calls int, each time.Duration) {
	made(&made(&r.took[c.Lane()])[id]).Add(each, uint64(calls))
	if t := r.events.Threshold(); t > 0 && each.Milliseconds() >= t && id != command.RCLink { // which waits on purpose
		kind := eventCommand
		if command.ByID(id).Flags.Has(command.Fast) {
			kind = eventFast
		}
		r.events.Add(kind, r.now().Unix(), each.Milliseconds())
	}
}

// redirects are the errors that refuse a command because of its slot.
var redirects = [][]byte{[]byte("-MOVED "), []byte("-CROSSSLOT "), []byte("-ASK "), []byte("-TRYAGAIN ")}

// Failed counts an error reply. cmd is nil for an unknown command, and executed is
// false if it never reached the node. It reports whether the error is a redirect.
func (r *Recorder) Failed(cmd *command.Command, executed bool, reply []byte) (redirected bool) {
	redirected = slices.ContainsFunc(redirects, func(p []byte) bool { return bytes.HasPrefix(reply, p) })
	switch {
	case cmd == nil:
	case executed && !redirected:
		r.failed[cmd.ID].Add(1)
	default:
		r.rejected[cmd.ID].Add(1)
	}
	if !redirected && (cmd == nil || !cmd.Flags.Has(command.Internal)) {
		r.errors.Add(1)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.codes[info.ErrorCode(reply, r.codes)]++
	return redirected
}

// Slow logs a command that took long, timed together with others before it in a pipeline.
func (r *Recorder) Slow(c server.Client, cmd *command.Command, args [][]byte, took time.Duration, others int) {
	r.keep(&r.slow, c, cmd, args, took.Microseconds(), others)
}

// Large logs a command with a large request or reply.
func (r *Recorder) Large(c server.Client, cmd *command.Command, args [][]byte, size int64, reply bool) {
	log := &r.requests
	if reply {
		log = &r.replies
	}
	r.keep(log, c, cmd, args, size, 0)
}

// keep adds an entry to a log, unless it is about a command between peers.
func (r *Recorder) keep(log *latency.Log, c server.Client, cmd *command.Command, args [][]byte, value int64, others int) {
	if cmd.Flags.Has(command.Internal) || !log.Wants(value) {
		return
	}
	kept := []string{cmd.Name}
	if len(args) > 0 {
		kept = latency.Trim(args, func(i int) bool { return cmd.Secret(args, i) })
	}
	if others > 0 {
		kept = append(kept, "... (timed together with "+strconv.Itoa(others)+" pipelined commands before it)")
	}
	client := ""
	if a := c.RemoteAddr(); a != nil {
		client = a.String()
	}
	log.Add(latency.Entry{At: r.now(), Value: value, Args: kept, DB: c.DB(), Command: cmd, Sent: len(args), Client: client, Name: c.Name()})
}

// Ran records a command of a transaction.
func (r *Recorder) Ran(c server.Client, cmd *command.Command, args [][]byte, reply []byte, d time.Duration) {
	r.Took(c, cmd.ID, 1, d)
	if len(reply) > 0 && reply[0] == '-' {
		r.Failed(cmd, true, reply)
	}
	r.Slow(c, cmd, args, d, 0)
}

// used yields the commands of clients that were called or rejected, with their times.
func (r *Recorder) used(yield func(*command.Command, *latency.Summary) bool) {
	var byCommand [command.NumCommands][]*latency.Histogram
	for id, h := range r.histograms {
		byCommand[id] = append(byCommand[id], h)
	}
	for _, group := range command.All() {
		for _, c := range append([]*command.Command{group}, group.Subs...) {
			var sum latency.Summary
			for _, h := range byCommand[c.ID] {
				sum.Add(h)
			}
			if (sum.Count > 0 || r.rejected[c.ID].Load() > 0) && !c.Flags.Has(command.Internal) && !yield(c, new(sum)) {
				return
			}
		}
	}
}

func (r *Recorder) commands() (out []stats.Command) {
	for c, sum := range r.used {
		out = append(out, stats.Command{Name: c.FullName(), Calls: sum.Count, Failed: r.failed[c.ID].Load(), Rejected: r.rejected[c.ID].Load(),
			Total: sum.Sum, P50: sum.Percentile(50), P99: sum.Percentile(99), P999: sum.Percentile(99.9)})
	}
	return out
}

func (r *Recorder) errorCodes() map[string]uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.codes)
}

func (r *Recorder) reset() {
	for _, h := range r.histograms {
		h.Reset()
	}
	for id := range r.failed {
		r.failed[id].Store(0)
		r.rejected[id].Store(0)
	}
	for slot := range uint16(ring.Slots) {
		r.ResetSlot(slot)
	}
	r.mu.Lock()
	clear(r.codes)
	r.mu.Unlock()
}
