package info

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/stats"
)

// This file has the lines of INFO that repeat, one for each command, peer or class.
// Their metrics have labels and are made in package adminhttp.

// maxPeers bounds the peers that INFO lists; CLUSTER NODES lists all.
const maxPeers = 128

// line is a field whose name ends in a key, and whose value has several parts.
func line(prefix string, key any, format string, parts ...any) Field {
	return field(fmt.Sprint(prefix, key), fmt.Sprintf(format, parts...))
}

// Micros is a duration in microseconds.
func Micros(d time.Duration) float64 { return float64(d) / float64(time.Microsecond) }

// Commands is the section Commandstats.
func Commands(s *stats.Node) (out []Field) {
	for _, c := range s.Commands {
		out = append(out, line("cmdstat_", c.Name, "calls=%d,usec=%d,usec_per_call=%.2f,rejected_calls=%d,failed_calls=%d",
			c.Calls, c.Total.Microseconds(), Micros(c.Total)/float64(max(c.Calls, 1)), c.Rejected, c.Failed))
	}
	return out
}

func latencies(s *stats.Node) (out []Field) {
	for _, c := range s.Commands {
		if c.Calls > 0 {
			out = append(out, line("latency_percentiles_usec_", c.Name, "p50=%.3f,p99=%.3f,p99.9=%.3f",
				Micros(c.P50), Micros(c.P99), Micros(c.P999)))
		}
	}
	return out
}

// ErrorCodes is the section Errorstats.
func ErrorCodes(s *stats.Node) (out []Field) {
	for _, code := range slices.Sorted(maps.Keys(s.Errors)) {
		out = append(out, line("errorstat_", code, "count=%d", s.Errors[code]))
	}
	return out
}

// Refusals has a line for each command that was refused, and each reason.
func Refusals(all []stats.Refusal) (out []Field) {
	for i, r := range all {
		out = append(out, line("ringcache_refused", i, "command=%s,reason=%s,count=%d", r.Command, r.Reason, r.Count))
	}
	return out
}

// ErrorCode returns the name under which an error reply is counted, given the counts so far.
func ErrorCode(reply []byte, counts map[string]uint64) string {
	// Beyond so many codes the rest is counted together, as Redis does.
	const most, others = 128, "ERRORSTATS_OVERFLOW"

	code := reply[1:]
	if i := bytes.IndexAny(code, " \r"); i >= 0 {
		code = code[:i]
	}
	if len(code) > event.MaxArg || bytes.ContainsFunc(code, func(c rune) bool { return c < '!' || c > '~' || c == ':' }) {
		// A script chooses the code, and it becomes the name of a field of INFO and a label.
		code = []byte(strings.ReplaceAll(event.Printable(string(code)), ":", "_"))
	}

	if _, known := counts[string(code)]; !known && len(counts) >= most {
		return others
	}
	return string(code)
}

func sum(counts map[string]uint64) (total uint64) {
	for _, n := range counts {
		total += n
	}
	return total
}

func peers(s *stats.Node) (out []Field) {
	for i, p := range s.Peers {
		if i == maxPeers {
			return append(out, field("peers_not_listed", len(s.Peers)-maxPeers))
		}
		out = append(out, line("peer", i, "id=%s,addr=%s,state=%s,health=%s,degraded=%s,rtt_usec=%d,dial_rtt_usec=%d",
			p.ID, p.Addr, p.State, p.Health, p.Degraded, p.RTT.Microseconds(), p.DialRTT.Microseconds()))
	}
	return out
}

func links(s *stats.Node) []Field {
	out := []Field{field("ringcache_links", len(s.Links))}
	for i, l := range s.Links {
		out = append(out, line("ringcache_link", i, "name=%s,state=%s,paused=%t,heard_ms=%d,owed_keys=%d,owed_bytes=%d,backlog_bytes=%d,sent_bytes=%d,received_bytes=%d,"+
			"drops=%d,values=%d,values_left_out=%d,aged_slots=%d,expected_hit_ratio=%.3f",
			l.Name, l.State, l.Paused, l.Heard.Milliseconds(), l.OwedKeys, l.OwedBytes, l.BacklogBytes, l.SentBytes, l.ReceivedBytes,
			l.Drops, l.Values, l.ValuesLeftOut, l.AgedSlots, l.ExpectedHitRatio))
	}
	return out
}

func degraded(list []stats.Peer) (count int) {
	for _, p := range list {
		if p.Degraded != "no" {
			count++
		}
	}
	return count
}

func keyspace(s *stats.Node) (out []Field) {
	for _, d := range s.Databases {
		out = append(out, line("db", d.Number, "keys=%d,expires=%d,avg_ttl=0,subexpiry=0", d.Keys, d.WithTTL))
	}
	return out
}

func classes(list []stats.Class) (out []Field) {
	for i, c := range list {
		out = append(out, line("ringcache_class", i, "bytes=%d,evicted=%d", c.Bytes, c.Evicted))
	}
	return out
}

func keyClasses(list []stats.KeyClass) (out []Field) {
	for i, c := range list {
		out = append(out, line("ringcache_key_class", i, "name=%s,quota=%d,bytes=%d,evicted=%d,replica_quota=%d,replica_bytes=%d",
			c.Name, c.Quota, c.Bytes, c.Evicted, c.ReplicaQuota, c.ReplicaBytes))
	}
	return out
}

func changes(list []stats.Change) (out []Field) {
	for i, c := range list {
		out = append(out, line("ringcache_change", i,
			"id=%s,kind=%s,percent=%.1f,slots=%d,slots_done=%d,keys=%d,keys_left=%d,bytes=%d,keys_per_second=%.1f,eta_ms=%d",
			c.ID, c.Kind, c.Percent, c.Slots, c.SlotsDone, c.Keys, c.KeysLeft, c.Bytes, c.KeysPerSec, c.Remaining.Milliseconds()))
	}
	return out
}

// targets also sums the targets up; the lag in time is that of the slowest.
func targets(list []stats.Target) (each []Field, all stats.Target) {
	for i, t := range list {
		each = append(each, line("ringcache_replica", i, "addr=%s,slots=%d,complete=%d,lag_keys=%d,lag_ms=%d,sent=%d,filled=%d",
			t.Addr, t.Slots, t.Complete, t.LagKeys, t.Lag.Milliseconds(), t.Sent, t.Filled))
		all = stats.Target{Slots: all.Slots + t.Slots, Complete: all.Complete + t.Complete,
			LagKeys: all.LagKeys + t.LagKeys, Lag: max(all.Lag, t.Lag), Sent: all.Sent + t.Sent}
	}
	return each, all
}
