package engine

import "github.com/ringcache/ringcache/internal/storage/keylog"

// A process can be stopped between any two instructions, and wake when another node has long served its slots. A
// write that was under way is then stored late, and must not pass for newer than what clients have done meanwhile.
// So the change log dates its value by the last moment at which the process was known to run. As a change, which
// outdates the entries of other nodes, it keeps the true time. And it is listed, although nobody has had the time to ask
// for that. Unlisted, it would put the whole slot of the stand-in in doubt.

// briefPause is a time between two changes of a slot, in ms, that no standstill fits into.
const briefPause = 1000

// DateWrites takes the function that tells from when a write may be that is stored now. It runs under a shard lock.
// Call DateWrites before any slot is served.
func (e *Engine) DateWrites(date func(now int64) int64) { e.logs.date = date }

// followsStandstill tells whether a change of slot i of the shard was let in before a standstill. A busy slot need not ask.
func (l *changeLog) followsStandstill(i int, stamp Stamp, now int64) bool {
	return (stamp-l.unlisted[i] >= briefPause*keylog.StampsPerMilli) && (l.e.logs.date != nil) && (l.e.logs.date(now) < now)
}

// AwaitHolds returns when every hold has ended that began before the call.
func (e *Engine) AwaitHolds() {
	for s := range e.eachShard {
		s.log.awaited = e.now()
	}
}

// rewindLateEdit tells whether the hold is an edit from before a standstill in which an entry's deadline has passed.
// If so, it sets the hold's time back into the entry's life, as if the clock had been read before the process stopped.
// A miss would count as a change, and remove the entry from a stand-in that has renewed it all along.
func (s *shard) rewindLateEdit(deadline, now int64) bool {
	date := s.e.logs.date
	if !s.holder().edits || (date == nil) {
		return false
	}

	// Whatever takes the shard after AwaitHolds was let in after the standstill.
	awake := date(now)
	if (deadline < awake) || (s.log.awaited > awake) {
		return false
	}

	// The process may have run for a moment longer than is known, and a renewal must not end before an earlier one.
	s.txn.now = min(deadline, awake+briefPause)

	return true
}

// begunAt returns the stamp from which a value counts that a client stores anew. stamp and now are the present.
// The shard lock is held.
func (s *shard) begunAt(m *mutation, stamp Stamp, now int64) Stamp {
	begun := stamp
	if date := s.e.logs.date; date != nil {
		// An earlier time would hide the new value among the withheld ones, and a lock could be taken twice.
		begun = max(stamp-Stamp(now-date(now))*keylog.StampsPerMilli, s.slot(m.slot).withheld)
	}

	if m.basis != 0 {
		begun = min(begun, m.basis)
	}
	return min(begun, stamp)
}
