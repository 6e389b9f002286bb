package replica

import (
	"encoding/binary"
	"math"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// keyList is the data of a recordList. Each key has five uvarints and its name:
//
//	slot | heat | bytes of the value | reads | length of the name | name
//
// Unlike a heat map it has names. So the receiver looks up only what is listed, a slot of any size
// can be told in portions, and the sender knows which keys the answer means.
type keyList []byte

// maxListed is the most keys of a list. The answer numbers them as it numbers slots.
const maxListed = handoff.MaxSlots

// listedKey is one key of a list.
type listedKey struct {
	engine.KeyHeat
	reads int // that it stands for in the sample; 0: it is listed for its heat
}

func (l keyList) append(k listedKey) keyList {
	for _, n := range [...]int{int(k.Slot), int(k.Heat), min(k.Size, math.MaxInt32), k.reads, len(k.Name)} {
		l = binary.AppendUvarint(l, uint64(n))
	}

	return append(l, k.Name...)
}

// each calls fn for the keys up to the first fault, and reports whether there was none.
func (l keyList) each(fn func(number uint16, k listedKey)) bool {
	for number := uint16(0); len(l) > 0; number++ {
		var fields [5]int
		for i, most := range [...]uint64{handoff.MaxSlots - 1, math.MaxUint16, math.MaxInt32, math.MaxInt32, math.MaxInt32} {
			n, size := binary.Uvarint(l)
			if size <= 0 || n > most {
				return false
			}
			fields[i] = int(n)
			l = l[size:]
		}

		length := fields[4]
		if length > len(l) || number == maxListed {
			return false
		}

		key := engine.KeyHeat{Slot: uint16(fields[0]), Heat: engine.Heat(fields[1]), Size: fields[2], Name: l[:length]}
		fn(number, listedKey{key, fields[3]})
		l = l[length:]
	}

	return true
}

// takeList gives the copies of a process the heat that a list names. It answers which of the keys
// should be sent, and how many of the sampled reads have a copy.
func (v *Receiver) takeList(p handoff.Peer, list keyList, answer *Ack) {
	var wants handoff.Set
	now := v.eng.Now()

	v.run.Copies().Write(p, func(holds func(slot uint16) bool) {
		list.each(func(number uint16, k listedKey) {
			if !holds(k.Slot) {
				return
			}

			has, wanted := v.eng.CheckReplica(k.KeyHeat, k.reads == 0, now)
			if has {
				answer.CopiedReads += int64(k.reads)
			}
			if wanted {
				wants.Add(number)
			}
		})
	})

	answer.Wants = wants.Ranges()
}
