package protect

import (
	"bytes"
	"math/rand/v2"
	"sync"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/keypattern"
	"github.com/ringcache/ringcache/internal/protocol/protection"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// The sample knows the keys that are loaded. The census knows the others, which a rule for those would
// cover too. It counts a sample of all writes by the shapes of their keys, and adds the shapes of stored keys.

const (
	maxShapes = 4096
	// From maxSiblings shapes on that differ only in their last segment, further ones count as one. Those
	// of locks and counters may be four times as many.
	maxSiblings = 64
	// A picker halves its rate after so many picks within a second.
	censusPicks = 256
	// Counts are halved every halveEvery ms, and a shape is forgotten keepShapes ms after its last use.
	halveEvery = 10 * 60_000
	keepShapes = 7 * 24 * 3600_000
	// A question looks at the next scanKeys stored keys, unless one did so within scanEvery ms.
	scanKeys  = 20_000
	scanEvery = 5000
	// noQuery is, in ms, up to when after its miss a store has had no time to ask a database.
	noQuery = 3
)

// usage is what was seen of the keys of one shape, as members exchange it. The counts are estimates.
type usage struct {
	DB        int     `json:"db"`
	Shape     string  `json:"shape"`
	Example   string  `json:"example"`    // a key; it may be a secret, and is never shown
	Loads     float64 `json:"loads"`      // generously, so that it exceeds the stores of loads outside the sample
	QuickAdds float64 `json:"quick_adds"` // loads that were only a look before SET NX
	// Writes that answered no sampled miss.
	Adds     float64 `json:"adds"`
	Counts   float64 `json:"counts"`
	Rewrites float64 `json:"rewrites"`

	// What grace would make of the values.
	Fit   bool `json:"fit"`   // some may be kept
	Unfit bool `json:"unfit"` // some may not
	High  bool `json:"high"`  // the example is of a key class
}

func (u *usage) add(o usage, times float64) {
	u.Loads += times * o.Loads
	u.QuickAdds += times * o.QuickAdds
	u.Adds += times * o.Adds
	u.Counts += times * o.Counts
	u.Rewrites += times * o.Rewrites
	u.Fit = u.Fit || o.Fit
	u.Unfit = u.Unfit || o.Unfit
	u.High = u.High && o.High
}

// telling reports whether the keys may be locks or counters.
func (u *usage) telling() bool { return u.Adds > 0 || u.Counts > 0 }

// shapeID is a shape, or the parent of some, in a database.
type shapeID struct {
	db   dbkey.DB
	text string
}

type shapeEntry struct {
	usage
	seen int64
}

// picker picks every event while they are few, and some hundreds a second otherwise.
type picker struct {
	mask  atomic.Uint32 // one in mask+1 is picked
	picks atomic.Uint32
}

// pick returns for how many events this one stands, or 0.
func (p *picker) pick() uint32 {
	mask := p.mask.Load()
	if rand.Uint32()&mask != 0 {
		return 0
	}
	if p.picks.Add(1)%censusPicks == 0 {
		p.mask.Store(min(2*mask+1, maxInterval-1))
	}
	return mask + 1
}

func (p *picker) tick() {
	switch picks := p.picks.Swap(0); {
	case picks == 0:
		p.mask.Store(p.mask.Load() / 64)
	case picks < censusPicks/4:
		p.mask.Store(p.mask.Load() / 2)
	}
}

type census struct {
	// Each sort of write has a picker, so that a flood of SETs does not hide a rare lock.
	writes  [protection.NumWrites]picker
	scripts picker
	values  picker

	mu       sync.Mutex
	shapes   map[shapeID]*shapeEntry
	siblings map[shapeID]int // by parentOf
	halved   int64

	scanning sync.Mutex // taken before any lock of the engine
	cursor   uint64
	scanned  int64
}

// PicksScript reports whether the census wants to see the commands of a script.
func (s *Service) PicksScript() bool { return s.census.scripts.pick() > 0 }

// Survey must precede a command that may write. Its keys are held.
func (s *Service) Survey(tx *engine.Txn, db dbkey.DB, cmd *command.Command, args [][]byte) {
	write := protection.WriteOf(cmd.ID, args)
	if write == protection.Touches || !cmd.Flags.Has(command.Write) {
		return
	}
	weight := float64(s.census.writes[write].pick())
	if weight == 0 {
		return
	}

	var room [16]int
	keys := cmd.AppendKeys(room[:0], args)
	for _, k := range keys[:min(len(keys), len(room))] {
		key := args[k]
		var u usage
		switch {
		case write == protection.Counts:
			u.Counts = weight
		case s.awaitsStore(s.place(db, s.o.Engine.Sharding.Slot(key), key)), bytes.Contains(key, []byte(djangoPages)):
		case write == protection.Adds:
			u.Adds = weight
		default:
			// A collection without a TTL may be in the middle of its fill.
			if g, found := glance(tx, db, key); found && (g.Type == engine.TypeString || g.Deadline != 0) {
				u.Rewrites = weight
			}
		}
		s.census.note(db, key, u, s.o.Now())
	}
}

// parentOf returns how many bytes of a shape come before its last segment.
func parentOf(shape []byte) int { return bytes.LastIndexAny(shape, keypattern.Separators) + 1 }

// note adds to what is known of a key's shape. It allocates only for a new one.
func (c *census) note(db dbkey.DB, key []byte, u usage, now int64) {
	c.mu.Lock()
	defer c.mu.Unlock()

	e := c.entry(db, key, u.telling())
	e.add(u, 1)
	e.seen = now
}

// entry returns that of a key's shape, which may be new. The census is locked.
func (c *census) entry(db dbkey.DB, key []byte, telling bool) *shapeEntry {
	var room [4 * maxName]byte
	shape := appendShape(room[:0], key)
	parent := shape[:parentOf(shape)]
	limit := maxSiblings
	if telling {
		limit *= 4
	}

	e := c.shapes[shapeID{db, string(shape)}]
	if e == nil && c.siblings[shapeID{db, string(parent)}] >= limit {
		shape = append(parent, anyRest...)
		e = c.shapes[shapeID{db, string(shape)}]
	}
	if e == nil {
		c.makeRoom()
		e = &shapeEntry{usage: usage{DB: int(db), Shape: string(shape), Example: string(key[:min(len(key), maxName)])}}
		c.shapes[shapeID{db, e.Shape}] = e
		c.siblings[shapeID{db, e.Shape[:len(parent)]}]++
	}

	return e
}

// makeRoom forgets a random shape if the table is full, but seldom one of locks or counters.
func (c *census) makeRoom() {
	if c.shapes == nil {
		c.shapes = map[shapeID]*shapeEntry{}
		c.siblings = map[shapeID]int{}
	}
	if len(c.shapes) < maxShapes {
		return
	}

	tries := 16
	for shape, e := range c.shapes {
		tries--
		if tries == 0 || !e.telling() {
			c.remove(shape)
			return
		}
	}
}

func (c *census) remove(shape shapeID) {
	parent := shapeID{shape.db, shape.text[:parentOf([]byte(shape.text))]}
	delete(c.shapes, shape)
	c.siblings[parent]--
	if c.siblings[parent] == 0 {
		delete(c.siblings, parent)
	}
}

// loaded reports whether keys like this one have ever been seen to be loaded.
func (c *census) loaded(db dbkey.DB, key string) bool {
	shape := appendShape(nil, []byte(key))

	c.mu.Lock()
	defer c.mu.Unlock()

	e := c.shapes[shapeID{db, string(shape)}]
	if e == nil {
		e = c.shapes[shapeID{db, string(shape[:parentOf(shape)]) + anyRest}]
	}
	return e != nil && e.Loads > 0
}

// scanStored adds keys whose writes were not picked, or were made at another node or before a restart.
func (s *Service) scanStored() {
	c := &s.census
	c.scanning.Lock()
	defer c.scanning.Unlock()

	now := s.o.Now()
	if now-c.scanned < scanEvery {
		return
	}
	c.scanned = now
	c.cursor = s.o.Scan(c.cursor, scanKeys, func(name []byte, it engine.Item) {
		db, key := dbkey.Split(name)
		c.note(db, key, usage{Unfit: it.Type != engine.TypeString}, now)
	})
}

func (s *Service) tickCensus() {
	c := &s.census
	c.scripts.tick()
	c.values.tick()
	for i := range c.writes {
		c.writes[i].tick()
	}

	now := s.o.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	if now-c.halved < halveEvery {
		return
	}

	first := c.halved == 0
	c.halved = now
	if first {
		return
	}
	for shape, e := range c.shapes {
		e.add(e.usage, -0.5)
		if now-e.seen > keepShapes {
			c.remove(shape)
		}
	}
}
