// Package expired owns the values that are kept beyond their TTL, for the option grace of a rule.
//
// They lie in an engine of their own. So no command, walk, replica or warm file can meet one, and the usual
// policy ranks them, by the heat that they had. Only a key that was nominated is kept, and any change ends
// that: whatever is not known of a value costs it its grace.
//
// The package never decides who is served. The lock of a slot in the live engine guards that slot here,
// and comes before the locks of the second engine. One goroutine calls Fit and Close.
package expired

import (
	"encoding/binary"
	"hash/maphash"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

const (
	// MaxValue is the longest value that is kept.
	MaxValue = 1 << 20
	// maxNominees bounds those of one slot, and so the time to insert one.
	maxNominees  = 1 << 16
	nomineeBytes = 4

	// A kept value follows its deadline and its epoch.
	epochAt   = 8
	headBytes = 12
)

// Store is the engine.Heir of a node.
type Store struct {
	live, kept *engine.Engine
	seed       maphash.Seed
	keepFor    atomic.Int64 // ms
	listed     atomic.Int64 // capacity of all lists of nominees
	buffers    sync.Pool    // of *[]byte
	flushes    uint64       // of the live engine, at the last Fit
	listings   listings

	slots    [engine.Slots]slotState
	dbEpochs [dbkey.MaxDatabases]atomic.Uint32
}

type slotState struct {
	// nominees are the sorted hashes of live keys.
	nominees []uint32
	// A value counts only while the sum of this and its database's epoch is what it was. So a slot is
	// forgotten in one step.
	epoch   uint32
	hasKept bool // in this epoch
}

// Value describes an expired value.
type Value struct {
	Deadline int64
	Size     int
}

// Open returns an empty store for the values of an engine. The caller makes it the engine's Heir.
func Open(live *engine.Engine) (*Store, error) {
	s := &Store{live: live, seed: maphash.MakeSeed(), flushes: live.Flushes()}
	s.buffers.New = func() any { return new([]byte) }

	shards := 1
	for shards < 16 && int64(shards)*4*MaxValue < s.limit()/leastShare {
		shards *= 2
	}

	kept, err := engine.New(engine.Options{MaxBytes: max(s.limit()/mostShare, leastBytes), Shards: shards, Now: live.Now,
		MaxValue: headBytes + MaxValue, NoBackground: true})
	if err != nil {
		return nil, err
	}

	for slot := range uint16(engine.Slots) {
		kept.SetServing(slot, true)
	}

	s.kept = kept
	s.allow(leastBytes) // until Fit has booked more
	return s, nil
}

// Close frees the memory of a store that new holds can no longer reach.
func (s *Store) Close() {
	for shard := range s.live.Shards() {
		s.live.LockAny(uint16(shard)).Unlock() // earlier holds have ended
	}

	_ = s.kept.Close() // it has no file
	s.live.BookHeir(0)
}

// KeepFor sets for how many ms after their deadline further values are kept.
func (s *Store) KeepFor(ms int64) { s.keepFor.Store(ms) }

// seek returns the place of a name among the nominees, and its hash.
func (s *Store) seek(st *slotState, name []byte) (at int, hash uint32, found bool) {
	hash = uint32(maphash.Bytes(s.seed, name))
	at, found = slices.BinarySearch(st.nominees, hash)
	return at, hash, found
}

func (s *Store) setNominees(st *slotState, list []uint32) {
	if grown := cap(list) - cap(st.nominees); grown != 0 {
		s.listed.Add(int64(grown))
	}

	st.nominees = list
}

// Nominate has the value that a key was just given kept when it expires, unless it changes before.
func (s *Store) Nominate(slot uint16, db dbkey.DB, key []byte) {
	var room [256]byte
	st := &s.slots[slot]
	at, hash, found := s.seek(st, dbkey.Append(room[:0], db, key))
	if found || len(st.nominees) >= maxNominees {
		return
	}

	if n := len(st.nominees); n == cap(st.nominees) { // doubling would cost a full node hits
		s.setNominees(st, append(slices.Grow([]uint32(nil), n+n/8+1), st.nominees...))
	}

	s.setNominees(st, slices.Insert(st.nominees, at, hash))
}

// Withdraw ends the nomination of a key, if it has one.
func (s *Store) Withdraw(slot uint16, db dbkey.DB, key []byte) {
	var room [256]byte
	s.Claims(slot, dbkey.Append(room[:0], db, key))
}

// Nominated reports whether the live value of a key would be kept.
func (s *Store) Nominated(slot uint16, db dbkey.DB, key []byte) bool {
	var room [256]byte
	_, _, found := s.seek(&s.slots[slot], dbkey.Append(room[:0], db, key))
	return found
}

// Follows implements engine.Heir.
func (s *Store) Follows(slot uint16) bool {
	return len(s.slots[slot].nominees) > 0 || s.slots[slot].hasKept
}

// Claims implements engine.Heir. It ends the nomination.
func (s *Store) Claims(slot uint16, name []byte) bool {
	st := &s.slots[slot]
	at, _, found := s.seek(st, name)
	if !found {
		return false
	}

	st.nominees = slices.Delete(st.nominees, at, at+1)
	if cap(st.nominees) > 2*(len(st.nominees)+4) {
		s.setNominees(st, append([]uint32(nil), st.nominees...))
	}

	return true
}

func (s *Store) epoch(slot uint16, db dbkey.DB) uint32 {
	return s.slots[slot].epoch + s.dbEpochs[db].Load()
}

func (s *Store) hold(slot uint16, db dbkey.DB) *engine.Txn {
	tx := s.kept.LockAny(slot)
	tx.Select(db)
	return tx
}

// Inherit implements engine.Heir.
func (s *Store) Inherit(slot uint16, name, value []byte, deadline int64, heat engine.Heat) {
	if len(value) > MaxValue {
		return
	}

	db, key := dbkey.Split(name)
	buf := s.buffers.Get().(*[]byte)
	defer s.buffers.Put(buf)

	*buf = binary.LittleEndian.AppendUint64((*buf)[:0], uint64(deadline))
	*buf = binary.LittleEndian.AppendUint32(*buf, s.epoch(slot, db))
	*buf = append(*buf, value...)

	tx := s.hold(slot, db)
	defer tx.Unlock()

	s.slots[slot].hasKept = true
	_ = tx.Set(key, *buf, deadline+s.keepFor.Load()) // without room it is simply gone
	tx.Warm(key, heat)
}

// Changed implements engine.Heir.
func (s *Store) Changed(slot uint16, name []byte) {
	s.Claims(slot, name)
	if !s.slots[slot].hasKept {
		return
	}

	db, key := dbkey.Split(name)
	tx := s.hold(slot, db)
	defer tx.Unlock()

	tx.Invalidate(key)
}

// Forget implements engine.Heir.
func (s *Store) Forget(slot uint16) {
	st := &s.slots[slot]
	st.epoch++
	st.hasKept = false
	s.setNominees(st, nil)
}

// FlushedDB implements engine.Heir.
func (s *Store) FlushedDB(db dbkey.DB) { s.dbEpochs[db].Add(1) }

// Purged implements engine.Heir.
func (s *Store) Purged(slot uint16, prefix engine.Prefix) {
	s.kept.RemoveIf(slot, 0, func(db engine.DB, key []byte, _ uint32) bool { return prefix.Covers(db, key) })
}

// Find describes the expired value of a key that the live engine has just failed to find.
func (s *Store) Find(slot uint16, db dbkey.DB, key []byte) (Value, bool) {
	if !s.slots[slot].hasKept {
		return Value{}, false
	}

	tx := s.hold(slot, db)
	defer tx.Unlock()

	g, found := tx.Glance(key)
	if !found || binary.LittleEndian.Uint32(g.Head()[epochAt:]) != s.epoch(slot, db) {
		return Value{}, false
	}

	head := g.Head()
	v := Value{Deadline: int64(binary.LittleEndian.Uint64(head)), Size: g.Size - headBytes}
	if s.listings.missed(db, key, v.Deadline) {
		tx.Invalidate(key)
		return Value{}, false
	}

	return v, true
}

// Append appends the value that Find has described in the same hold, unless it was evicted since.
func (s *Store) Append(dst []byte, slot uint16, db dbkey.DB, key []byte) (_ []byte, ok bool) {
	tx := s.hold(slot, db)
	defer tx.Unlock()

	from := len(dst)
	dst = tx.AppendValue(dst, key)
	if len(dst) == from {
		return dst, false
	}

	return slices.Delete(dst, from, from+headBytes), true
}
