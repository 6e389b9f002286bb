package expired

import (
	"bytes"
	"math"
	"slices"
	"strings"
	"sync"

	"github.com/ringcache/ringcache/internal/lib/glob"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
)

// Applications invalidate by listing keys and deleting what they find, which misses the expired ones. To look
// for those would make each page of a SCAN walk the store. So only the pattern and the time are noted, and a
// value is judged when somebody wants it. That also covers values which had expired, but were not yet swept here.
//
// Each bound errs to one side: it drops further values, and never forgets a listing.

const (
	maxListings = 256
	// neighbours is with how many later listings makeRoom compares each.
	neighbours = 4
	// A longer pattern or key is compared only with the text before the first wildcard.
	maxPattern = 128
	maxMatched = 512
)

// listing is the last time at which a client has looked for some keys.
type listing struct {
	db     dbkey.DB
	anyDB  bool
	prefix string // of all its keys
	rest   string // the pattern for what follows
	at     int64
}

// listings has a lock that comes after those of both engines.
type listings struct {
	mu    sync.RWMutex
	all   []listing // the oldest first
	floor int64     // all keys count as listed then
}

// Listed implements engine.Heir. It allocates only for a new pattern.
func (s *Store) Listed(db dbkey.DB, pattern []byte) {
	prefix, rest := cutLiteral(pattern)

	t := &s.listings
	t.mu.Lock()
	defer t.mu.Unlock()

	for i, l := range slices.Backward(t.all) {
		if l.db == db && !l.anyDB && l.prefix == string(prefix) && l.rest == string(rest) {
			l.at = s.live.Now()
			t.all = append(slices.Delete(t.all, i, i+1), l)
			return
		}
	}

	if len(t.all) == maxListings {
		t.makeRoom(s.live.Now() - s.keepFor.Load())
	}
	t.all = append(t.all, listing{db: db, prefix: string(prefix), rest: string(rest), at: s.live.Now()})
}

// cutLiteral splits a pattern before its first special character.
func cutLiteral(pattern []byte) (prefix, rest []byte) {
	prefix = pattern[:min(len(pattern), maxPattern)]
	if special := bytes.IndexAny(prefix, `*?[\`); special >= 0 {
		prefix = prefix[:special]
	}

	if len(pattern) > maxPattern {
		return prefix, []byte("*")
	}

	return prefix, pattern[len(prefix):]
}

// makeRoom removes a listing from before the oldest value, or else widens one to stand for an earlier one too.
// It takes the two that are most alike, so that a flood of patterns such as user:17:* costs no other keys their grace.
func (t *listings) makeRoom(oldestValue int64) {
	if t.all[0].at < oldestValue {
		t.floor = t.all[0].at // in case grace has been longer, or will be
		t.all = slices.Delete(t.all, 0, 1)
		return
	}

	var earlier, later int
	best := math.MinInt
	for i := range t.all {
		for j := i + 1; j < min(i+1+neighbours, len(t.all)); j++ {
			if likeness := t.all[i].likeness(&t.all[j]); likeness > best {
				best = likeness
				earlier = i
				later = j
			}
		}
	}

	gone := t.all[earlier]
	both := &t.all[later]
	both.prefix = both.prefix[:sharedBytes(gone.prefix, both.prefix)]
	both.rest = "*"
	both.anyDB = both.anyDB || gone.anyDB || both.db != gone.db

	t.all = slices.Delete(t.all, earlier, earlier+1)
}

func (l *listing) likeness(o *listing) int {
	if l.db != o.db {
		return -1
	}

	return sharedBytes(l.prefix, o.prefix)
}

func sharedBytes(a, b string) (n int) {
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}

	return n
}

// missed reports whether a client has looked for a key after its deadline.
func (t *listings) missed(db dbkey.DB, key []byte, deadline int64) bool {
	t.mu.RLock()
	defer t.mu.RUnlock()

	for i := len(t.all) - 1; i >= 0 && t.all[i].at > deadline; i-- {
		if t.all[i].covers(db, key) {
			return true
		}
	}

	return deadline < t.floor
}

func (l *listing) covers(db dbkey.DB, key []byte) bool {
	n := len(l.prefix)
	if (l.db != db && !l.anyDB) || len(key) < n || string(key[:n]) != l.prefix {
		return false
	}

	// As in Redis, stars do not match an empty text by themselves, though they do at the end of a key.
	if len(key) == n {
		return strings.Trim(l.rest, "*") == ""
	}

	return len(key) > maxMatched || glob.Match(l.rest, key[n:])
}
