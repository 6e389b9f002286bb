package changes

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// The form of histories between nodes. Numbers are unsigned varints, unless a size is given.
//
//	message   version, count, positions, count, origins, count, slots
//	position  horizon, count, and for each Writer: writer, last - since
//	writer    process (8 bytes), since
//	origin    born, private, process (8 bytes) and since of its Writer, process (8 bytes), stamp and copied of its Loss
//	slot      number - that of the slot before, index of its position, index of its origin, count, logs, count, doubts
//	log       index of its Writer, count, records, count, sweeps, end
//	record    key (8 bytes), (stamp - that of the record before, or since) << 3 | class << 2 | kind
//	sweep     stamp, kind, before, scope, and from a write-off on the Writer that it names
//	doubt     index of its Writer, stamp, hides, before, scope, cause, of (8 bytes), since, due
//	scope     length, bytes
//
// Slots that have had the same owners share a position, so a slot takes five bytes beside its logs and doubts.

const (
	version = 1

	slots = 16384
	// maxStamp is in the year 6500. It keeps sums of stamps from overflowing.
	maxStamp = 1 << 57

	kindBits  = 3
	classFlag = 4
	flagBits  = 3
)

// ErrMalformed is the cause of each error of Parse.
var ErrMalformed = errors.New("malformed histories")

// Slot is the History of one slot.
type Slot struct {
	Number  uint16
	History *History
}

// Append appends the histories of slots, whose numbers must ascend.
func Append(dst []byte, list []Slot) []byte {
	var positions, origins table
	var body, row []byte
	var previous uint16
	for _, slot := range list {
		body = appendNumber(body, slot.Number-previous)
		row = appendPosition(row[:0], slot.History.position)
		body = appendNumber(body, positions.indexOf(row))
		row = appendOrigin(row[:0], slot.History.Origin)
		body = appendNumber(body, origins.indexOf(row))
		body = slot.History.appendLogs(body)
		body = slot.History.appendDoubts(body)
		previous = slot.Number
	}

	dst = appendNumber(dst, version)
	dst = append(appendNumber(dst, len(positions.indexes)), positions.rows...)
	dst = append(appendNumber(dst, len(origins.indexes)), origins.rows...)
	return append(appendNumber(dst, len(list)), body...)
}

// table has the values that slots share.
type table struct {
	rows    []byte
	indexes map[string]int
}

func (t *table) indexOf(row []byte) int {
	index, known := t.indexes[string(row)]
	if known {
		return index
	}

	if t.indexes == nil {
		t.indexes = map[string]int{}
	}
	index = len(t.indexes)
	t.indexes[string(row)] = index
	t.rows = append(t.rows, row...)
	return index
}

func appendOrigin(dst []byte, o Origin) []byte {
	dst = appendNumber(appendNumber(dst, o.Born), o.Private)
	dst = appendWriter(dst, o.Writer)
	dst = appendNumber(binary.LittleEndian.AppendUint64(dst, o.Loss.Process), o.Loss.At)
	return appendNumber(dst, flagIf(o.Loss.Copied, 1))
}

func (r *reader) origin() Origin {
	return Origin{
		Born:    r.stamp("a birth", 0, maxStamp),
		Private: r.stamp("the end of privacy", 0, maxStamp),
		Writer:  Writer{Process: r.hash("a process"), Since: r.stamp("the first stamp of the last writer", 0, maxStamp)},
		Loss:    Loss{r.hash("a lost process"), r.stamp("the stamp of a loss", 0, maxStamp), r.number("the kind of a loss", 0, 1) == 1},
	}
}

func appendNumber[N ~int | ~int64 | ~uint8 | ~uint16](dst []byte, n N) []byte {
	return binary.AppendUvarint(dst, uint64(n))
}

func appendScope(dst []byte, s Scope) []byte { return append(appendNumber(dst, len(s)), s...) }

func appendWriter(dst []byte, w Writer) []byte {
	return appendNumber(binary.LittleEndian.AppendUint64(dst, w.Process), w.Since)
}

func flagIf(on bool, flag int64) int64 {
	if on {
		return flag
	}

	return 0
}

func appendPosition(dst []byte, p Position) []byte {
	dst = appendNumber(dst, p.horizon)
	dst = appendNumber(dst, len(p.last))

	for _, last := range p.last {
		dst = appendWriter(dst, last.Writer)
		dst = appendNumber(dst, last.Stamp-last.Writer.Since)
	}

	return dst
}

func (h *History) appendLogs(dst []byte) []byte {
	dst = appendNumber(dst, len(h.logs))

	for i, last := range h.position.last {
		l := h.logs.of(last.Writer)
		if l.isEmpty() {
			continue
		}
		dst = appendNumber(dst, i)

		dst = appendNumber(dst, len(l.records))
		previous := last.Writer.Since
		for _, r := range l.records {
			dst = binary.LittleEndian.AppendUint64(dst, r.Key)
			dst = appendNumber(dst, (int64(r.Stamp-previous)<<flagBits)|flagIf(r.Class, classFlag)|int64(r.Kind))
			previous = r.Stamp
		}

		dst = appendNumber(dst, len(l.sweeps))
		for _, s := range l.sweeps {
			dst = appendNumber(dst, s.stamp)
			dst = appendNumber(dst, s.kind)
			dst = appendNumber(dst, s.before)
			dst = appendScope(dst, s.scope)
			if s.kind >= writeOff {
				dst = appendWriter(dst, s.lost)
			}
		}
		dst = appendNumber(dst, l.end)
	}

	return dst
}

func (h *History) appendDoubts(dst []byte) []byte {
	dst = appendNumber(dst, len(h.doubts))

	for _, d := range h.doubts {
		writer, _ := h.position.find(d.At.Writer)
		dst = appendNumber(dst, writer)
		dst = appendNumber(dst, d.At.Stamp)
		dst = appendNumber(dst, flagIf(d.Hides, 1))
		dst = appendNumber(dst, d.before)
		dst = appendScope(dst, d.Scope)
		dst = appendNumber(dst, d.Cause)
		dst = binary.LittleEndian.AppendUint64(dst, d.Of)
		dst = appendNumber(appendNumber(dst, d.Since), d.Due)
	}

	return dst
}

// Parse reads what Append has written. It checks all that a History relies on, and takes memory in proportion
// to the message.
func Parse(message []byte) ([]Slot, error) {
	r := &reader{message: message}
	r.number("the version", version, version)

	var positions []Position
	for range r.list("the number of positions", slots) {
		positions = append(positions, r.position())
	}

	var origins []Origin
	for range r.list("the number of origins", slots) {
		origins = append(origins, r.origin())
	}

	var list []Slot
	var number int64
	for i := range r.list("the number of slots", slots) {
		number += r.number("the step to the next slot", min(i, 1), slots-1-number)

		h := &History{position: pick(r, "the index of a position", positions, 0)}
		h.Origin = pick(r, "the index of an origin", origins, 0)
		r.logs(h)
		r.doubts(h)
		list = append(list, Slot{uint16(number), h})
	}

	if (r.err == nil) && (r.offset < len(message)) {
		r.fail("the message goes on after its last slot")
	}
	if r.err != nil {
		return nil, r.err
	}

	return list, nil
}

// reader keeps its first error. After that it returns zeros, and its lists end.
type reader struct {
	message []byte
	offset  int
	err     error
}

func (r *reader) fail(format string, args ...any) {
	if r.err == nil {
		r.err = fmt.Errorf("%w: at byte %d of %d, %s", ErrMalformed, r.offset, len(r.message), fmt.Sprintf(format, args...))
	}
}

func (r *reader) number(what string, least, most int64) int64 {
	n, size := binary.Uvarint(r.message[r.offset:])

	switch {
	case size <= 0:
		r.fail("%s is cut off", what)
	case (most < least) || (n < uint64(least)) || (n > uint64(most)):
		r.fail("%s is %d, and must be from %d to %d", what, n, least, most)
	}
	if r.err != nil {
		return 0
	}

	r.offset += size

	return int64(n)
}

func (r *reader) stamp(what string, least, most Stamp) Stamp {
	return Stamp(r.number(what, int64(least), int64(most)))
}

// list reads a count, and yields so many indexes.
func (r *reader) list(what string, most int) func(yield func(int64) bool) {
	count := r.number(what, 0, int64(most))

	return func(yield func(int64) bool) {
		for i := range count {
			if (r.err != nil) || !yield(i) {
				return
			}
		}
	}
}

func (r *reader) bytes(what string, size int) []byte {
	if size > len(r.message)-r.offset {
		r.fail("%s is cut off", what)
	}
	if r.err != nil {
		return nil
	}

	r.offset += size

	return r.message[r.offset-size : r.offset]
}

func (r *reader) hash(what string) uint64 {
	var hash [8]byte
	copy(hash[:], r.bytes(what, len(hash)))

	return binary.LittleEndian.Uint64(hash[:])
}

func (r *reader) scope() Scope {
	return Scope(r.bytes("a scope", int(r.number("the length of a scope", 0, int64(len(r.message))))))
}

// pick reads an index from least on, and returns that element.
func pick[T any](r *reader, what string, from []T, least int) (element T) {
	i := r.number(what, int64(least), int64(len(from)-1))
	if r.err != nil {
		return element
	}

	return from[i]
}

func (r *reader) writer() Writer {
	return Writer{Process: r.hash("a process"), Since: r.stamp("the first stamp of a writer", 1, maxStamp)}
}

func (r *reader) position() Position {
	p := Position{horizon: r.stamp("a horizon", 0, maxStamp)}

	for i := range r.list("the number of writers", len(r.message)) {
		w := r.writer()
		if (i > 0) && (w.compare(p.last[i-1].Writer) <= 0) {
			r.fail("the writers are out of order")
		}

		p.last = append(p.last, Dot{w, w.Since + r.stamp("the span of a writer", 0, maxStamp-w.Since)})
	}

	return p
}

func (r *reader) logs(h *History) {
	next := 0
	for range r.list("the number of logs", len(h.position.last)) {
		last := pick(r, "the index of a log's writer", h.position.last, next)
		index, _ := h.position.find(last.Writer)
		next = index + 1

		h.setLog(last.Writer, log{records: r.records(last), sweeps: r.sweeps(last), end: r.stamp("the end of a log", 0, maxStamp)})
	}
}

func (r *reader) records(last Dot) (records []Record) {
	stamp := last.Writer.Since

	for i := range r.list("the number of records", len(r.message)) {
		key := r.hash("a key")

		// The first record comes after Since, and none after the Writer's last stamp.
		word := r.number("a record", flagIf(i == 0, 1<<flagBits), (int64(last.Stamp-stamp+1)<<flagBits)-1)
		stamp += Stamp(word >> flagBits)

		records = append(records, Record{Key: key, Stamp: stamp, Kind: Kind(word & kindBits), Class: (word & classFlag) != 0})
	}

	return records
}

func (r *reader) sweeps(last Dot) (sweeps []sweep) {
	stamp := last.Writer.Since + 1

	for range r.list("the number of sweeps", len(r.message)) {
		stamp = r.stamp("the stamp of a sweep", stamp, last.Stamp)

		s := sweep{
			stamp:  stamp,
			kind:   sweepKind(r.number("the kind of a sweep", 0, int64(voided))),
			before: r.stamp("the reach of a sweep", 1, last.Stamp+ClearlyLater),
			scope:  r.scope(),
		}
		if s.kind >= writeOff {
			s.lost = r.writer()
		}

		sweeps = append(sweeps, s)
	}

	return sweeps
}

func (r *reader) doubts(h *History) {
	for i := range r.list("the number of doubts", len(r.message)) {
		last := pick(r, "the index of a doubt's writer", h.position.last, 0)

		d := Doubt{
			At:     Dot{last.Writer, r.stamp("the stamp of a doubt", last.Writer.Since, last.Stamp)},
			Hides:  r.number("the kind of a doubt", 0, 1) == 1,
			before: r.stamp("the reach of a doubt", 1, notBegun),
			Scope:  r.scope(),
			Cause:  Cause(r.number("the cause of a doubt", 0, int64(Stop))),
			Of:     r.hash("the subject of a doubt"),
			Since:  r.stamp("the beginning of a standstill", 0, maxStamp),
			Due:    r.stamp("the end of a doubt", 0, maxStamp),
		}
		if (i > 0) && (d.compare(h.doubts[i-1].At) <= 0) {
			r.fail("the doubts are out of order")
		}

		h.doubts = append(h.doubts, d)
	}
}
