package replica

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strconv"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// A Batch travels in one of two commands. All releases take
//
//	RC.COPY <ID of the receiver> <boot> <stream> <number> <sent> <age> <count> <sum> <heads> [<key> [<value> [<type>]] ...]
//
// That has 150 bytes beside the records, while a light load has one record in a Batch. A steady receiver takes
//
//	RC.COPIES <mode | the end of the receiver's ID | the same seven numbers as uvarints | the records as Batch has them>

const (
	// commandFields is how many words RC.COPY has before its data.
	commandFields = 10
	// headBytes is what a record has in the heads: kind, slot and time to live.
	headBytes = 1 + 2 + 8
	// usageBytes is what a value has in a recordUsage.
	usageBytes = 1 + 2

	packedCommand = "*2\r\n$9\r\nRC.COPIES\r\n$"
	// idBytes is enough of an ID to notice that another node has the receiver's address.
	idBytes = 4
	// headRoom is free before the records of a Batch, so that they need not be copied into the command.
	headRoom = 128
)

// numbers are the boot of the sender and the fields of its Batch.
type numbers [7]uint64

// packs tells whether the Batch travels as RC.COPIES. With a huge value, that would be too long for one argument.
func (b *Batch) packs() bool { return b.steady && b.size() <= maxPart-headRoom }

// Command encodes a batch of the process with that boot. The result is valid until the Batch is used again.
func (b *Batch) Command(to topology.NodeID, boot uint64) []byte {
	all := numbers{boot, b.Stream, b.Number, uint64(b.Sent), uint64(b.Age), uint64(b.Count), b.Sum}
	if !b.packs() {
		return b.spelledOut(to, &all)
	}

	fields := append(make([]byte, 0, headRoom), byte(b.Mode))
	fields = append(fields, to[len(to)-idBytes:]...)
	for _, n := range all {
		fields = binary.AppendUvarint(fields, n)
	}

	head := append(make([]byte, 0, headRoom), packedCommand...)
	head = strconv.AppendInt(head, int64(len(fields)+b.size()), 10)
	head = append(append(head, "\r\n"...), fields...)

	command := b.buffer[b.start-len(head):]
	copy(command, head)

	return append(command, "\r\n"...)
}

// spelledOut encodes RC.COPY.
func (b *Batch) spelledOut(to topology.NodeID, all *numbers) []byte {
	heads := make([]byte, 0, (b.Len()+1)*headBytes)
	var usage []byte
	words := commandFields
	addHead := func(r record) {
		heads = binary.BigEndian.AppendUint16(append(heads, r.kind), r.slot)
		heads = binary.BigEndian.AppendUint64(heads, uint64(r.ttl))
	}

	b.each(func(r record) {
		addHead(r)
		words += fieldsOf(r.kind)
		if b.usage && fieldsOf(r.kind) > 1 {
			usage = binary.BigEndian.AppendUint16(append(usage, byte(r.why)), uint16(r.heat))
		}
	})
	if len(usage) > 0 {
		addHead(record{kind: recordUsage})
		words++
	}

	w := resp.Writer{Buf: slices.Grow(b.scratch[:0], headRoom+b.size()+len(heads)+words*resp.BulkOverhead)}
	w.Array(words)
	w.BulkString("RC.COPY")
	w.BulkString(to.String())
	var digits [20]byte
	for _, n := range all {
		w.Bulk(strconv.AppendUint(digits[:0], n, 10))
	}

	w.Bulk(heads)
	b.each(func(r record) {
		for _, field := range [][]byte{r.key, r.value, {byte(r.typ)}}[:fieldsOf(r.kind)] {
			w.Bulk(field)
		}
	})
	if len(usage) > 0 {
		w.Bulk(usage)
	}

	b.scratch = w.Buf

	return w.Buf
}

// parseCommand reads what Command writes, for the node self. The Batch may borrow the arguments, and has yet to be checked.
func (b *Batch) parseCommand(self topology.NodeID, args [][]byte) (boot uint64, err error) {
	var all numbers
	if len(args) < commandFields {
		err = b.parsePacked(self, args[1], &all)
	} else {
		err = b.parseSpelledOut(self, args, &all)
	}

	b.Stream = all[1]
	b.Number = all[2]
	b.Sent = int64(all[3])
	b.Age = int64(all[4])
	b.Count = int(all[5])
	b.Sum = all[6]

	return all[0], err
}

func (b *Batch) parsePacked(self topology.NodeID, data []byte, all *numbers) error {
	if len(data) <= idBytes || Mode(data[0]) > Repeated {
		return errCopyBatch
	}

	b.Mode = Mode(data[0])
	if !bytes.HasPrefix(data[1:], self[len(self)-idBytes:]) {
		return errs.ErrOtherNode
	}

	b.buffer = data[1+idBytes:]
	for i := range all {
		n, size := binary.Uvarint(b.buffer)
		if size <= 0 {
			return errCopyBatch
		}

		all[i] = n
		b.buffer = b.buffer[size:]
	}

	return nil
}

func (b *Batch) parseSpelledOut(self topology.NodeID, args [][]byte, all *numbers) error {
	if string(args[1]) != self.String() {
		return errs.ErrOtherNode
	}
	for i := range all {
		if handoff.ParseNumbers(args[2+i:], &all[i]) != nil {
			return errCopyBatch
		}
	}

	heads := args[commandFields-1]
	data := args[commandFields:]
	if len(heads)%headBytes != 0 {
		return errCopyBatch
	}

	var usage []byte
	if last := len(heads) - headBytes; last >= 0 && heads[last] == recordUsage && len(data) > 0 {
		usage = data[len(data)-1]
		data = data[:len(data)-1]
		heads = heads[:last]
	}

	size := 2*len(heads) + headRoom
	for _, field := range data {
		size += len(field)
	}
	b.buffer = make([]byte, 0, size)

	for head := range slices.Chunk(heads, headBytes) {
		r, ok := recordOf(head, data)
		if !ok {
			return errCopyBatch
		}
		if fieldsOf(r.kind) > 1 && len(usage) >= usageBytes {
			r.why = why(usage[0])
			r.heat = engine.Heat(binary.BigEndian.Uint16(usage[1:]))
			usage = usage[usageBytes:]
		}

		b.append(&r)
		data = data[fieldsOf(r.kind):]
	}

	if len(data)+len(usage) > 0 {
		return errCopyBatch
	}

	return nil
}

// recordOf puts a record of RC.COPY together from its head and the first words of data.
func recordOf(head []byte, data [][]byte) (r record, ok bool) {
	r = record{kind: head[0], slot: binary.BigEndian.Uint16(head[1:]), ttl: int64(binary.BigEndian.Uint64(head[3:]))}
	fields := fieldsOf(r.kind)
	if fields < 0 || len(data) < fields {
		return r, false
	}

	if fields > 0 {
		r.key = data[0]
	}
	if fields > 1 {
		r.value = data[1]
	}
	if fields > 2 {
		if len(data[2]) != 1 || data[2][0] >= engine.MaxTypes {
			return r, false
		}
		r.typ = engine.Type(data[2][0])
	}

	return r, true
}
