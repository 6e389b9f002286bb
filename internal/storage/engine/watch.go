package engine

import (
	"slices"
	"sync/atomic"
)

// Watch notes whether keys were changed since they were added by
// Txn.Watch: by a write, a new deadline, a deletion, expiry, eviction, a flush
// of keys that were there, or because the slot is not served any more. It is
// exact for whoever holds their slots. The zero value watches nothing. It belongs
// to one caller at a time.
type Watch struct {
	keys    []watchedKey
	changed atomic.Bool // set under the lock of any of its shards
}

// Keys returns how many keys are watched. For the caller that owns the Watch.
func (w *Watch) Keys() int { return len(w.keys) }

// Slot returns the slot of the first watched key, 0 without any.
func (w *Watch) Slot() uint16 {
	if len(w.keys) == 0 {
		return 0
	}
	return w.keys[0].slot
}

// watchedKey is a key that somebody watches. Engines do not know which slot a
// key belongs to, so it is a part of the name.
type watchedKey struct {
	slot uint16
	db   DB
	key  string
}

// watches are those of one shard.
type watches map[watchedKey][]watcher

// watcher is one Watch of a key.
type watcher struct {
	w     *Watch
	there bool // the key existed when the watch began: a flush changes it
}

// Watch adds key, which must lie in a slot that is held.
// A key that is watched already stays as it is. Memory beside the limit: the
// key and about 100 bytes; callers bound the number of keys and give them back
// by Unwatch.
func (t *Txn) Watch(w *Watch, key []byte) {
	t.check()
	l, _ := t.live(key)
	s := t.s
	name := watchedKey{t.slot, t.db, string(key)}
	for _, x := range s.watched[name] {
		if x.w == w {
			return
		}
	}
	if s.watched == nil {
		s.watched = watches{}
	}
	s.watched[name] = append(s.watched[name], watcher{w, l != 0})
	w.keys = append(w.keys, name)
}

// Changed says whether one of the keys of w, which lie in slots that are
// held, was changed since it is watched.
func (t *Txn) Changed(w *Watch) bool {
	t.check()
	defer t.Select(t.db)
	for _, name := range w.keys {
		if w.changed.Load() {
			break
		}
		t.Select(name.db)
		t.live([]byte(name.key)) // an expired key goes now, which is a change
	}
	return w.changed.Load()
}

// Unwatch ends w, whose keys lie in slots that are held; it may be used anew.
func (t *Txn) Unwatch(w *Watch) {
	t.check()
	Keyspace{e: t.s.e, held: true}.unwatch(w)
}

// Unwatch is Txn.Unwatch for a caller that holds nothing.
func (e *Engine) Unwatch(w *Watch) { e.Keyspace(nil).unwatch(w) }

func (k Keyspace) unwatch(w *Watch) {
	for _, name := range w.keys {
		s, _ := k.e.at(name.slot)
		k.lock(s)
		if rest := slices.DeleteFunc(s.watched[name], func(x watcher) bool { return x.w == w }); len(rest) > 0 {
			s.watched[name] = rest
		} else {
			delete(s.watched, name)
			if len(s.watched) == 0 {
				s.watched = nil
			}
		}
		k.unlock(s)
	}
	*w = Watch{}
}

// noteChange tells the watches of a key; the shard lock is held.
func (all watches) noteChange(m *mutation) {
	for _, x := range all[watchedKey{m.slot, m.db, string(m.key)}] {
		x.w.changed.Store(true)
	}
}

// noteFlush tells the watches for which a change of many keys is one. there says that the key existed
// when the watch began.
func (all watches) noteFlush(changed func(k watchedKey, there bool) bool) {
	for k, list := range all {
		for _, x := range list {
			if changed(k, x.there) {
				x.w.changed.Store(true)
			}
		}
	}
}

// has reports whether a key has an entry that has not expired.
func (x *index) has(slot uint16, db DB, key string) bool {
	tag, b := x.e.swaps.Load().tagOf(db), []byte(key)
	l, r := x.find(slot, tag, x.e.hash.sum(b)^salt(tag), b)
	return l != 0 && !expired(x.deadline(r), x.e.now())
}
