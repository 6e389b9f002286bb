package transfer

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"strconv"

	"github.com/zeebo/xxh3"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// A taker often has most of a slot before the move begins: as copies, or from its warm file. It would refuse those
// entries, since a key that is there is never imported. So it names them before the first batch:
//
//	RC.OVERLAP <boot> <slot> <ask> 0 <fingerprints> ...
//	    for each slot a string with the heat of the named keys
//
// Fingerprints are sorted, and heats are uvarints. RC.BATCH then leaves the named entries out.
// If the call is lost, they travel in vain.
// With a 2 in place of the 0, the list has sums, and the reply is empty: sums.go.

const (
	// A key is lost if another of its slot is named with its fingerprint. With the engine's four bytes, that
	// would happen in most moves of ten million keys; with six, in one of ten thousand at most.
	fingerprintBytes = 6
	overlapFields    = 4
	// overlapKeys is after how many keys no further slot is added to a call.
	overlapKeys = 1 << 13
	namesBytes  = 16 << 10
)

var errOverlap = errors.New("RC.OVERLAP needs for each slot an Ask, what is wanted, and up to 65536 fingerprints or 262144 sums of six bytes")

func fingerprintOf(name []byte) uint64 { return xxh3.Hash(name) >> 16 }

// namedKey is a key that the taker has.
type namedKey struct {
	fingerprint uint64
	name        []byte
}

// tellOverlaps makes one call for the next windows. It returns how many keys they have, and whether to go on.
func (s *source) tellOverlaps() (keys int64, more bool) {
	t := s.t

	var work []*Window
	for len(work) < batchSlots && keys < overlapKeys {
		w := s.nextOverlapping()
		if w == nil {
			break
		}
		work = append(work, w)
		keys += t.Keys(w.slot)
	}
	if len(work) == 0 {
		return 0, false
	}

	var names []byte
	args := make([][]byte, 0, overlapFields*len(work))
	named := make([][]namedKey, len(work))
	for i, w := range work {
		if s.wantsSums(w.slot) {
			groups := int(min(2*max(t.Keys(w.slot), maxHave), maxGroups))
			args = w.appendOverlap(args, bySums, t.sumKeys(w.slot, groups, w.isRenewed))
			continue
		}

		named[i] = t.nameKeys(w, &names)
		fingerprints := make([]uint64, len(named[i]))
		for n, k := range named[i] {
			fingerprints[n] = k.fingerprint
		}
		args = w.appendOverlap(args, 0, fingerprints)
	}

	ctx, cancel := context.WithTimeout(t.ctx, batchTimeout)
	defer cancel()

	got, err := t.call(ctx, s.peer, "RC.OVERLAP", []uint64{t.o.Boot}, args...)
	if err != nil || len(got.Elems) != len(work) {
		return keys, false
	}

	for i, w := range work {
		w.takeOverlap(named[i], got.Elems[i].Str)
	}

	return keys, true
}

// nameKeys returns up to maxHave keys of a slot, by their fingerprints. names is room that many of them share.
// Those that may have been renewed are left out, so that they come.
func (t *Transfer) nameKeys(w *Window, names *[]byte) (keys []namedKey) {
	slot := w.slot
	note := func(name []byte) {
		if (len(keys) == maxHave) || w.isRenewed(name) {
			return
		}
		if len(name) > cap(*names)-len(*names) {
			*names = make([]byte, 0, max(len(name), namesBytes))
		}

		*names = append(*names, name...)
		keys = append(keys, namedKey{fingerprintOf(name), (*names)[len(*names)-len(name):]})
	}

	keys = make([]namedKey, 0, min(t.Keys(slot), maxHave))
	at := uint64(0)
	for done := false; !done && len(keys) < maxHave; {
		at, done = t.eng.SlotKeys(slot, at, overlapKeys, note)
	}
	slices.SortFunc(keys, func(a, b namedKey) int { return cmp.Compare(a.fingerprint, b.fingerprint) })

	return keys
}

func (w *Window) appendOverlap(args [][]byte, kind uint64, words []uint64) [][]byte {
	list := make([]byte, 0, len(words)*fingerprintBytes)
	for _, word := range words {
		list = binary.BigEndian.AppendUint32(list, uint32(word>>16))
		list = binary.BigEndian.AppendUint16(list, uint16(word))
	}
	for _, n := range [...]uint64{uint64(w.slot), w.From.Ask, kind} {
		args = append(args, strconv.AppendUint(nil, n, 10))
	}

	return append(args, list)
}

// takeOverlap gives the named keys the heat that they had at the source.
func (w *Window) takeOverlap(keys []namedKey, heats []byte) {
	for part := range slices.Chunk(keys, keysPerLock) {
		tx := w.t.eng.LockAny(w.slot)
		for _, k := range part {
			heat, size := binary.Uvarint(heats)
			heats = heats[max(size, 0):]
			if heat != 0 {
				tx.Warm(tx.SelectName(k.name), engine.Heat(heat))
			}
		}
		tx.Unlock()
	}
}

// selection says which entries of an exported slot are sent. It is immutable, and nil selects all.
type selection struct {
	listed  []uint64 // sorted fingerprints
	skipped bool     // they are of the entries that are not sent; whichever list is shorter is kept

	groups []bool // in place of both: which groups of sums.go are sent
	sparse bool   // they are few
}

func (s *selection) has(name []byte) bool {
	if s == nil {
		return true
	}
	if s.groups != nil {
		return s.groups[groupOf(xxh3.Hash(name), len(s.groups))]
	}
	_, listed := slices.BinarySearch(s.listed, fingerprintOf(name))

	return listed != s.skipped
}

// isSparse tells whether finding the entries takes longer than sending them, so that their order hardly matters.
func (s *selection) isSparse() bool { return s != nil && s.sparse }

func (s *selection) isEmpty() bool { return s != nil && !s.skipped && len(s.listed)+len(s.groups) == 0 }

// serveOverlap answers RC.OVERLAP.
func (t *Transfer) serveOverlap(by handoff.Peer, args [][]byte, w *resp.Writer) error {
	slots := args[2:]
	if handoff.ParseNumbers(args[1:], &by.Boot) != nil || len(slots)%overlapFields != 0 {
		return errOverlap
	}

	mark := len(w.Buf)
	w.Array(len(slots) / overlapFields)
	for fields := range slices.Chunk(slots, overlapFields) {
		var slot, ask, kind uint64
		err := handoff.ParseNumbers(fields, &slot, &ask, &kind)
		most := maxHave
		if kind == bySums {
			most = maxGroups
		}

		list := fields[overlapFields-1]
		if err != nil || slot >= handoff.MaxSlots || len(list)%fingerprintBytes != 0 || len(list) > most*fingerprintBytes {
			w.Buf = w.Buf[:mark]
			return errOverlap
		}

		named := make([]uint64, 0, len(list)/fingerprintBytes)
		for one := range slices.Chunk(list, fingerprintBytes) {
			named = append(named, (uint64(binary.BigEndian.Uint32(one))<<16)|uint64(binary.BigEndian.Uint16(one[4:])))
		}

		if kind == bySums {
			t.narrowBySums(uint16(slot), handoff.Export{Peer: by, Ask: ask}, named)
			w.Bulk(nil)
			continue
		}

		var reply []byte
		for _, heat := range t.narrowExport(uint16(slot), handoff.Export{Peer: by, Ask: ask}, named) {
			reply = binary.AppendUvarint(reply, uint64(heat))
		}
		w.Bulk(reply)
	}

	return nil
}

// narrowExport selects the entries of a slot that its taker wants, and returns the heat of the named ones.
func (t *Transfer) narrowExport(slot uint16, to handoff.Export, named []uint64) []engine.Heat {
	out := t.outgoingOf(slot, to)
	if out == nil {
		return nil
	}

	var sent, skipped []uint64
	heats := make([]engine.Heat, len(named))
	t.eng.EachRank(slot, func(name []byte, heat engine.Heat) {
		fingerprint := fingerprintOf(name)
		i, isNamed := slices.BinarySearch(named, fingerprint)

		if isNamed && heat.Used() {
			heats[i] = heat
		}

		if isNamed {
			skipped = append(skipped, fingerprint)
		} else {
			sent = append(sent, fingerprint)
		}
	})

	out.selected.Store(newSelection(sent, skipped))

	return heats
}

func newSelection(sent, skipped []uint64) *selection {
	s := &selection{listed: sent}
	if len(skipped) < len(sent) {
		s = &selection{listed: skipped, skipped: true}
	}
	slices.Sort(s.listed)

	return s
}
