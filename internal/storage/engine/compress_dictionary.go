package engine

import (
	"bytes"
	"encoding/binary"
	"iter"
	"slices"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/storage/engine/internal/training"
)

// A dictionary is current until a better one replaces it, its rule goes, or its database is flushed.
// Then it is retired for good: no shard that has none of its records gets one any more. So whoever
// finds none in each shard, one after the other, may take it out of the table. A reader that has the
// pointer by then can still decode.

const (
	maxDictionaries = 64
	// dictionariesPart is the part of the limit that all dictionaries take at most, as a divisor.
	dictionariesPart = 4

	tendEvery = 1000 // ms
	// After idleRounds an encoder is freed. A draining node, whose heap is at its largest, would evict for it.
	idleRounds = 3
	// A new dictionary has firstRecordWithin to get a record, and payWithin to save more than it takes.
	firstRecordWithin = 5_000 // ms
	payWithin         = 60_000
)

// group is the keys that share a current dictionary.
type group struct {
	rule string
	tag  dbTag
}

// dictionary is a Dictionary in the engine's table. Only its atomic fields change there.
type dictionary struct {
	group
	codec     Dictionary
	id        uint8
	inherited bool // from a warm file
	memory    int64
	born      int64         // ms
	kept      dictionaryUse // its records in the warm file

	retired atomic.Bool
	meter   training.Meter
	idle    atomic.Int64 // rounds of tendDictionaries since it last encoded
}

// dictionaryUse counts the records of a dictionary, and the bytes of their values.
type dictionaryUse struct{ entries, original, stored int64 }

type dictionaryUses [maxDictionaries]dictionaryUse

func (u *dictionaryUse) add(o dictionaryUse) {
	u.entries += o.entries
	u.original += o.original
	u.stored += o.stored
}

func (u dictionaryUse) saved() int64 { return u.original - u.stored }

// decode returns the original value, in room. It returns nil if the bytes are damaged or d is nil.
func (d *dictionary) decode(room, packed []byte, size int) []byte {
	if d == nil || size == 0 {
		return nil
	}

	value, err := d.codec.Decode(room, packed, size)
	if err != nil || len(value) != size {
		return nil
	}
	return value[:size:size]
}

// encode adds the value of a compressed record to b and returns it, or nil if it would be longer than most.
func (d *dictionary) encode(b *batch, typ Type, value []byte, most int) []byte {
	d.idle.Store(0)
	start := len(b.bytes)
	b.bytes = append(b.bytes, byte(typ)<<typeShift, d.id)
	b.bytes = binary.AppendUvarint(b.bytes, uint64(len(value)))
	packed := len(b.bytes)
	b.bytes = d.codec.Encode(b.bytes, value)

	end := len(b.bytes)
	if end-start <= most {
		b.bytes = slices.Grow(b.bytes, len(value)+decodeSlack)
		if bytes.Equal(d.decode(b.bytes[end:], b.bytes[packed:end], len(value)), value) {
			return b.bytes[start:end:end]
		}
	}

	b.bytes = b.bytes[:start]
	return nil
}

// longestUseful returns up to which length the compressed form of a value is worth its reads.
func longestUseful(size int) int { return size - size/leastSaving - extBytes }

// attempt is encode for a value that may as well stay plain. It notes how well the dictionary does.
func (d *dictionary) attempt(b *batch, rules *CompressRules, typ Type, value []byte) []byte {
	most := longestUseful(len(value))
	if rules.Eager {
		most = 2 * len(value)
	}

	stored := d.encode(b, typ, value, most)
	d.meter.Add(len(value), len(stored))
	return stored
}

func (c *compression) dictionaries() []*dictionary {
	if table := c.table.Load(); table != nil {
		return *table
	}
	return nil
}

// present yields the dictionaries of a table without its holes.
func present(table []*dictionary) iter.Seq[*dictionary] {
	return func(yield func(*dictionary) bool) {
		for _, d := range table {
			if d != nil && !yield(d) {
				return
			}
		}
	}
}

// dictionary returns nil for a number that is not in use.
func (c *compression) dictionary(id uint8) *dictionary {
	if table := c.dictionaries(); int(id) < len(table) {
		return table[id]
	}
	return nil
}

// current returns the dictionary for new records of a group, or nil.
func (c *compression) current(of group) *dictionary {
	for _, d := range c.dictionaries() {
		if d != nil && d.group == of && !d.retired.Load() {
			return d
		}
	}
	return nil
}

// publish replaces the table. tableMu is held, or nothing else runs yet.
func (c *compression) publish(table []*dictionary) {
	for len(table) > 0 && table[len(table)-1] == nil {
		table = table[:len(table)-1]
	}

	c.table.Store(&table)
	c.active.Store(len(table) > 0 || c.rules.Load() != nil || c.booked.Load() > 0)
}

func memoryOf(table []*dictionary) (total int64) {
	for d := range present(table) {
		total += d.memory
	}
	return total
}

// affords reports whether a table has room for one more dictionary of that size.
func (e *Engine) affords(table []*dictionary, memory int64) bool {
	hasPlace := len(table) < maxDictionaries || slices.Contains(table, nil)
	return hasPlace && memoryOf(table)+memory <= e.limit.Load()/dictionariesPart
}

// install makes d the current dictionary of its group, unless the epoch of its samples is over.
func (e *Engine) install(d *dictionary, epoch uint64) bool {
	c := &e.compression
	c.tableMu.Lock()
	defer c.tableMu.Unlock()

	if c.epoch.Load() != epoch || !e.affords(c.dictionaries(), d.memory) {
		return false
	}
	if old := c.current(d.group); old != nil {
		old.retired.Store(true)
	}

	table := append(slices.Clone(c.dictionaries()), nil)
	d.id = uint8(slices.Index(table, nil))
	table[d.id] = d
	c.publish(table)
	return true
}

// dictionaryUses adds up the counts of all shards.
func (k Keyspace) dictionaryUses() (all dictionaryUses) {
	for s := range k.eachShard {
		for id := 0; s.uses != nil && id < maxDictionaries; id++ {
			all[id].add(s.uses[id])
		}
	}

	return all
}

// freeDictionaries takes the retired dictionaries without records out of the table.
func (k Keyspace) freeDictionaries() {
	c := &k.e.compression
	var retired []*dictionary
	for d := range present(c.dictionaries()) {
		if d.retired.Load() {
			retired = append(retired, d)
		}
	}
	if len(retired) == 0 {
		return
	}

	uses := k.dictionaryUses()
	c.tableMu.Lock()
	defer c.tableMu.Unlock()

	table := slices.Clone(c.dictionaries())
	for _, d := range retired {
		if uses[d.id].entries == 0 && c.dictionary(d.id) == d {
			table[d.id] = nil
		}
	}
	c.publish(table)
}

// flushDictionaries gives up the dictionaries of the database, or of all, since they contain parts of
// values. A flush calls it before and after its work: first so that no new record keeps them, and then
// for one that was trained meanwhile.
func (k Keyspace) flushDictionaries(all bool) {
	c := &k.e.compression
	if !c.active.Load() {
		return
	}

	c.tableMu.Lock()
	c.epoch.Add(1)
	for d := range present(c.dictionaries()) {
		if all || d.tag == k.tag() {
			d.retired.Store(true)
		}
	}
	c.tableMu.Unlock()

	k.freeDictionaries()
}

// tendDictionaries retires, empties and frees the dictionaries that are of no use any more.
func (c *curator) tendDictionaries() {
	e := c.e
	now := e.now()
	epoch := e.compression.epoch.Load()
	if epoch == c.tendedEpoch && now >= c.tendedAt && now < c.tendedAt+tendEvery {
		return
	}
	c.tendedAt = now
	c.tendedEpoch = epoch

	if table := e.compression.dictionaries(); len(table) > 0 {
		uses := e.Keyspace(nil).dictionaryUses()
		for d := range present(table) {
			c.tend(d, uses[d.id], now)
		}
		e.Keyspace(nil).freeDictionaries()

		for s := range e.eachShard {
			if s.lookAgainAt != 0 && now >= s.lookAgainAt {
				s.lookAgainAt = 0
				s.reopen(false)
			}
		}
	}

	c.book(0)
}

func (c *curator) tend(d *dictionary, use dictionaryUse, now int64) {
	e := c.e
	rules := e.compression.rules.Load()
	age := now - d.born
	pays := use.saved() > d.memory
	if d.idle.Add(1) == idleRounds {
		d.codec.ReleaseEncoder()
	}

	switch {
	case age < firstRecordWithin: // after a start, the rules may have yet to come
	case rules == nil || !slices.Contains(rules.Names, d.rule):
		d.retired.Store(true)
	case rules.Eager, e.trainsAhead() && !e.Full():
	case use.entries == 0, !pays && age >= payWithin && e.Full():
		d.retired.Store(true)
	}
	if !d.retired.Load() {
		return
	}

	// Under a limit that was lowered far, even those that pay may take more than can be booked.
	excessive := memoryOf(e.compression.dictionaries()) > e.limit.Load()/dictionariesPart
	if use.entries > 0 && (!pays || excessive) {
		c.emptying.begin(d, now)
	}
}

// book takes the memory of the dictionaries and of the overdraft from the limit, or gives it back.
// arriving is the saving of entries that a warm file is about to bring.
func (c *curator) book(arriving int64) {
	e := c.e
	all := &e.compression
	table := all.dictionaries()
	memory := memoryOf(table)

	overdraft := int64(0)
	if len(table) > 0 {
		for s := range e.eachShard {
			s.countSaving()
		}
		overdraft = e.wantedOverdraft(all.saved.Load() + arriving)
		if !c.started { // a training on the way must not give their part back
			overdraft = max(overdraft, all.overdraft.Load())
		}
	}
	if memory == all.booked.Load() && overdraft == all.overdraft.Load() {
		return
	}

	e.limitMu.Lock()
	defer e.limitMu.Unlock()

	all.booked.Store(memory)
	all.overdraft.Store(overdraft)
	if !c.started {
		e.ceiling.Store(e.allowed()) // the arena is still being filled from the warm file
	} else if !e.closed.Load() {
		e.enforceLimit(e.policy.Load())
	}

	all.tableMu.Lock()
	defer all.tableMu.Unlock()

	all.publish(all.dictionaries())
}
