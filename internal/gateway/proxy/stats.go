package proxy

import (
	"cmp"
	"maps"
	"math/bits"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/lib/logqueue"
	"github.com/ringcache/ringcache/internal/ops/info"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/transport/respclient"
	"github.com/ringcache/ringcache/stats"
)

// The buckets of durations double from firstBucket on; the last has no bound.
const firstBucket, buckets = 62500 * time.Nanosecond, 18

type commandStats struct {
	requests, errors uint64
	rejected         uint64        // those of errors that were answered at once
	own, upstream    time.Duration // before the request was last written, and after
}

type loopStats struct {
	byID      [command.NumCommands]commandStats // None: unknown commands
	foreign   map[*command.Command]*commandStats
	durations [buckets]uint64
	total     time.Duration
	codes     map[string]uint64 // error replies by their first word
	failure   lastFailure
}

func (s *loopStats) of(cmd *command.Command) *commandStats {
	switch {
	case cmd == nil:
		return &s.byID[command.None]
	case cmd.ID != command.None:
		return &s.byID[cmd.ID]
	case s.foreign == nil:
		s.foreign = map[*command.Command]*commandStats{}
	}
	if s.foreign[cmd] == nil {
		s.foreign[cmd] = new(commandStats)
	}
	return s.foreign[cmd]
}

func (s *loopStats) count(r *request, now time.Duration) {
	now = max(now, r.began)
	c, written := s.of(r.cmd), max(cmp.Or(r.call.Written, now), r.began)
	c.requests, c.own, c.upstream = c.requests+1, c.own+written-r.began, c.upstream+now-written
	if r.reply.Buf[0] == '-' {
		c.errors++
		s.countError(r.reply.Buf)
	}
	s.durations[min(bits.Len64(uint64((now-r.began)/firstBucket)), buckets-1)]++
	s.total += now - r.began
}

func (s *loopStats) countError(reply []byte) {
	if s.codes == nil {
		s.codes = map[string]uint64{}
	}
	s.codes[info.ErrorCode(reply, s.codes)]++
	s.failure.note(reply)
}

// sumLoops adds up the figures of all loops, by command and by node.
func (p *Proxy) sumLoops() (map[string]commandStats, map[string]respclient.NodeStats) {
	commands, nodes := map[string]commandStats{}, map[string]respclient.NodeStats{}
	add := func(cmd *command.Command, c commandStats) {
		if c.requests > 0 {
			name := cmp.Or(cmd, &command.Command{Name: "unknown"}).FullName()
			s := commands[name]
			commands[name] = commandStats{s.requests + c.requests, s.errors + c.errors, s.rejected + c.rejected, s.own + c.own, s.upstream + c.upstream}
		}
	}
	for _, l := range p.loops {
		l.Lock()
		for id, c := range &l.stats.byID {
			add(command.ByID(command.ID(id)), c)
		}
		for cmd, c := range l.stats.foreign {
			add(cmd, *c)
		}
		l.AddStats(nodes)
		l.Unlock()
	}
	return commands, nodes
}

// commandFigures returns the commands as a node describes its own. Their time includes the upstream's.
func (p *Proxy) commandFigures() (all []stats.Command) {
	commands, _ := p.sumLoops()
	delete(commands, "unknown")

	for _, name := range slices.Sorted(maps.Keys(commands)) {
		c := commands[name]
		all = append(all, stats.Command{Name: name, Calls: c.requests - c.rejected, Rejected: c.rejected,
			Failed: c.errors - c.rejected, Total: c.own + c.upstream})
	}
	return all
}

func (p *Proxy) errorCodes() map[string]uint64 {
	sums := map[string]uint64{}
	for _, l := range p.loops {
		l.Lock()
		for code, count := range l.stats.codes {
			sums[code] += count
		}
		l.Unlock()
	}
	return sums
}

// figure is a field of INFO proxy, and a metric. The names of counters end in _total.
type figure struct {
	name  string
	value int64
	help  string
}

func (p *Proxy) figures() []figure {
	st, ready := p.srv.Stats(), int64(0)
	inFlight, paused := p.srv.Deferred()
	if p.Ready() == nil {
		ready = 1
	}
	return append([]figure{
		{"ready", ready, "1 while the upstream answers and the proxy is not draining."},
		{"nodes", int64(len(p.sides[New].nodes())), "Upstream nodes that serve slots."},
		{"hung_nodes", p.sides[New].breakers.countOpen(), "Upstream nodes that get no commands, because they answer nothing."},
		{"replica_reads_total", p.replicas.count(), "Reads that a replica answered, because their owner was silent."},
		{"clients", st.Connected, "Connected clients."},
		{"rejected_connections_total", int64(st.Rejected), "Connections that were refused, as beyond max-clients."},
		{"message_gaps_total", p.messageGaps(), "Times that subscribers may have missed messages."},
		{"in_flight", int64(inFlight), "Commands that wait for their replies."},
		{"paused_clients", int64(paused), "Clients that are not read until replies have arrived or been read."},
		{"pinned_links", int64(len(p.dedicated.taken)), "Upstream connections that one client has to itself."},
		{"tracking_clients", p.trackers.Load(), "Clients that have upstream connections of their own for CLIENT TRACKING."},
		{"untracked_reads_total", p.untracked.Load(), "Reads that a client could not cache, because no node would report their changes."},
		{"buffer_bytes", st.BufferBytes, "Memory that counts against buffer-limit."},
		{"buffer_refusals_total", int64(st.BufferRefusals), "Commands and replies dropped because of buffer-limit."},
	}, slices.Concat(p.planFigures(), p.nearFigures(), p.protectFigures(), p.memcachedFigures())...)
}

// Metrics reports each sample, with its labels as name, value, name, value.
func (p *Proxy) Metrics(emit func(name, help string, value float64, labels ...string)) {
	for _, f := range p.figures() {
		emit(f.name, f.help, float64(f.value))
	}
	emit("log_lines_dropped_total", "Lines that were dropped because the log was blocked or failed.", float64(logqueue.Of(p.o.Server.Logger).Dropped()))
	for _, r := range p.srv.Refusals() {
		emit("refused_total", "Commands that a single Redis would have run.", float64(r.Count), "command", r.Command, "reason", r.Reason)
	}
	commands, nodes := p.sumLoops()
	const secondsHelp = "Time of commands in the proxy's own queues, and upstream."
	for name, c := range commands {
		emit("requests_total", "Commands that were answered.", float64(c.requests), "command", name)
		emit("errors_total", "Commands that were answered with an error.", float64(c.errors), "command", name)
		emit("seconds_total", secondsHelp, c.own.Seconds(), "command", name, "part", "own")
		emit("seconds_total", secondsHelp, c.upstream.Seconds(), "command", name, "part", "upstream")
	}
	for addr, n := range nodes {
		emit("node_requests_total", "Requests for a node on shared connections.", float64(n.Replies+n.Failures), "node", addr)
		emit("node_errors_total", "Requests that a node did not answer.", float64(n.Failures), "node", addr)
		emit("node_redirects_total", "Requests that a node redirected or put off.", float64(n.Redirects), "node", addr)
		emit("node_seconds_total", "Time between writing requests to a node and reading its replies.", n.Time.Seconds(), "node", addr)
	}
}

// Durations returns the histogram of the commands that went upstream, in seconds.
func (p *Proxy) Durations() (count uint64, sum float64, upTo map[float64]uint64) {
	upTo = map[float64]uint64{}
	for _, l := range p.loops {
		l.Lock()
		var seen uint64
		for i, n := range l.stats.durations {
			seen += n
			if i < buckets-1 {
				upTo[(firstBucket << i).Seconds()] += seen
			}
		}
		count, sum = count+seen, sum+l.stats.total.Seconds()
		l.Unlock()
	}
	return count, sum, upTo
}
