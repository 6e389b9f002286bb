package protect

import "sync/atomic"

// mark is a fact about a key that outlives its value.
type mark uint32

const (
	hadValue    mark = 1 << iota // so a load that takes long is no sign of a missing row
	crowdLoaded                  // its value answered a miss that several readers shared
	keepsState                   // it was counted in or added like a lock, so nobody would refill it

	allMarks mark = 1<<iota - 1
)

// marks has those of keys under rules. A cell holds a part of a key's ID beside them, and a key simply
// replaces another in its cell. A nil table has none.
type marks [1 << 16]atomic.Uint32

func tagOf(id keyID) mark { return mark(id>>32) &^ allMarks }

func (t *marks) of(id keyID) mark {
	if t == nil {
		return 0
	}
	cell := mark(t[id%keyID(len(t))].Load())
	if cell&^allMarks != tagOf(id) {
		return 0
	}
	return cell & allMarks
}

func (t *marks) has(id keyID, m mark) bool { return t.of(id)&m != 0 }

// change writes only if there is news, because hits call it.
func (t *marks) change(id keyID, set, unset mark) {
	was := t.of(id)
	if now := was&^unset | set; t != nil && now != was {
		t[id%keyID(len(t))].Store(uint32(tagOf(id) | now))
	}
}
