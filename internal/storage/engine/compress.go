package engine

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
)

// A nearly full engine compresses values before it evicts any.
//
// Goal: more entries in the same memory, and no other difference. Every caller gets the original
// bytes and sizes, and no consumer of mutations hears that a value was compressed.
//
// Clients' writes are stored as they come. The compressor follows them through the closed segments
// (compress_pass.go), and trains a dictionary for each rule and database (compress_train.go). It has
// no goroutine of its own. It runs for whoever calls Compress, would be refused (tidy.go), or brings entries from
// elsewhere, because those would otherwise displace several times their final size (compress_write.go).
//
// Invariants:
//   - A dictionary stays in the table while any record names it (compress_dictionary.go).
//   - A value is stored compressed only after it was decoded and compared.
//   - Locks are taken in this order: curator.mu, limitMu, a shard, compression.tableMu.

const (
	// CompressedOverhead is what a compressed row takes beside the output of Dictionary.Encode.
	CompressedOverhead = extBytes + lengthAt + 2

	// A value below minCompressed gains next to nothing, and one above maxCompressed would take more
	// than a millisecond to read.
	minCompressed      = 64
	minCompressedEager = 4
	maxCompressed      = 1 << 20

	// leastSaving is the part of a value that compression has to save, as a divisor.
	leastSaving = 8
	// nearlyFullPart is the part of the memory that a nearly full engine has free at most, as a divisor.
	nearlyFullPart = 8
	// sliceBytes is the work of one call of Compress: about a millisecond.
	sliceBytes = 64 << 10
)

// Codec makes dictionaries. The engine calls it from one goroutine at a time, without a shard lock.
type Codec interface {
	// Train gets up to 1,000 samples and about 1 MiB. Imports wait for it.
	Train(samples [][]byte) (Dictionary, error)
	// Load is the inverse of Dictionary.Bytes. It may keep stored.
	Load(stored []byte) (Dictionary, error)
}

// Dictionary compresses values. It is called concurrently, also under shard locks, and must keep no argument.
type Dictionary interface {
	// Encode appends the compressed form of value to dst.
	Encode(dst, value []byte) []byte
	// Decode appends the original of size bytes to dst, which has room for it and some more.
	Decode(dst, packed []byte, size int) ([]byte, error)
	// Bytes returns the form that a warm file keeps.
	Bytes() []byte
	// Memory is how many bytes the engine takes from its limit for the dictionary.
	Memory() int
	// ReleaseEncoder says that Encode was not called for a while.
	ReleaseEncoder()
}

// CompressRules say which keys may be compressed, and which share a dictionary. They are immutable.
type CompressRules struct {
	// Names tie dictionaries to their rules over changes and restarts.
	Names []string
	// Match returns a position in Names, or -1. It runs under shard locks, and must not keep key.
	Match func(db DB, key []byte) int
	// Eager is for tests. It compresses whatever the memory, the heat and the gain, and new values at once.
	Eager bool
}

// takes reports whether a value of that size may be compressed. rules may be nil.
func (rules *CompressRules) takes(size int) bool {
	if size < minCompressed {
		return rules != nil && rules.Eager && size >= minCompressedEager
	}

	return size <= maxCompressed
}

// compression is the engine's state for it.
type compression struct {
	codec  Codec
	active atomic.Bool // there are rules or dictionaries
	rules  atomic.Pointer[CompressRules]
	table  atomic.Pointer[[]*dictionary] // immutable, by their numbers; it may have holes

	tableMu sync.Mutex    // serialises changes of rules, table and active
	epoch   atomic.Uint64 // counts flushes and changes of rules, which outdate a training under way

	booked    atomic.Int64 // bytes of the limit that the dictionaries take
	overdraft atomic.Int64 // see Engine.overdraft
	debt      atomic.Int64 // see CatchUp
	gaveUpAt  atomic.Int64 // when a writer last waited in vain; see tidyRest

	saved   atomic.Int64 // see countSaving
	damaged atomic.Int64

	curator curator
}

// SetCompressRules replaces the rules; nil stands for none. They have no effect without Options.Codec.
// Entries of a rule that is gone stay compressed while that saves memory.
func (e *Engine) SetCompressRules(rules *CompressRules) {
	c := &e.compression
	if c.codec == nil || (rules != nil && len(rules.Names) == 0) {
		rules = nil
	}

	c.tableMu.Lock()
	defer c.tableMu.Unlock()

	c.rules.Store(rules)
	c.epoch.Add(1)
	c.publish(c.dictionaries())
}

// Compressing reports whether there are rules or dictionaries. Otherwise Compress has nothing to do.
func (e *Engine) Compressing() bool { return e.compression.active.Load() }

// DictionaryBytes returns how much of the limit is kept for dictionaries, which lie on the Go heap.
func (e *Engine) DictionaryBytes() int64 { return e.compression.booked.Load() }

// NearlyFull reports whether so much memory is used that values are compressed.
func (e *Engine) NearlyFull() bool {
	ceiling := e.ceiling.Load()
	return e.used.Load() >= ceiling-ceiling/nearlyFullPart
}

// Compress does about a millisecond of the compressor's work, or trains one dictionary. more says
// that it should be called again soon. No shard lock may be held.
func (e *Engine) Compress() (more bool) {
	if !e.Compressing() || e.closed.Load() {
		return false
	}

	c := &e.compression.curator
	c.mu.Lock()
	defer c.mu.Unlock()

	c.tendDictionaries()
	expanding := c.expandSome()
	return c.work(sliceBytes, leisurely) || expanding
}

// CompressStats describes what is compressed, copies included.
type CompressStats struct {
	Rules           []CompressedRule // those that have a dictionary, by name
	DictionaryBytes int64            // taken from the memory limit
	Trainings       int64
	Rejected        int64 // of Trainings, those that failed or gained too little
	Damaged         int64 // entries that were dropped because they could not be decoded
}

// CompressedRule counts the compressed entries of a rule, and the bytes of their values.
type CompressedRule struct {
	Name                                string
	Dictionaries                        int
	Entries, OriginalBytes, StoredBytes int64
}

// CompressStats locks one shard after the other, if there is any dictionary.
func (e *Engine) CompressStats() CompressStats {
	c := &e.compression
	stats := CompressStats{Trainings: c.curator.trainer.Trainings.Load(), Rejected: c.curator.trainer.Rejected.Load(), Damaged: c.damaged.Load()}
	table := c.dictionaries()
	if len(table) == 0 {
		return stats
	}

	uses := e.Keyspace(nil).dictionaryUses()
	for d := range present(table) {
		at, known := slices.BinarySearchFunc(stats.Rules, d.rule, func(r CompressedRule, name string) int { return cmp.Compare(r.Name, name) })
		if !known {
			stats.Rules = slices.Insert(stats.Rules, at, CompressedRule{Name: d.rule})
		}

		rule := &stats.Rules[at]
		rule.Dictionaries++
		rule.Entries += uses[d.id].entries
		rule.OriginalBytes += uses[d.id].original
		rule.StoredBytes += uses[d.id].stored
		stats.DictionaryBytes += d.memory
	}

	return stats
}
