package replica

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// The records of a Batch of copies.
const (
	recordReset  = 'R' // a slot: from here on copies of it follow, from nothing
	recordEnd    = 'E' // a slot: no more copies of it
	recordClear  = 'C' // a slot: its copies are empty
	recordSet    = 'S' // a key with its value
	recordDelete = 'D' // a key that is not there
	recordHeat   = 'H' // a slot with its heat map; only to a receiver that has answered HEAT

	// Only to a receiver that has answered TYPES. The others have keys of database 0, these have names
	// (package dbkey).
	recordPut  = 'P' // a name with its value, and a byte for its engine.Type
	recordPart = 'G' // the same with an engine.Part in place of the value: parts.go
	recordDrop = 'X' // a name that is not there, or that of a whole database

	recordSeal = 'F' // a slot whose copies lack no change; only to a receiver that has answered SEALS

	// Only to a receiver with feature.KeptCopies. They belong to no slot.
	recordList  = 'L' // a keyList; one at most
	recordCount = 'N' // asks for a KeyCount, with a bitmap of the slots of which it is the first holder
	recordUsage = 'U' // the last record: for each record with a value, a why and an engine.Heat

	// Likewise. Each has a slot and a list of fingerprints: reserve.go.
	recordClaim  = 'K' // a recordReset that keeps the slot's reserve, but for these keys
	recordSettle = 'O' // the slot has only these keys, and its reserve becomes ordinary copies

	// Only to a receiver with feature.SteadyCopies.
	recordOutdated = 'Z' // a slot with a reconcile.KeySet of keys that go: overflow.go
	recordOffers   = 'V' // in the place of a recordList: offers.go
	recordAged     = 'T' // slots of two bytes each, of which lists name only the keys that were used lately
	recordRank     = 'J' // a slot with the new kind of its copies
	recordPassed   = 'M' // a slot that has another owner, after its last change: handoff/backup.go
	recordAsk      = 'A' // nothing; a Batch without any record would be a heartbeat
)

// What a recordEnd and a recordOutdated have in the place of a time to live.
const (
	endCopies  = 0
	endReserve = 1 // also one that has not been claimed

	outdatedList   = 0
	outdatedBitmap = 1
)

// why is the reason for which a value is sent.
type why byte

const (
	whyChanged why = iota
	whyFilled      // it was there when its slot's copies began
	whyWanted      // the receiver has asked for it
)

// age returns for how many ms at least a value was not written. counts is false if its fate says nothing
// new about that write.
func (y why) age(heat engine.Heat) (ms int64, counts bool) {
	if y == whyFilled {
		return max(int64(heat.Idle())-2, 0) * 1000, true // times of access are whole seconds of a coarse clock
	}

	return 0, y == whyChanged
}

// The kinds of copies.
const (
	resetFirst  = 0
	resetSecond = 1 // somebody else has the first copies
	resetMirror = 2 // only of keys that are read, from an earlier release; refused
)

// MaxRecords is the most records of a Batch to a receiver that is not steady, and maxSteadyRecords the most of any.
const (
	MaxRecords       = 1024
	maxSteadyRecords = handoff.MaxSlots // an answer numbers parts as it numbers slots
)

// Mode says how a Batch is answered: window.go.
type Mode byte

// The modes. What has come of a Batch that is not Asked is told in the answer to the next that is.
const (
	Asked    Mode = iota
	Posted        // it gets no reply
	Repeated      // it was posted before, and gets a bare OK
)

// Batch is a part of a stream of copies. A value is what the key had when the
// Batch was made, so that Batches in their order never lead back.
type Batch struct {
	Stream uint64 // of one sender to one receiver; a later one is greater
	Number uint64 // counts the Batches of the Stream from 1
	Sent   int64  // ms by the sender's clock, before the first value was read
	Age    int64  // ms that it has waited at the sender since
	// Count and Sum are of the slots that the receiver should have copies of; the
	// receiver compares them where there are no records.
	Count int
	Sum   uint64
	Mode  Mode

	// buffer has the records from start on. Each is
	//
	//	kind | slot (2) | uvarint ttl | [uvarint length | key | [why << 4 + type | heat (2) | uvarint length | value]]
	//
	// The ttl is what remains in ms, 0 for none. Of a reset, it is the kind of the copies, and of a seal the age of the slot.
	buffer  []byte
	start   int
	records int

	// Only at the sender:
	steady, usage bool    // what the receiver takes: see Target and target.lists
	offers        bool    // list is that of a recordOffers
	list          keyList // of its recordList
	scratch       []byte
}

// keepRoom is how many bytes of a buffer are worth keeping for an idle stream.
const keepRoom = 16 << 10

// reset empties a Batch for its next use.
func (b *Batch) reset(sent int64) *Batch {
	buffer := slices.Grow(b.buffer[:0], headRoom)[:headRoom]
	*b = Batch{Sent: sent, buffer: buffer, start: headRoom, list: b.list[:0], scratch: b.scratch}
	return b
}

// Len is the number of records.
func (b *Batch) Len() int { return b.records }

// size is the bytes of the records.
func (b *Batch) size() int { return len(b.buffer) - b.start }

func (b *Batch) memory() int { return cap(b.buffer) + cap(b.list) + cap(b.scratch) }

var errCopyBatch = errors.New("malformed batch of copies")

// record is one record of a Batch.
type record struct {
	kind       byte
	slot       uint16
	ttl        int64
	typ        engine.Type
	why        why
	heat       engine.Heat
	key, value []byte
}

// fieldsOf returns how many of key, value and type a kind of record has; -1 if it is unknown.
func fieldsOf(kind byte) int {
	switch kind {
	case recordPut, recordPart:
		return 3
	case recordSet, recordOffers:
		return 2
	case recordDelete, recordDrop, recordHeat, recordList, recordCount, recordClaim, recordSettle, recordOutdated, recordAged:
		return 1
	case recordReset, recordEnd, recordClear, recordSeal, recordRank, recordPassed, recordAsk:
		return 0
	}

	return -1
}

// add is append for a record without type and heat; data is its key and value.
func (b *Batch) add(kind byte, slot uint16, ttl int64, data ...[]byte) {
	r := record{kind: kind, slot: slot, ttl: ttl}
	if len(data) > 0 {
		r.key = data[0]
	}
	if len(data) > 1 {
		r.value = data[1]
	}

	b.append(&r)
}

// append copies a record into the Batch.
func (b *Batch) append(r *record) {
	const beside = 48 // a record's other fields, and the end of the command
	data := b.buffer
	if need := len(r.key) + len(r.value) + beside; need > cap(data)-len(data) {
		data = slices.Grow(data, max(need, min(len(data), copyBytes))) // small steps would leave much garbage
	}

	data = binary.BigEndian.AppendUint16(append(data, r.kind), r.slot)
	data = binary.AppendUvarint(data, uint64(r.ttl))

	fields := fieldsOf(r.kind)
	if fields > 0 {
		data = append(binary.AppendUvarint(data, uint64(len(r.key))), r.key...)
	}
	if fields > 1 {
		data = binary.BigEndian.AppendUint16(append(data, byte(r.why)<<4|byte(r.typ)), uint16(r.heat))
		data = append(binary.AppendUvarint(data, uint64(len(r.value))), r.value...)
	}

	b.buffer = data
	b.records++
}

// parse reads the record at the beginning of data, and returns what follows.
func (r *record) parse(data []byte) (rest []byte, ok bool) {
	if len(data) < 3 {
		return nil, false
	}

	ttl, size := binary.Uvarint(data[3:])
	*r = record{kind: data[0], slot: binary.BigEndian.Uint16(data[1:]), ttl: int64(ttl)}
	fields := fieldsOf(r.kind)
	if size <= 0 || fields < 0 || r.slot >= handoff.MaxSlots || r.ttl < 0 {
		return nil, false
	}
	rest = data[3+size:]
	if fields == 0 {
		return rest, true
	}

	r.key, rest, ok = cutField(rest)
	if fields == 1 {
		return rest, ok
	}
	if len(rest) < 3 || rest[0]&0xf >= engine.MaxTypes {
		return nil, false
	}

	r.why = why(rest[0] >> 4)
	r.typ = engine.Type(rest[0] & 0xf)
	r.heat = engine.Heat(binary.BigEndian.Uint16(rest[1:]))
	r.value, rest, ok = cutField(rest[3:])

	return rest, ok
}

// cutField reads a length and so many bytes.
func cutField(data []byte) (field, rest []byte, ok bool) {
	length, size := binary.Uvarint(data)
	if size <= 0 || length > uint64(len(data)-size) {
		return nil, nil, false
	}

	end := size + int(length)

	return data[size:end:end], data[end:], true
}

// each calls fn for the records up to the first fault, and reports whether there was none.
func (b *Batch) each(fn func(r record)) bool {
	var r record
	for data := b.buffer[b.start:]; len(data) > 0; {
		rest, ok := r.parse(data)
		if !ok {
			return false
		}

		fn(r)
		data = rest
	}

	return true
}

// check counts the records of a Batch that has arrived, and reports whether all are well formed, so that nothing
// is done by half. plain says that they only set and remove single keys.
func (b *Batch) check() (plain, wellFormed bool) {
	plain = true
	wellFormed = true
	b.records = 0

	complete := b.each(func(r record) {
		b.records++
		plain = plain && r.isPlain()
		wellFormed = wellFormed && r.isWellFormed()
	})

	return plain, complete && wellFormed && b.records <= maxSteadyRecords
}

func (r *record) isPlain() bool {
	switch r.kind {
	case recordSet, recordPut, recordDelete, recordAsk:
		return true
	case recordDrop:
		return !dbkey.IsWhole(r.key)
	}

	return false
}

func (r *record) isWellFormed() bool {
	switch r.kind {
	case recordList, recordOffers:
		return keyList(r.key).each(func(uint16, listedKey) {})
	case recordClaim, recordSettle, recordOutdated:
		return len(r.key)%fingerprintBytes == 0 && len(r.key) <= maxFingerprints*fingerprintBytes
	case recordCount:
		return len(r.key) == slotBitmapBytes || len(r.key) == 0
	case recordAged:
		return len(r.key)%2 == 0 && len(r.key) <= 2*handoff.MaxSlots
	}

	return true
}

// sumOf is what Batch.Sum has of a set of slots.
func sumOf(s *handoff.Set) (sum uint64) {
	s.Each(func(slot uint16) { sum = sum*0x9e3779b97f4a7c15 + uint64(slot) + 1 })
	return sum
}
