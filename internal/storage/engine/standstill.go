package engine

// A process can be stopped between any two instructions, and wake when another node has long served its slots. A
// write that was under way is then stored late, and must not pass for newer than what clients have done meanwhile.
// So the change log dates its value by the last moment at which the process was known to run. As a change, which
// outdates the entries of other nodes, it keeps the true time.

// DateWrites takes the function that tells from when a write may be that is stored now. It runs under a shard lock,
// and only while keys are listed. Call DateWrites before any slot is served.
func (e *Engine) DateWrites(date func(now int64) int64) { e.logs.date = date }

// AwaitHolds returns when every hold has ended that began before the call.
func (e *Engine) AwaitHolds() {
	for range e.eachShard {
	}
}

// writtenAt is Change.Written for a value that a client stores now. The shard lock is held.
func (s *shard) writtenAt(m *mutation, now int64) int64 {
	written := now
	if date := s.e.logs.date; date != nil {
		// An earlier time would hide the new value among the withheld ones, and a lock could be taken twice.
		written = min(now, max(date(now), s.slot(m.slot).withheld))
	}

	if m.basis != 0 && (written == now || m.basis < written) {
		return m.basis
	}

	return written
}
