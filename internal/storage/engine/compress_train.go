package engine

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/storage/engine/internal/training"
)

// curator looks after the dictionaries, and runs the compressors. It is the training.Store of its trainer.
// Whoever does that work holds mu, also over calls of the codec, so that imports wait for a dictionary.
type curator struct {
	mu      sync.Mutex
	e       *Engine
	started bool // New has returned

	epoch   uint64         // in which the running work began
	rules   *CompressRules // by which the segments were examined
	flushes uint64         // of the engine, when the groups began anew

	compressors []compressor
	lags        bool // their last turn has left work

	trainer     training.Trainer[group, *dictionary]
	tendedAt    int64
	tendedEpoch uint64

	emptying     emptying
	expandsAsked atomic.Bool // some shard has keys in partUses.toExpand
}

func (c *curator) init(e *Engine, compressors int) {
	c.e = e
	c.compressors = slices.Repeat([]compressor{{e: e}}, min(max(compressors, 1), len(e.shards)))
	c.trainer.Store = c
	c.trainer.Now = func() int64 { return e.now() } // a warm start may replace the clock
}

// trainsAhead reports whether a dictionary should be ready before it is needed. A writer that would be
// refused can compress, but it cannot train while it holds its shard.
func (e *Engine) trainsAhead() bool {
	return !e.policy.Load().evicts && e.used.Load() >= e.ceiling.Load()/2
}

// work trains a dictionary, or lets each compressor do about so many bytes. It reports whether more may be left.
func (c *curator) work(bytes int, h haste) (more bool) {
	e := c.e
	c.epoch = e.compression.epoch.Load()
	rules := e.compression.rules.Load()
	table := e.compression.dictionaries()
	if rules == nil || !(rules.Eager || e.NearlyFull() || (len(table) == 0 && e.trainsAhead())) {
		c.lags = false
		return false
	}
	if flushes := e.Flushes(); rules != c.rules || flushes != c.flushes {
		c.rules = rules
		c.flushes = flushes
		c.trainer.Reset(rules.Eager, func(of group) bool { return slices.Contains(rules.Names, of.rule) })
		e.examineAnew()
	}

	for d := range present(table) {
		if !d.retired.Load() {
			c.trainer.Watch(d.group, &d.meter, training.Gain(d.kept.original, d.kept.stored))
		}
	}
	if of, due := c.trainer.Due(); due {
		if c.trainer.Train(of) {
			e.examineAnew()
			c.book(0)
		}
		return true
	}

	c.lags = c.runCompressors(bytes, h)
	_, due := c.trainer.Due()
	return c.lags || due
}

// runCompressors divides the shards among all compressors, unless one keeps up.
func (c *curator) runCompressors(bytes int, h haste) (more bool) {
	shards := c.e.shards
	n := len(c.compressors)
	if n == 1 || !c.lags {
		return c.compressors[0].run(shards, c.rules, bytes, h)
	}

	var running sync.WaitGroup
	var unfinished atomic.Bool
	for i := range n {
		running.Go(func() {
			if c.compressors[i].run(shards[i*len(shards)/n:(i+1)*len(shards)/n], c.rules, bytes, h) {
				unfinished.Store(true)
			}
		})
	}

	running.Wait()
	return unfinished.Load()
}

func (c *curator) Affords(memory int64) bool {
	return c.e.affords(c.e.compression.dictionaries(), memory)
}
func (c *curator) Current(of group) *dictionary { return c.e.compression.current(of) }
func (c *curator) Install(d *dictionary) bool   { return c.e.install(d, c.epoch) }

func (c *curator) Sample(of group) (values [][]byte, total int64) {
	db := c.e.swaps.Load().dbOf(of.tag)
	rule := slices.Index(c.rules.Names, of.rule)
	sample := c.e.sampleValues(c.rules, true, func(s *shard, r record) bool { return r.tag() == of.tag && c.rules.Match(db, s.key(r)) == rule })
	return sample.Values, sample.ValueBytes
}

func (c *curator) Make(of group, samples [][]byte) (*dictionary, int64, error) {
	codec, err := c.e.compression.codec.Train(samples)
	if err != nil {
		return nil, 0, err
	}

	d := &dictionary{group: of, codec: codec, memory: int64(codec.Memory()), born: c.e.now()}
	return d, d.memory, nil
}

func (c *curator) StoredBytes(d *dictionary, values [][]byte) (sum int64) {
	b := c.e.newBatch()
	defer c.e.freeBatch(b)

	for _, value := range values {
		var stored []byte
		if d != nil {
			b.reset()
			stored = d.encode(b, TypeString, value, longestUseful(len(value)))
		}
		sum += int64(cmp.Or(len(stored), len(value)))
	}

	return sum
}
