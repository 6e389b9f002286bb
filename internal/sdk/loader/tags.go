package loader

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"iter"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zeebo/xxh3"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/lib/twogen"
)

// Tags.
//
// A tag is a key that holds a random token. An entry records the tokens of its tags, and is served
// only while each tag still has that token. So one DEL invalidates any number of entries, and a tag
// that is evicted, expires or dies with its node does the same: a token never returns.
//
// As with the guard of a key, the token must have been there before the load began. That is
// certain only if this process had seen it by then. A tag that the loader names may be new to it.
// Such an entry records the token 0, which never matches, and so tells the next load which tags to
// look at first.

const (
	tagPrefix = "#tag:" // no cache's name begins so
	maxTags   = 64      // of an entry
	maxTag    = 256     // bytes

	// A tag lives for at least this long, and twice as long as its entries. Fills renew it.
	leastTagLife = 24 * time.Hour

	sightingBytes    = 4 << 20 // of a generation
	sightingOverhead = 128
	tagStripes       = 4096
)

func checkTag(tag string) error {
	if tag == "" || len(tag) > maxTag {
		return fmt.Errorf("%w: the tag %.64q has %d bytes; it must have 1 to %d", errs.ErrConfig, tag, len(tag), maxTag)
	}
	return nil
}

// tagList is the tags of an entry as they are stored: for each, the length of its name as a uvarint,
// the name, and 8 bytes of its token.
type tagList []byte

func (t tagList) add(tag string, token uint64) tagList {
	t = append(binary.AppendUvarint(t, uint64(len(tag))), tag...)
	return binary.BigEndian.AppendUint64(t, token)
}

func (t tagList) valid() bool {
	for n := 0; len(t) > 0; n++ {
		_, rest, ok := sized(t)
		if !ok || len(rest) < 8 || n == maxTags {
			return false
		}
		t = rest[8:]
	}
	return true
}

// all yields the tags of a valid list with their tokens.
func (t tagList) all() iter.Seq2[string, uint64] {
	return func(yield func(string, uint64) bool) {
		for rest := []byte(t); len(rest) > 0; rest = rest[8:] {
			var tag []byte
			tag, rest, _ = sized(rest)
			if !yield(string(tag), binary.BigEndian.Uint64(rest)) {
				return
			}
		}
	}
}

// tokenOf returns the token of a tag whose key holds data; 0 if it holds nothing.
func tokenOf(data []byte) uint64 {
	if data == nil {
		return 0
	}
	return max(xxh3.Hash(data), 1)
}

func matches(data []byte, token uint64) bool { return token != 0 && tokenOf(data) == token }

// tagBook is what a process knows about tags.
type tagBook struct {
	// invalidated has the tick at which this process last invalidated a tag, by its hash.
	invalidated [tagStripes]atomic.Uint64

	mu        sync.Mutex
	sightings twogen.Map[sighting]
}

type sighting struct {
	token   uint64
	tick    uint64    // by which the tag had the token
	expires time.Time // as this process last set it; zero if it has not
}

func (b *tagBook) stripe(tag string) *atomic.Uint64 {
	return &b.invalidated[xxh3.HashString(tag)%tagStripes]
}

// invalidatedAfter tells whether this process may have invalidated one of the tags after a tick.
func (b *tagBook) invalidatedAfter(tags tagList, tick uint64) bool {
	for tag := range tags.all() {
		if b.stripe(tag).Load() > tick {
			return true
		}
	}
	return false
}

func (b *tagBook) noteInvalidation(tag string, tick uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.stripe(tag).Store(max(b.stripe(tag).Load(), tick))
}

// saw notes a token, and returns all that is known of it.
func (b *tagBook) saw(tag string, s sighting) sighting {
	b.mu.Lock()
	defer b.mu.Unlock()
	if known, _ := b.sightings.Get(tag); known.token == s.token {
		s.tick, s.expires = min(s.tick, known.tick), cmp.Or(s.expires, known.expires)
	}
	b.sightings.Put(tag, s, len(tag)+sightingOverhead)
	return s
}

// tagState is what readTags found.
type tagState struct {
	sighting
	Reply
}

// readTags reads tags past all near caches.
func (r *Runtime) readTags(ctx context.Context, wanted map[string]*tagState, leeway Leeway) {
	var keys []string
	for tag := range wanted {
		keys = append(keys, tagPrefix+tag)
	}
	for _, op := range r.readAll(ctx, keys, leeway) {
		wanted[op.Key[len(tagPrefix):]] = &tagState{Reply: op.Reply}
	}
}

// establish finds the tokens of tags for entries of the given life. It makes those that are missing, and
// renews those that might expire first. A tag without a token has an error, unless it was deleted again.
func (r *Runtime) establish(ctx context.Context, tags map[string]*tagState, life time.Duration) {
	if len(tags) == 0 {
		return
	}
	r.readTags(ctx, tags, Leeway{})
	now, ttl := r.advance(), max(2*life, leastTagLife)
	var ops []Op
	for tag, t := range tags {
		op := Op{Verb: Swap, Key: tagPrefix + tag, Old: t.Data, Value: t.Data, TTL: ttl}
		switch {
		case t.Err != nil:
		case t.Data == nil:
			op.Value = fmt.Appendf(nil, "%016x", rand.Uint64())
			if t.Foreign {
				op.Verb = Write
			}
			ops = append(ops, op)
		default:
			t.sighting = r.tags.saw(tag, sighting{token: tokenOf(t.Data), tick: now.tick})
			if t.expires.Sub(now.time) < ttl*3/4 {
				ops = append(ops, op)
			}
		}
	}
	r.do(ctx, ops)
	raced := map[string]*tagState{}
	for _, op := range ops {
		tag := op.Key[len(tagPrefix):]
		switch {
		case op.Stored:
			tags[tag].sighting = r.tags.saw(tag, sighting{tokenOf(op.Value), r.advance().tick, now.time.Add(ttl)})
		case op.Old != nil: // the token that was read is good enough
		case op.Err != nil:
			tags[tag].Reply = op.Reply
		default:
			raced[tag] = nil
		}
	}
	r.readTags(ctx, raced, Leeway{})
	for tag, t := range raced {
		if t.Data != nil {
			t.sighting = r.tags.saw(tag, sighting{token: tokenOf(t.Data), tick: r.advance().tick})
		}
	}
	maps.Copy(tags, raced)
}

// checkTags makes misses of the entries whose tags have changed.
func (c *Cache[K, V]) checkTags(ctx context.Context, all []*request[K, V], leeway Leeway) {
	tags := map[string]*tagState{}
	for _, q := range all {
		for tag := range q.seen.tags.all() {
			tags[tag] = nil
		}
	}
	c.rt.readTags(ctx, tags, leeway)
	for _, q := range all {
		l := &q.seen
		var unknown *tagState
		for tag, token := range l.tags.all() {
			t := tags[tag]
			l.copy = l.copy || t.Copy
			if t.Err != nil {
				unknown = t
				continue
			}
			c.heard(t.Node, q.began.time)
			if !matches(t.Data, token) {
				// The tags stay, as a hint for the load.
				*l = lookup{raw: l.raw, side: l.side, copy: l.copy, lost: l.lost, answer: answer{node: l.node, tags: l.tags}}
				c.tagChanged(q, tag)
			}
		}
		if unknown != nil && l.state != missing {
			*l = failure(unknown.Reply)
		}
	}
}

// tagChanged forgets the value of q, unless the tag may just have died with its node.
func (c *Cache[K, V]) tagChanged(q *request[K, V], tag string) {
	lost := c.rt.absences.lossOfKey(tagPrefix + tag)
	q.seen.lost = later(q.seen.lost, lost)

	if m, _ := c.recall(q.name); c.MaxStale == 0 || !m.mayBeLost(lost) {
		c.rt.memory.drop(q.name)
	}
}

// nearTagsHold is checkTags for an entry of the near cache. Its tags may come from there too, and
// lag as it may.
func (c *Cache[K, V]) nearTagsHold(ctx context.Context, tags tagList) bool {
	for tag, token := range tags.all() {
		var data []byte
		e, ok := c.nearEntry(ctx, c.hotKey(ctx, tagPrefix+tag))
		if e != nil && !ok {
			_, ok = e.Await(ctx, time.Now())
		}
		if ok {
			data, _ = e.Data()
		} else if e == nil {
			data = c.rt.read(ctx, tagPrefix+tag, time.Now(), Leeway{Near: true}).Data
		}
		if !matches(data, token) {
			return false
		}
	}
	return true
}

// prepareTags establishes the tags that are known before a load: those of the key and the call, and
// those of the entry that it replaces.
func (c *Cache[K, V]) prepareTags(ctx context.Context, flights []*flight[K, V]) {
	tags, life := map[string]*tagState{}, time.Duration(0)
	for _, f := range flights {
		f.entry = c.entryOf(f.key, f.call.Entry)
		if _, err := c.validate(f.entry); err != nil || f.seen.state == failed {
			continue
		}
		for _, tag := range f.entry.Tags {
			tags[tag] = nil
		}
		for tag := range f.seen.tags.all() {
			tags[tag] = nil
		}
		life = max(life, c.lifeOf(f.entry))
	}
	c.rt.establish(ctx, tags, life)
}

// stampTags gives rows the tokens that their tags had by the tick before, and still have.
func (c *Cache[K, V]) stampTags(ctx context.Context, rows []row, before uint64) {
	tags, life := map[string]*tagState{}, time.Duration(0)
	for i := range rows {
		if r := &rows[i]; r.err == nil && r.refused == nil {
			for _, tag := range r.Tags {
				tags[tag] = nil
			}
			life = max(life, c.lifeOf(r.Entry))
		}
	}
	var asked uint64
	if len(tags) > 0 {
		asked = c.rt.advance().tick
	}
	c.rt.establish(ctx, tags, life)
	for i := range rows {
		r := &rows[i]
		r.tagsAsOf = math.MaxUint64
		for _, tag := range r.Tags {
			t, token := tags[tag], uint64(0)
			switch {
			case t == nil:
			case t.Err != nil:
				r.refused, r.node = t.Err, t.Node
			case t.tick < before:
				token = t.token
			}
			r.tags, r.tagsAsOf = r.tags.add(tag, token), min(r.tagsAsOf, asked)
			if token == 0 {
				r.tagsAsOf = 0
			}
		}
	}
}

// lifeOf returns for how long the server keeps an entry at most.
func (c *Cache[K, V]) lifeOf(e Entry) time.Duration {
	return min(cmp.Or(e.TTL, c.TTL), maxLife/2) + min(c.StaleIfError, maxLife/4)
}

// InvalidateTags deletes tags and returns the failures by stored key.
func (c *Cache[K, V]) InvalidateTags(ctx context.Context, tags []string) (failures map[string]error, err error) {
	var names []string
	for _, tag := range slices.Compact(slices.Sorted(slices.Values(tags))) {
		bad := checkTag(tag)
		err = cmp.Or(err, bad)
		if bad == nil {
			names = append(names, tagPrefix+tag)
		}
	}
	return c.removeTwice(ctx, names), err
}
