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
	"github.com/ringcache/ringcache/internal/storage/keylog"
)

// A Batch travels as
//
//	RC.COPIES <mode | the end of the receiver's ID | eleven numbers as uvarints | the records as Batch has them>
//
// With a huge value that would be too long for one argument, and is divided among several.

const (
	commandName   = "RC.COPIES"
	packedCommand = "*2\r\n$9\r\n" + commandName + "\r\n$"
	// idBytes is enough of an ID to notice that another node has the receiver's address.
	idBytes = 4
	// headRoom is free before the records of a Batch, so that they need not be copied into the command.
	headRoom = 168
)

// numbers are the boot of the sender and the fields of its Batch.
type numbers [11]uint64

// Command encodes a batch of the process with that boot. The result is valid until the Batch is used again.
func (b *Batch) Command(to topology.NodeID, boot uint64) []byte {
	fields := append(make([]byte, 0, headRoom), byte(b.Mode))
	fields = append(fields, to[len(to)-idBytes:]...)
	all := numbers{boot, b.Stream, b.Number, uint64(b.Sent), uint64(b.Age), uint64(b.Count), b.Sum, uint64(b.Position), uint64(b.ShardMask), uint64(b.Latest),
		uint64(b.ListsFrom)}
	for _, n := range all {
		fields = binary.AppendUvarint(fields, n)
	}

	argument := b.buffer[b.start-len(fields):]
	copy(argument, fields)
	if len(argument) > maxPart {
		return b.divided(argument)
	}

	head := append(make([]byte, 0, headRoom), packedCommand...)
	head = strconv.AppendInt(head, int64(len(argument)), 10)
	head = append(head, "\r\n"...)

	command := b.buffer[b.start-len(fields)-len(head):]
	copy(command, head)

	return append(command, "\r\n"...)
}

func (b *Batch) divided(argument []byte) []byte {
	pieces := slices.Collect(slices.Chunk(argument, maxPart))

	w := resp.Writer{Buf: slices.Grow(b.scratch[:0], headRoom+len(argument)+len(pieces)*resp.BulkOverhead)}
	w.Array(1 + len(pieces))
	w.BulkString(commandName)
	for _, piece := range pieces {
		w.Bulk(piece)
	}
	b.scratch = w.Buf

	return w.Buf
}

// parseCommand reads what Command writes, for the node self. The Batch may borrow the arguments, and has yet to be checked.
func (b *Batch) parseCommand(self topology.NodeID, args [][]byte) (boot uint64, err error) {
	data := args[1]
	if len(args) > 2 {
		data = bytes.Join(args[1:], nil)
	}

	if (len(data) <= idBytes) || (Mode(data[0]) > Repeated) {
		return 0, errCopyBatch
	}
	b.Mode = Mode(data[0])
	if !bytes.HasPrefix(data[1:], self[len(self)-idBytes:]) {
		return 0, errs.ErrOtherNode
	}

	var all numbers
	b.buffer = data[1+idBytes:]
	for i := range all {
		n, size := binary.Uvarint(b.buffer)
		if size <= 0 {
			return 0, errCopyBatch
		}

		all[i] = n
		b.buffer = b.buffer[size:]
	}

	b.Stream = all[1]
	b.Number = all[2]
	b.Sent = int64(all[3])
	b.Age = int64(all[4])
	b.Count = int(all[5])
	b.Sum = all[6]
	b.Position = keylog.Stamp(all[7])
	b.ShardMask = uint16(all[8])
	b.Latest = keylog.Stamp(all[9])
	b.ListsFrom = keylog.Stamp(all[10])
	if (b.Position < 0) || (b.Latest < 0) || (all[8] >= handoff.MaxSlots) {
		return 0, errCopyBatch
	}

	return all[0], nil
}
