package introspect

import (
	"cmp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

const (
	errSyntax  = "ERR syntax error"
	errBadSlot = "ERR Invalid or out of range slot"
)

// slotFigures are the figures of one slot; the last three only where they are
// counted.
type slotFigures struct {
	slot uint16
	engine.SlotStats
	micros, in, out int64
}

// slotMetric is one of the figures that SLOT-STATS shows and sorts by.
type slotMetric struct {
	name    string
	counted bool // only while cluster-slot-stats-enabled is on
	of      func(f *slotFigures) int64
}

// slotMetrics are those of Redis and Valkey, which count keys and bytes always.
var slotMetrics = []slotMetric{
	{"key-count", false, func(f *slotFigures) int64 { return f.Keys }},
	{"memory-bytes", false, func(f *slotFigures) int64 { return f.Bytes }},
	{"cpu-usec", true, func(f *slotFigures) int64 { return f.micros }},
	{"network-bytes-in", true, func(f *slotFigures) int64 { return f.in }},
	{"network-bytes-out", true, func(f *slotFigures) int64 { return f.out }},
}

// slotStats answers CLUSTER SLOT-STATS SLOTSRANGE start end | ORDERBY metric
// [LIMIT n] [ASC | DESC].
func (s *Service) slotStats(args [][]byte, w *resp.Writer) {
	switch {
	case isWord(args[2], "slotsrange") && len(args) == 5:
		first, ok1 := resp.ParseInt(args[3])
		last, ok2 := resp.ParseInt(args[4])
		switch {
		case !ok1 || !ok2 || !validSlot(first) || !validSlot(last):
			w.Error(errBadSlot)
		case first > last:
			w.Error("ERR Start slot number " + string(args[3]) + " is greater than end slot number " + string(args[4]))
		default:
			s.writeSlots(w, s.ownSlots(uint16(first), uint16(last)))
		}
	case isWord(args[2], "orderby"):
		s.slotsInOrder(args[3:], w)
	default:
		w.Error("ERR unknown subcommand or wrong number of arguments for '" + string(args[1]) + "'. Try CLUSTER HELP.")
	}
}

// slotsInOrder answers ORDERBY.
func (s *Service) slotsInOrder(args [][]byte, w *resp.Writer) {
	counted := s.rec.countsSlots()
	by := slices.IndexFunc(slotMetrics, func(m slotMetric) bool { return isWord(args[0], m.name) && (counted || !m.counted) })
	if by < 0 {
		w.Error("ERR Unrecognized sort metric for ORDERBY.")
		return
	}
	limit, up := int64(ring.Slots), false
	limits, orders := 0, 0
	for i := 1; i < len(args); i++ {
		switch {
		case isWord(args[i], "limit") && i+1 < len(args):
			i++
			limits++
			var ok bool
			if limit, ok = resp.ParseInt(args[i]); !ok || limit < 1 || limit > ring.Slots {
				w.Error("ERR Limit has to lie in between 1 and 16384 (maximum number of slots).")
				return
			}
		case isWord(args[i], "asc"), isWord(args[i], "desc"):
			up = isWord(args[i], "asc")
			orders++
		default:
			w.Error(errSyntax)
			return
		}
		if limits > 1 || orders > 1 {
			w.Error("ERR Multiple filters of the same type are disallowed.")
			return
		}
	}
	all := s.ownSlots(0, ring.Slots-1)
	of := slotMetrics[by].of
	slices.SortFunc(all, func(a, b slotFigures) int {
		c := cmp.Compare(of(&a), of(&b))
		if !up {
			c = -c
		}
		return cmp.Or(c, cmp.Compare(a.slot, b.slot))
	})
	s.writeSlots(w, all[:min(int(limit), len(all))])
}

// ownSlots gives the figures of the slots between two, both included, that this
// node serves.
func (s *Service) ownSlots(first, last uint16) (out []slotFigures) {
	for slot := int(first); slot <= int(last); slot++ {
		if !s.o.Engine.Serving(uint16(slot)) {
			continue
		}
		f := slotFigures{slot: uint16(slot), SlotStats: s.o.Engine.SlotStats(uint16(slot))}
		if all := s.rec.slots.Load(); all != nil {
			a := &all[slot]
			f.micros, f.in, f.out = time.Duration(a.took.Load()).Microseconds(), a.in.Load(), a.out.Load()
		}
		out = append(out, f)
	}
	return out
}

func (s *Service) writeSlots(w *resp.Writer, all []slotFigures) {
	counted := s.rec.countsSlots()
	shown := slices.DeleteFunc(slices.Clone(slotMetrics), func(m slotMetric) bool { return m.counted && !counted })
	w.Array(len(all))
	for i := range all {
		w.Array(2)
		w.Int(int64(all[i].slot))
		w.Map(len(shown))
		for _, m := range shown {
			w.BulkString(m.name)
			w.Int(m.of(&all[i]))
		}
	}
}

func isWord(arg []byte, word string) bool {
	return len(arg) == len(word) && strings.EqualFold(string(arg), word)
}

// slotAccount is what the commands on one slot have cost since the node began to serve
// it, since counting was switched on, or since CONFIG RESETSTAT.
type slotAccount struct {
	took    atomic.Int64 // ns
	in, out atomic.Int64 // bytes of requests and replies on the wire
}

// countSlots opens the accounts, which take 384 KiB, or discards them.
func (r *Recorder) countSlots(on bool) {
	if !on {
		r.slots.Store(nil)
	} else if !r.countsSlots() {
		r.slots.CompareAndSwap(nil, new([ring.Slots]slotAccount))
	}
}

func (r *Recorder) countsSlots() bool { return r.slots.Load() != nil }

// ResetSlot clears the account of a slot.
func (r *Recorder) ResetSlot(slot uint16) {
	if all := r.slots.Load(); all != nil {
		all[slot].took.Store(0)
		all[slot].in.Store(0)
		all[slot].out.Store(0)
	}
}

// Account is the slot that a command of a client is charged to, by its first key or
// shard channel: all of them lie in one, else nothing is executed. Below 0: none.
func (r *Recorder) Account(cmd *command.Command, args [][]byte) int32 {
	var room [32]int
	keys := cmd.AppendKeys(room[:0], args)
	if len(keys) == 0 {
		return -1
	}
	return int32(r.sharding.Slot(args[keys[0]]))
}

// Spent charges a slot with the bytes of a request and its reply, and with the time of
// a command.
func (r *Recorder) Spent(slot int32, in, out int, d time.Duration) {
	all := r.slots.Load()
	if all == nil {
		return
	}
	a := &all[slot]
	a.in.Add(int64(in))
	a.out.Add(int64(out))
	a.took.Add(int64(max(d, 0)))
}

// SpentOnMessage charges a slot with a message that so many listeners of a shard
// channel got.
func (r *Recorder) SpentOnMessage(channel, message []byte, heard int) {
	if heard == 0 || !r.countsSlots() {
		return
	}
	size := len("*3\r\n$8\r\nsmessage\r\n") + bulkSize(len(channel)) + bulkSize(len(message))
	r.Spent(int32(r.sharding.Slot(channel)), 0, heard*size, 0)
}

// bulkSize is how many bytes a bulk string of n bytes takes on the wire.
func bulkSize(n int) int {
	digits := 1
	for rest := n; rest >= 10; rest /= 10 {
		digits++
	}
	return len("$\r\n\r\n") + digits + n
}
