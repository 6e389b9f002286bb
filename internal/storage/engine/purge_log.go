package engine

import (
	"cmp"
	"slices"
	"sync"

	"github.com/ringcache/ringcache/internal/protocol/changes"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/storage/keylog"
)

// The change log has a purge as one record, however many keys it has removed.
// Lists of purges are immutable, since most slots share theirs.

const (
	// MaxPurges is how many purges a list keeps apart. Beyond that the oldest two of a database become
	// one, with the beginning that their prefixes have in common: that removes more, never less. So a
	// list can have one more for each database.
	MaxPurges = 64
	// recentPurges is for how long RecentPurges has one: as long as a vanished member is looked for.
	recentPurges = 3600 * 1000 * keylog.StampsPerMilli
)

// Prefix stands for the keys of a database that begin with a text.
type Prefix struct {
	DB   DB
	Text string
}

// Covers reports whether a key is one of them.
func (p Prefix) Covers(db DB, key []byte) bool {
	return db == p.DB && len(key) >= len(p.Text) && string(key[:len(p.Text)]) == p.Text
}

// Purge says when the keys of a prefix were removed.
type Purge struct {
	Prefix
	At Stamp
}

// Scope names the keys of a prefix in a History.
func (p Prefix) Scope() changes.Scope {
	return changes.Scope(dbkey.Whole(p.DB)) + changes.Scope(p.Text)
}

// PrefixOf reverses Prefix.Scope.
func PrefixOf(s changes.Scope) Prefix {
	db, text := dbkey.Split(string(s))
	return Prefix{db, text}
}

// Removal is the purge as a History has it.
func (p Purge) Removal() changes.Removal { return changes.Removal{Scope: p.Scope(), Stamp: p.At} }

// JoinPurges returns the latest purge of each prefix, the oldest first. It changes neither list, and
// may return one of them.
func JoinPurges(a, b []Purge) []Purge {
	switch {
	case len(a) == 0:
		return b
	case len(b) == 0 || slices.Equal(a, b):
		return a
	}
	latest := make(map[Prefix]Stamp, len(a)+len(b))
	for _, p := range slices.Concat(a, b) {
		latest[p.Prefix] = max(latest[p.Prefix], p.At)
	}
	all := make([]Purge, 0, len(latest))
	for prefix, at := range latest {
		all = append(all, Purge{prefix, at})
	}
	slices.SortFunc(all, func(x, y Purge) int {
		return cmp.Or(cmp.Compare(x.At, y.At), cmp.Compare(x.DB, y.DB), cmp.Compare(x.Text, y.Text))
	})
	for i := 0; len(all) > MaxPurges && i < len(all); {
		next := slices.IndexFunc(all[i+1:], func(p Purge) bool { return p.DB == all[i].DB })
		if next < 0 {
			i++
			continue
		}
		later := &all[i+1+next]
		later.Text = commonBeginning(later.Text, all[i].Text)
		all = slices.Delete(all, i, i+1)
	}
	return all
}

func commonBeginning(a, b string) string {
	n := 0
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return a[:n]
}

// purgesOf returns the purges of slot i of the shard.
func (l *changeLog) purgesOf(i int) []Purge {
	if l.purges == nil {
		return nil
	}
	return l.purges[i]
}

func (l *changeLog) setPurges(i int, list []Purge) {
	if l.purges == nil && len(list) > 0 {
		l.purges = make([][]Purge, len(l.slots))
	}
	if l.purges != nil {
		l.purges[i] = list
	}
}

// addPurges adds purges that were made elsewhere to slot i of the shard.
func (l *changeLog) addPurges(i int, list []Purge) {
	if own := l.purgesOf(i); len(own) > 0 && len(list) > 0 {
		l.setPurges(i, l.e.logs.purges.join(own, list))
	} else if len(list) > 0 {
		l.setPurges(i, list)
	}
}

// purgeLog is what the shards share about purges.
type purgeLog struct {
	mu     sync.Mutex // the last lock to be taken
	recent []Purge
	latest []Purge               // see listOf
	joined map[[2]*Purge][]Purge // the latest results of join, by the first elements of its arguments
}

// maxJoined bounds purgeLog.joined.
const maxJoined = 64

// join is JoinPurges for lists that are not empty, with one result for all slots that have the same two.
func (l *purgeLog) join(a, b []Purge) []Purge {
	l.mu.Lock()
	defer l.mu.Unlock()
	pair := [2]*Purge{&a[0], &b[0]}
	if l.joined[pair] == nil {
		if l.joined == nil || len(l.joined) == maxJoined {
			l.joined = map[[2]*Purge][]Purge{}
		}
		l.joined[pair] = JoinPurges(a, b)
	}
	return l.joined[pair]
}

// RecentPurges returns the purges of the last hour that this engine has made or heard of, in whichever
// slots. They stand in for a slot's own list when that has vanished with its node.
func (e *Engine) RecentPurges() []Purge { return e.AddRecentPurges(nil) }

// AddRecentPurges adds to RecentPurges, and returns them.
func (e *Engine) AddRecentPurges(list []Purge) []Purge {
	l, since := &e.logs.purges, e.stamp()-recentPurges
	l.mu.Lock()
	defer l.mu.Unlock()
	l.recent = JoinPurges(l.recent, list)
	if old := func(p Purge) bool { return p.At < since }; slices.ContainsFunc(l.recent, old) {
		l.recent = slices.DeleteFunc(slices.Clone(l.recent), old)
	}
	return l.recent
}

// listOf returns a list of one purge. Slots that have it at the same stamp get the same list.
func (l *purgeLog) listOf(p Purge) []Purge {
	l.mu.Lock()
	defer l.mu.Unlock()

	if (len(l.latest) == 0) || (l.latest[0] != p) {
		l.latest = []Purge{p}
	}
	return l.latest
}

// trimPurges makes the purges of slot i of the shard unlisted, once all of them are from before a stamp.
func (l *changeLog) trimPurges(i int, before Stamp) {
	list := l.purgesOf(i)
	if (len(list) > 0) && (list[len(list)-1].At < before) {
		l.unlisted[i] = max(l.unlisted[i], list[len(list)-1].At)
		l.setPurges(i, nil)
	}
}
