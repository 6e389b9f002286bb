package replica

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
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
)

// usageBytes is what a value has in a recordUsage.
const usageBytes = 1 + 2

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

// headBytes is what a record has in Heads: kind, slot, and the remaining time to
// live in ms, 0 for none. Of a reset, it is the kind of the copies, and of a seal the age of the slot.
const headBytes = 1 + 2 + 8

const (
	resetFirst  = 0
	resetSecond = 1 // somebody else has the first copies
	resetMirror = 2 // only of keys that are read, from an earlier release; refused
)

// MaxRecords is the most records of a Batch.
const MaxRecords = 1024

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
	Heads []byte
	Data  [][]byte // the key, value and type of records that have them; the heat map of H

	list    keyList // of its recordList
	usage   []byte  // of its recordUsage
	values  []byte  // room for those in Data
	command []byte  // room for the result of Command
}

// keepRoom is the most bytes that a Batch keeps for the next one, in each of its buffers.
const keepRoom = 16 << 10

// reset empties a Batch for its next use.
func (b *Batch) reset(sent int64) *Batch {
	if max(cap(b.values), cap(b.command), cap(b.list)) > keepRoom {
		*b = Batch{}
	}
	clear(b.Data)
	*b = Batch{Sent: sent, Heads: b.Heads[:0], Data: b.Data[:0], values: b.values[:0], command: b.command, list: b.list[:0], usage: b.usage[:0]}
	return b
}

// keep returns a copy of a value that is valid until reset.
func (b *Batch) keep(value []byte) []byte {
	n := len(b.values)
	if n+len(value) > keepRoom/2 { // append may double it
		return bytes.Clone(value)
	}
	b.values = append(b.values, value...)
	return b.values[n:]
}

var errCopyBatch = errors.New("malformed batch of copies")

func (b *Batch) add(kind byte, slot uint16, ttl int64, data ...[]byte) {
	b.Heads = append(b.Heads, kind)
	b.Heads = binary.BigEndian.AppendUint16(b.Heads, slot)
	b.Heads = binary.BigEndian.AppendUint64(b.Heads, uint64(ttl))
	b.Data = append(b.Data, data...)
}

// Len is the number of records.
func (b *Batch) Len() int { return len(b.Heads) / headBytes }

// record is one record as the receiver reads it.
type record struct {
	kind       byte
	slot       uint16
	ttl        int64
	typ        engine.Type
	number     uint16 // of a part, among those of its Batch
	why        why
	heat       engine.Heat
	key, value []byte
}

// records checks the Batch and calls fn for each record. Nothing is done by half.
func (b *Batch) records(fn func(r record)) error {
	if len(b.Heads)%headBytes != 0 || b.Len() > MaxRecords {
		return errCopyBatch
	}

	wellFormed := true
	complete := b.each(func(r record) {
		switch r.kind {
		case recordList:
			wellFormed = wellFormed && keyList(r.key).each(func(uint16, listedKey) {})
		case recordClaim, recordSettle:
			wellFormed = wellFormed && len(r.key)%fingerprintBytes == 0 && len(r.key) <= maxFingerprints*fingerprintBytes
		case recordCount:
			wellFormed = wellFormed && len(r.key) == slotBitmapBytes
		}
	})
	if !complete || !wellFormed {
		return errCopyBatch
	}

	b.each(fn)
	return nil
}

// each calls fn for the records up to the first fault, and reports whether there was none.
func (b *Batch) each(fn func(r record)) bool {
	data := b.Data
	heads := b.Heads
	var usage []byte
	if last := len(heads) - headBytes; last >= 0 && heads[last] == recordUsage && len(data) > 0 {
		usage = data[len(data)-1]
		data = data[:len(data)-1]
		heads = heads[:last]
	}

	for h := heads; len(h) > 0; h = h[headBytes:] {
		r := record{kind: h[0], slot: binary.BigEndian.Uint16(h[1:]), ttl: int64(binary.BigEndian.Uint64(h[3:]))}
		n := 0
		switch r.kind {
		case recordPut, recordPart:
			n = 3
		case recordSet:
			n = 2
		case recordDelete, recordDrop, recordHeat, recordList, recordCount, recordClaim, recordSettle:
			n = 1
		case recordReset, recordEnd, recordClear, recordSeal:
		default:
			return false
		}
		if r.slot >= handoff.MaxSlots || r.ttl < 0 || len(data) < n {
			return false
		}
		if n > 0 {
			r.key = data[0]
		}
		if n > 1 {
			r.value = data[1]
		}
		if n > 1 && len(usage) >= usageBytes {
			r.why = why(usage[0])
			r.heat = engine.Heat(binary.BigEndian.Uint16(usage[1:]))
			usage = usage[usageBytes:]
		}
		if n > 2 {
			if len(data[2]) != 1 || data[2][0] >= engine.MaxTypes {
				return false
			}
			r.typ = engine.Type(data[2][0])
		}
		data = data[n:]
		fn(r)
	}
	return len(data) == 0 && len(usage) == 0
}

// sumOf is what Batch.Sum has of a set of slots.
func sumOf(s *handoff.Set) (sum uint64) {
	s.Each(func(slot uint16) { sum = sum*0x9e3779b97f4a7c15 + uint64(slot) + 1 })
	return sum
}
