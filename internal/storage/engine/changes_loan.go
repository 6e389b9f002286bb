package engine

import "math"

// While a member restarts, the changes of all slots are listed, but its saved entries depend only on those of the
// slots that it has lent. If a full log failed every slot alike, one key too many in each would void them all.
// So lent slots take the room of the others, and after that the room of those that have failed already.

// SetLent says whether another node keeps entries of a slot, which are good only while its changes are listed.
func (e *Engine) SetLent(slot uint16, on bool) {
	s, st := e.hold(slot)
	defer s.unlock()

	st.lent = on
	s.log.shedding = s.log.shedding && on
}

// needsList tells whether entries here or at a lender depend on the slot's list already.
func (st *slotState) needsList() bool {
	return st.lent || st.win != nil || st.withheld != 0 || st.doubted != 0
}

// roomInList tells whether slot i of the shard may list one more key.
func (l *changeLog) roomInList(i int) bool {
	st := &l.slots[i]
	listed := l.e.logs.keys.Load()
	capacity := l.e.listCapacity()

	if l.shedding && !st.needsList() { // it must not fill the room that was made for others
		return listed < capacity/2
	}
	if listed < capacity {
		return true
	}

	st.lent = st.lent && l.shedList()

	return st.lent
}

// shedList makes the changes of one slot unlisted that can do without its list; false if there is none.
func (l *changeLog) shedList() bool {
	l.shedding = true

	for i := range l.slots {
		if l.listed[i].n > 0 && !l.slots[i].needsList() {
			l.trim(i, math.MaxInt64)
			return true
		}
	}

	return false
}
