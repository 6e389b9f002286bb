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

// first returns the first key and the list of the others; false if that key is damaged.
func (l keyList) first() (k listedKey, rest keyList, ok bool) {
	var fields [5]int
	for i, most := range [...]uint64{handoff.MaxSlots - 1, math.MaxUint16, math.MaxInt32, math.MaxInt32, math.MaxInt32} {
		n, size := binary.Uvarint(l)
		if size <= 0 || n > most {
			return k, nil, false
		}
		fields[i] = int(n)
		l = l[size:]
	}

	length := fields[4]
	if length > len(l) {
		return k, nil, false
	}

	key := engine.KeyHeat{Slot: uint16(fields[0]), Heat: engine.Heat(fields[1]), Size: fields[2], Name: l[:length]}

	return listedKey{key, fields[3]}, l[length:], true
}

// each calls fn for the keys up to the first fault, and reports whether there was none.
func (l keyList) each(fn func(number uint16, k listedKey)) bool {
	for number := uint16(0); len(l) > 0; number++ {
		k, rest, ok := l.first()
		if !ok || number == maxListed {
			return false
		}

		fn(number, k)
		l = rest
	}

	return true
}

// list adds a key to the list of the Batch.
func (w *writer) list(k listedKey) {
	if w.listed < maxListed {
		w.b.list = w.b.list.append(k)
		w.listed++
	}
}

// takeList gives copies the heat that a list names. It answers which of the keys
// should be sent, and how many of the sampled reads have a copy.
func (v *Receiver) takeList(a *arrival, list keyList) {
	var wants handoff.Set
	var coming int64
	now := v.eng.Now()

	list.each(func(number uint16, k listedKey) {
		if !a.writing.Holds(k.Slot) {
			return
		}

		has, wanted := v.eng.CheckReplica(k.KeyHeat, k.reads == 0, coming, now)
		if has {
			a.answer.CopiedReads += int64(k.reads)
		}
		if wanted {
			wants.Add(number)
			coming += int64(k.Size)
		}
	})

	a.answer.Wants = wants.Ranges()
}
