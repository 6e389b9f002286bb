package handoff

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/keylog"
)

func nodeID(i int) (id topology.NodeID) {
	id[19] = byte(i + 1)
	return id
}

// message is an Ask or a TAKE, or the answer to one.
type message struct {
	from, to int
	boot     uint64 // of the process that asked
	ask      Ask
	answer   bool
	said     Answer

	take  bool // of slot, in the window gen that was opened by an export
	slot  uint16
	gen   int
	given int // the value; 0: there is none, below: not exported

	key string // names the message; set by post
}

func (m message) name() string {
	if m.take {
		return fmt.Sprintf("%d/%d>%d take %d gen %d ask %d %v %d", m.from, m.boot, m.to, m.slot, m.gen, m.ask.ID, m.answer, m.given)
	}

	// Stamps are left out. They differ with the order of events, and nothing else would.
	said := fmt.Sprint(m.said.Agreed, m.said.Ready, m.said.Why, m.said.Exports)
	if m.said.Report != nil {
		for _, c := range m.said.Report.Copies {
			said += fmt.Sprint(c.Slot, c.Entries, c.Marks, c.History.Position().Writers(), c.History.Len())
		}
	}
	return fmt.Sprintf("%d/%d>%d #%d %s %s %v %v %s", m.from, m.boot, m.to, m.ask.ID, FormatRanges(m.ask.Ranges), FormatRanges(m.ask.Gained),
		m.ask.Last, m.answer, said)
}

// world is N barriers and a network that keeps every message for ever: any of
// them may be delivered at any time, in any order, any number of times or
// never. That covers delay, reordering, repetition and loss.
type world struct {
	barriers []*Barrier
	slots    []*bitSlots
	boots    []uint64
	net      []message // sorted by key, each once
	latest   []int     // per slot: the version that was acknowledged last, 0 after a delete
	versions int
	clock    *int64 // ms; it stands still unless a test moves it
	unlisted bool   // changed keys are not listed at the moment
	crashes  bool   // an old value is allowed while its slot fades

	// The following make the world broken on purpose.
	acceptStale bool // answers to void Asks count
	untouched   bool // writes and deletes do not keep an answer out
}

func newWorld(nodes, slots int) *world {
	w := &world{latest: make([]int, slots), clock: new(int64(1))}
	for i := range nodes {
		s := newBitSlots(slots)
		w.slots = append(w.slots, s)
		w.boots = append(w.boots, 1)
		w.barriers = append(w.barriers, w.newBarrier(i))
	}
	return w
}

func (w *world) newBarrier(i int) *Barrier {
	return NewBarrier(Peer{nodeID(i), w.boots[i]}, w.slots[i], len(w.latest), func() time.Time { return time.UnixMilli(*w.clock) })
}

func requestOf(from Peer, a Ask) Request {
	return Request{From: from, Ask: a.ID, Ranges: a.Ranges, Last: a.Last, Gained: a.Gained, Long: a.Long, NoCopies: true, Stamp: a.Stamp}
}

// targets builds Targets: members by index, owner per slot by index.
func targets(members []int, owner []int) *Targets { return targetsWith(nil, members, owner) }

func targetsWith(boots []uint64, members []int, owner []int) *Targets {
	t := &Targets{Owner: make([]uint16, len(owner))}
	hash := uint64(1)
	for _, m := range members {
		boot := uint64(1)
		if boots != nil {
			boot = boots[m]
		}
		t.Members = append(t.Members, Peer{ID: nodeID(m), Boot: boot})
		hash = hash*31 + uint64(m) + 1 + 1000*(boot-1)
	}
	for s, o := range owner {
		t.Owner[s] = NoOwner
		if i := slices.Index(members, o); i >= 0 {
			t.Owner[s] = uint16(i)
		}
		hash = hash*31 + uint64(o) + 7
	}
	t.Hash = hash
	return t
}

func (w *world) post(m message) {
	m.key = m.name()
	at, known := slices.BinarySearchFunc(w.net, m.key, func(m message, key string) int { return strings.Compare(m.key, key) })
	if !known {
		w.net = slices.Insert(w.net, at, m)
	}
}

func (w *world) postAsks(from int, asks []Ask) {
	for _, a := range asks {
		a.Stamp = w.barriers[from].stamp()
		w.post(message{from: from, boot: w.boots[from], to: int(a.To[19]) - 1, ask: a})
	}
}

func (w *world) adopt(node int, t *Targets) { w.postAsks(node, w.barriers[node].Adopt(t)) }

func (w *world) deliver(m message) {
	switch {
	case m.take:
		w.deliverTake(m)
		return
	case m.answer && m.boot != w.boots[m.to]:
		return // the process that asked is gone, and its connection with it
	}
	b := w.barriers[m.to]
	if !m.answer {
		v, asks := b.Release(requestOf(Peer{nodeID(m.from), m.boot}, m.ask))
		w.postAsks(m.to, asks)
		v.Stamp = b.stamp()
		v.Why = v.Why[:min(len(v.Why), 1)] // refusals are all alike
		if m.ask.ID != 0 {
			w.post(message{from: m.to, to: m.from, boot: m.boot, ask: m.ask, answer: true, said: v})
		}
		return
	}
	ask := m.ask
	ask.To = nodeID(m.from)
	if w.acceptStale {
		ask.ID = b.pending[ask.To].ID
	}
	w.postAsks(m.to, b.Answered(ask, m.said))
	w.repeat(m.to)
}

// take asks for the key of a slot, if it may be pulled.
func (w *world) take(node int, slot uint16) bool {
	c := w.slots[node].cell(slot)
	if (len(c.sources) == 0) || c.touched || (c.value != 0) {
		return false
	}

	from := c.sources[0].From
	w.post(message{take: true, from: node, boot: w.boots[node], to: int(from.Peer.ID[19]) - 1, slot: slot, gen: c.gen, ask: Ask{ID: from.Ask}})
	return true
}

// deliverTake does what Transfer does at both ends.
func (w *world) deliverTake(m message) {
	c := w.slots[m.to].cell(m.slot)
	if !m.answer {
		given := -1
		want := Export{Peer{nodeID(m.from), m.boot}, m.ask.ID}
		if !w.slots[m.to].on[m.slot] && c.to == want {
			given = c.value
		}
		w.post(message{take: true, from: m.to, to: m.from, boot: m.boot, slot: m.slot, gen: m.gen, ask: m.ask, answer: true, given: given})
		return
	}
	if (m.boot != w.boots[m.to]) || (len(c.sources) == 0) || (c.gen != m.gen) || (c.sources[0].From.Peer.ID != nodeID(m.from)) {
		return
	}

	switch {
	case (m.given <= 0) || outdates(c.sources[0].Judge):
		c.sources = c.sources[1:]
	case c.value == 0 && !c.touched || w.untouched:
		c.value = m.given
	}
}

// write lets a client write (or delete) the key of a slot at a node.
func (w *world) write(node int, slot uint16, remove bool) bool {
	if !w.slots[node].on[slot] {
		return false
	}
	version := 0
	if !remove {
		w.versions++
		version = w.versions
	}
	c := w.slots[node].cell(slot)
	c.write(version, w.slots[node].clock.Tick(*w.clock), !w.unlisted)
	w.latest[slot] = version
	return true
}

// stale returns a node that would answer a read with another value than the
// latest: nothing at all is always allowed.
func (w *world) stale() (node, slot int, bad bool) {
	for i, s := range w.slots {
		for k, on := range s.on {
			_, fades := w.barriers[i].fading[uint16(k)]
			if c := s.cells[k]; c.set < c.withheld {
				continue
			}
			if v := s.cells[k].value; !(fades && w.crashes) && on && v != 0 && v != w.latest[k] {
				return i, k, true
			}
		}
	}
	return 0, 0, false
}

// restart replaces a node by a new process, of which the others do not know yet.
func (w *world) restart(node int) {
	w.boots[node]++
	s := w.slots[node]
	s.on, s.cells = make([]bool, len(s.on)), make([]cell, len(s.on))
	s.clock = new(keylog.Clock)
	w.barriers[node] = w.newBarrier(node)
}

// repeat sends what a node still asks in its present form.
func (w *world) repeat(node int) {
	for _, p := range w.barriers[node].pending {
		if p.agreed {
			continue
		}
		if a, ok := w.barriers[node].Current(p.Ask); ok {
			w.postAsks(node, []Ask{a})
		}
	}
}

// servers returns who serves the slot.
func (w *world) servers(slot int) (out []int) {
	for i, s := range w.slots {
		if s.on[slot] {
			out = append(out, i)
		}
	}
	return out
}

func (w *world) fingerprint(b []byte) string {
	for i, x := range w.barriers {
		for k, on := range w.slots[i].on {
			b = strconv.AppendBool(b, on)
			b = w.slots[i].cells[k].fingerprint(b)
		}
		b = strconv.AppendInt(b, int64(x.gained.Len()), 10)
		if x.cur != nil {
			b = strconv.AppendUint(append(b, 'h'), x.cur.Hash, 16)
		}
		for j := range w.barriers {
			p := x.pending[nodeID(j)]
			_, stranger := x.unasked[nodeID(j)]
			b = strconv.AppendUint(append(b, ','), p.ID, 10)
			for _, bit := range []bool{p.opens, p.ready, p.agreed, stranger} {
				b = strconv.AppendBool(b, bit)
			}
		}
		for k := range w.slots[i].on {
			for _, r := range x.unmerged[uint16(k)].copies {
				b = append(b, 'o', byte(r.from.Ask), r.from.Peer.ID[19])
			}
			if h := x.held[uint16(k)]; h != nil {
				b = append(b, 's', byte(h.told.Ask), byte(h.marks), byte(b2i(h.unheard)), byte(b2i(h.open)))
			}
		}
	}
	for _, v := range w.latest {
		b = strconv.AppendInt(append(b, 'v'), int64(v), 10)
	}
	for i := range w.net {
		b = append(append(b, '|'), w.net[i].key...)
	}
	return string(b)
}

func (w *world) clone() *world {
	c := *w
	c.net, c.latest, c.boots = slices.Clone(w.net), slices.Clone(w.latest), slices.Clone(w.boots)
	c.barriers, c.slots = nil, nil
	for i, b := range w.barriers {
		s := w.slots[i].clone(*w.clock)
		nb := *b
		nb.slots, nb.pending, nb.unasked = s, maps.Clone(b.pending), maps.Clone(b.unasked)
		nb.copies = newCopies(len(s.on))
		for slot := range uint16(len(s.on)) {
			nb.copies.words[slot].Store(b.copies.words[slot].Load())
			nb.copies.setHistory(slot, b.copies.History(slot))
		}
		nb.copies.held[0].Store(b.copies.held[0].Load())

		nb.held = map[uint16]*heldSlot{}
		for slot, h := range b.held {
			nb.held[slot] = new(*h)
		}
		nb.unmerged = maps.Clone(b.unmerged)
		for slot, all := range b.unmerged {
			nb.unmerged[slot] = unmergedSlot{slices.Clone(all.copies), slices.Clone(all.lost)}
		}
		nb.fading = maps.Clone(b.fading)
		nb.holders.of, nb.holders.lost = slices.Clone(b.holders.of), maps.Clone(b.holders.lost)
		c.slots = append(c.slots, s)
		c.barriers = append(c.barriers, &nb)
	}
	return &c
}
