package engine

// The departure log remembers why keys left. Each shard appends one word per removal to a ring.
// Only Trace reads it, by a scan from the newest word back, so reads and writes of entries never
// look at it. Replica entries, and entries that move to another node, leave no word.

// Cause says why a key is absent.
type Cause uint8

// The causes. Zero is none.
const (
	CauseExpired Cause = iota + 1
	CauseEvicted
	CauseDeleted
	CauseFlushed
	CauseCleared  // a Flush removed too many keys to list them; it stands for all keys
	CauseTooLarge // a write was refused
	CauseNoMemory // the same
	// CauseDropped is the first of the causes, below Causes, whose meaning is the caller's.
	CauseDropped
	Causes = 1 << causeBits
)

const (
	// The log takes 1/departureShare of the memory limit, and maxDepartureBytes at most.
	departureShare    = 256
	maxDepartureBytes = 4 << 20
	departureBytes    = 8
	// maxFlushListed is up to how many keys of a shard a Flush lists.
	maxFlushListed = 256

	// A word has 28 bits of seconds since the log's epoch, the cause, and 32 bits of the hash.
	causeBits   = 4
	causeShift  = 32
	secondShift = causeShift + causeBits
	// epochLead puts the epoch before the start, for deadlines from a warm file.
	epochLead = 1 << 24 // seconds
)

// departures is the log of one shard; the shard lock guards it.
type departures struct {
	words     []uint64 // nil until the first departure; 0 = unused
	size      int      // of words; 0: there is no log
	next      int      // the oldest word
	epoch     int64    // Unix seconds
	horizon   uint64   // the latest word that was overwritten
	forgotten [Causes]int64
}

func causeOf(word uint64) Cause { return Cause(word >> causeShift % Causes) }

func (d *departures) timeOf(word uint64) int64 { return (d.epoch + int64(word>>secondShift)) * 1000 }

// add notes that the key of hash h left at a time in ms.
func (d *departures) add(h uint64, cause Cause, at int64) {
	if d.size != 0 && cause != 0 {
		d.push(uint64(max(at/1000-d.epoch, 0))<<secondShift | uint64(cause)<<causeShift | h>>32)
	}
}

func (d *departures) push(word uint64) {
	if d.words == nil {
		d.words = make([]uint64, d.size)
	}
	old := d.words[d.next]
	d.horizon = max(d.horizon, old)
	d.forgotten[causeOf(old)]++
	d.words[d.next] = word
	d.next++
	if d.next == d.size {
		d.next = 0
	}
}

// find returns the newest word about the key of hash h, or 0.
func (d *departures) find(h uint64) uint64 {
	for _, part := range [][]uint64{d.words[:d.next], d.words[d.next:]} {
		for i := len(part) - 1; i >= 0; i-- {
			if w := part[i]; uint32(w) == uint32(h>>32) || causeOf(w) == CauseCleared {
				return w
			}
		}
	}
	return 0
}

// resize keeps the newest words that fit.
func (d *departures) resize(size int) {
	if size == d.size {
		return
	}
	old, first := d.words, d.next
	d.words, d.size, d.next = nil, size, 0
	for i := range old {
		if w := old[(first+i)%len(old)]; w != 0 {
			d.push(w)
		}
	}
}

// departureRoom is how much of a memory limit the log takes.
func (e *Engine) departureRoom(limit int64) int64 {
	if !e.logsDepartures {
		return 0
	}
	return min(limit/departureShare, maxDepartureBytes)
}

// fitDepartures sizes the log for the memory limit.
func (e *Engine) fitDepartures() {
	size := max(1, int(e.departureRoom(e.limit.Load()))/departureBytes/len(e.shards))
	for i := 0; e.logsDepartures && i < len(e.shards); i++ {
		s := &e.shards[i]
		s.mu.Lock()
		s.departed.resize(size)
		s.unlock()
	}
}

// depart notes that a key leaves now.
func (s *shard) depart(h uint64, cause Cause) {
	if s.departed.size != 0 {
		s.departed.add(h, cause, s.e.recent())
	}
}

// causeOfEvent is the cause of a removal. Whoever invalidates an entry knows the cause, and names it.
var causeOfEvent = [EventFlush]Cause{EventDelete: CauseDeleted, EventExpire: CauseExpired, EventEvict: CauseEvicted}

// noteDeparture logs a mutation that has a cause.
func (s *shard) noteDeparture(m *mutation) {
	if m.event == EventExpire {
		s.departed.add(m.h, m.cause, m.deadline)
		return
	}
	s.depart(m.h, m.cause)
}

// listFlushed logs the keys that a Flush is about to remove.
func (s *shard) listFlushed() {
	if s.keys > int64(min(maxFlushListed, s.departed.size)) {
		s.depart(0, CauseCleared)
		return
	}
	now := s.e.now()
	for i := range s.segs {
		if g := &s.segs[i]; g.count > 0 {
			s.eachRecord(g, 0, func(_ loc, r record) bool {
				switch {
				case s.slot(r.slot()).replica:
				case expired(s.deadline(r), now):
					s.departed.add(s.hashOf(r), CauseExpired, s.deadline(r))
				default:
					s.depart(s.hashOf(r), CauseFlushed)
				}
				return true
			})
		}
	}
}

// Rejected logs that a value for key was not stored.
func (t *Txn) Rejected(key []byte, cause Cause) {
	m := t.mutation(byClient, EventWrite, key)
	m.cause = cause
	t.s.after(&m, refused)
}

// Trace is what the engine knows about a key that may be absent. Times are ms.
type Trace struct {
	Serving  bool // the slot
	Present  bool // and not as a replica
	Withheld bool // it is there, but not served; see Withhold
	Awaited  bool // the slot's import window would take the key
	Type     Type
	Size     int
	Deadline int64

	Cause Cause // of its latest departure; 0: the log has none
	At    int64 // rounded down to a second
	Ghost bool  // the policy remembers it as evicted; wrong for up to one key in 2,000

	Horizon   int64         // departures up to this time may be forgotten; 0: none is
	Forgotten [Causes]int64 // how many of the shard are, by cause
}

// Trace looks a name (package dbkey) up in the index and the departure log. It counts as no access.
func (e *Engine) Trace(slot uint16, name []byte) Trace {
	t := e.LockAny(slot)
	defer t.Unlock()
	key := t.SelectName(name)
	tr := Trace{Serving: t.Serving(), Awaited: t.Untouched(key)}
	if l, r := t.live(key); l != 0 && !t.IsReplica() {
		tr.Present, tr.Type, tr.Size, tr.Deadline = true, r.typ(), t.s.sizeOfValue(r), t.s.deadline(r)
	}
	d, h := &t.s.departed, t.hash(key)
	if l, _, _ := t.s.alive(t.slot, t.tag, h, key, t.now); l != 0 {
		tr.Withheld = t.s.withholds(t.slot, t.db, key)
	}
	if w := d.find(h); w != 0 {
		tr.Cause, tr.At = causeOf(w), d.timeOf(w)
	}
	if d.horizon != 0 {
		tr.Horizon, tr.Forgotten = d.timeOf(d.horizon), d.forgotten
		tr.Forgotten[0] = 0
		tr.Ghost = d.forgotten[CauseEvicted] > 0 && t.s.ghosts.find(&t.s.e.arena, h) != nil
	}
	return tr
}
