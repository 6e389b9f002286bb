package memcache

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
)

// Effect is what a meta command does to its key.
type Effect uint8

// The effects.
const (
	Keep  Effect = iota
	Touch        // set Deadline
	Store        // set Value, which does not point into the old one, and Deadline
	Remove
)

// Meta is a meta command at the owner of its key, which holds the key's lock until it has applied
// the Effect.
type Meta struct {
	Key, Verb, Data []byte
	Flags           [][]byte
	Now             int64 // Unix ms
	// Clock converts a time of the wall clock to that of Now and Deadline; nil if they are the same.
	Clock interface{ FromWall(ms int64) int64 }

	// The entry. Execute changes Value and Deadline.
	Found    bool
	Value    []byte
	Deadline int64
	Reads    int
	Idle     int64 // seconds

	Effect Effect
	// Outdates says that the key is missing, and that the command was meant to end or change its value.
	Outdates bool

	options
	before int64 // the deadline before the flag T
}

// Execute appends the response, which is empty if the flag q suppresses it.
func (m *Meta) Execute(dst []byte) []byte {
	if fault := m.parse(string(m.Verb), m.Flags); fault != "" {
		return appendLine(dst, fault)
	}
	m.before = m.Deadline
	switch string(m.Verb) {
	case "mg":
		return m.get(dst)
	case "ms":
		m.Outdates = !m.Found && (m.has('C') || m.mode != 0 && m.mode != 'S' && m.mode != 'E')
		return m.status(dst, m.set(), "c")
	case "md":
		m.Outdates = !m.Found
		return m.status(dst, m.delete(), "")
	case "ma":
		m.Outdates = !m.Found && !m.has('N')
		return m.arithmetic(dst)
	case "me":
		return m.debug(dst)
	}
	return appendLine(dst, "ERROR")
}

func appendLine[T string | []byte](dst []byte, text T) []byte {
	return append(append(dst, text...), '\r', '\n')
}

func (m *Meta) status(dst []byte, code, letters string) []byte {
	if m.has('q') && (code == "HD" || code == "EN") {
		return dst
	}
	return appendLine(m.appendFlags(append(dst, code...), letters), "")
}

// hit appends a response about the item, with its data if the client has asked for that.
func (m *Meta) hit(dst []byte, letters, marks string) []byte {
	if !m.has('v') {
		return appendLine(m.appendFlags(append(dst, "HD"...), letters), marks)
	}
	data := decode(m.Value).data
	dst = strconv.AppendInt(append(dst, "VA "...), int64(len(data)), 10)
	return appendLine(appendLine(m.appendFlags(dst, letters), marks), data)
}

func (m *Meta) store(it item) { m.Value, m.Effect = it.encode(), Store }

// create gives a missing key the TTL of the flag N.
func (m *Meta) create() {
	m.Deadline = m.deadlineOf(m.vivify)
	m.before = m.Deadline
}

func (m *Meta) touch() {
	if m.has('T') {
		m.Deadline, m.Effect = m.deadlineOf(m.ttl), max(m.Effect, Touch)
	}
}

// outdated also accepts the whole digest, which proxies of an earlier release hand out.
func (m *Meta) outdated() bool { return m.has('C') && m.cas&casBits != casOf(m.Value) }

func (m *Meta) get(dst []byte) []byte {
	if !m.Found && !m.has('N') {
		return m.status(dst, "EN", "")
	}
	it := decode(m.Value)
	marks := [...]string{stale: " X W", won: " Z", stale | won: " Z X"}[it.marks&(stale|won)]
	if !m.Found {
		m.create()
	}
	if marks == "" && (!m.Found || m.Deadline != 0 && m.Deadline < m.deadlineOf(m.recache)) {
		marks = " W"
	}
	if marks != "" && it.marks&won == 0 {
		it.marks |= won
		m.store(it)
	}
	m.touch()
	return m.hit(dst, "cfhlst", marks)
}

func (m *Meta) set() (code string) {
	old, it, deadline := decode(m.Value), item{data: m.Data, flags: uint32(m.flags)}, m.deadlineOf(m.ttl)
	joins := m.mode == 'A' || m.mode == 'P'
	switch {
	case m.mode == 'E' && m.Found, joins && !m.Found, m.mode == 'R' && !m.Found && !m.has('C'):
		return "NS"
	case m.mode == 'E':
	case m.has('C') && !m.Found:
		return "NF"
	case m.outdated() && (joins || !m.has('I')):
		return "EX"
	case m.outdated():
		it.marks, deadline = stale|old.marks&won, m.Deadline
	case m.mode == 'A':
		it, deadline = item{data: slices.Concat(old.data, m.Data), flags: old.flags}, m.Deadline
	case m.mode == 'P':
		it, deadline = item{data: slices.Concat(m.Data, old.data), flags: old.flags}, m.Deadline
	}
	m.store(it)
	m.Deadline = deadline
	return "HD"
}

func (m *Meta) delete() (code string) {
	it := decode(m.Value)
	switch {
	case !m.Found:
		return "NF"
	case m.outdated():
		return "EX"
	case m.has('I'):
		it.marks = stale
		m.store(it)
		m.touch()
	default:
		m.Effect = Remove
	}
	return "HD"
}

func (m *Meta) arithmetic(dst []byte) []byte {
	it := decode(m.Value)
	n, numeric := unsigned(bytes.TrimSpace(it.data), 64)
	switch {
	case !m.Found && !m.has('N'):
		return m.status(dst, "NF", "")
	case !m.Found:
		n = m.initial
		m.create()
	case m.cas != 0 && m.outdated() && len(it.data) > 0:
		return m.status(dst, "EX", "")
	case !numeric:
		return appendLine(dst, "CLIENT_ERROR cannot increment or decrement non-numeric value")
	case m.mode == 'D' || m.mode == '-':
		n -= min(n, m.delta)
	default:
		n += m.delta
	}
	it.data = strconv.AppendUint(nil, n, 10)
	m.store(it)
	m.touch()
	if m.has('q') && m.Found {
		return dst
	}
	return m.hit(dst, "ct", "")
}

func (m *Meta) debug(dst []byte) []byte {
	if !m.Found {
		return appendLine(dst, "EN")
	}
	return fmt.Appendf(m.appendKey(append(dst, "ME "...)), " exp=%d la=%d cas=%d fetch=%s cls=1 size=%d\r\n",
		m.remaining(m.Deadline), m.Idle, casOf(m.Value), [...]string{"no", "yes"}[min(m.Reads, 1)], len(m.Key)+len(m.Value))
}

// Adds reports whether an executed command has created its key only because that was missing: an add, or a
// lease or a counter that is made on demand.
func (m *Meta) Adds() bool { return !m.Found && ((string(m.Verb) != "ms") || (m.mode == 'E')) }
