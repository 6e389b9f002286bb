package engine

import "time"

const (
	// sweepEvery is the pause between sweeps that found little.
	sweepEvery = 100 * time.Millisecond
	// maxSleep bounds the wait for a deadline: timers stand still while a machine is suspended.
	maxSleep = time.Minute
)

// sweeper removes expired entries that nobody reads, returns memory that is not used any more,
// and advances the coarse clock. With nothing to do it sleeps until the next change or deadline.
// It ends at Close.
func (e *Engine) sweeper() {
	start := time.Now()
	p := &pacer{e: e, timer: time.NewTimer(sweepEvery), cpuBudget: cpuBudget{now: func() time.Duration { return time.Since(start) }}}
	due := int64(minTime) // unless something changes, there is no work until after this time
	for round := 1; p.sleep(e.sweepPause(), nil); round++ {
		e.rounds.Add(1)
		e.advanceClock()
		if round%clockSweeps == 0 {
			e.clock.stop()
		}
		if changed := e.dirty.Swap(false); changed || due < e.now() {
			due = minTime
			if more := e.maintain(p, changed); !more && !changed {
				due = e.nextDeadline()
				if e.nearQuota(e.promises.Load()) {
					due = min(due, e.now()+1000) // for ageClasses
				}
			}
		}
		e.awaitWork(p, due)
	}
}

func (e *Engine) sweepPause() time.Duration {
	if e.toTick == nil {
		return sweepEvery
	}

	return e.toTick(sweepEvery)
}

// maintain is one round of the sweeper. more says that huge pages are left to be made.
func (e *Engine) maintain(p *pacer, changed bool) (more bool) {
	e.expiredByReads.Store(0)
	p.cpuBudget.rest = p.cpuBudget.now() - p.cpuBudget.ended - p.overslept // a pause is no delay
	p.cpuBudget.begin()
	for more := true; more && !e.closed.Load(); {
		_, more = e.sweepAll(p)
	}
	p.cpuBudget.end()
	e.idleCleaner()
	e.tendCurve()
	e.ageClasses()
	e.arena.Trim(e.used.Load())
	return e.arena.MakeHuge(changed)
}

// awaitWork returns when the sweeper will have work after its next pause, or at Close.
func (e *Engine) awaitWork(p *pacer, due int64) {
	for !e.dirty.Load() && !e.clock.runs() {
		var wait time.Duration
		if due != maxTime {
			next := e.now() + sweepEvery.Milliseconds()
			if due < next || !e.realTime {
				return
			}
			wait = time.Duration(min(uint64(due-next)+1, uint64(maxSleep.Milliseconds()))) * time.Millisecond
		}
		if !p.sleep(wait, e.wakeSweeper) {
			return
		}
	}
}

// nextDeadline returns a time before which no entry expires; maxTime if none has a deadline.
func (e *Engine) nextDeadline() int64 {
	due := int64(maxTime)
	for s := range e.eachShard {
		if s.nextExpiring(due) != 0 {
			due = s.soonest
		}
	}
	return due
}

// modified notes that a record was added, removed or resized. The shard lock is held.
func (s *shard) modified() {
	s.sums.valid = false
	if !s.e.dirty.Load() {
		s.e.markDirty()
	}
}

// markDirty makes the sweeper look at the engine again.
func (e *Engine) markDirty() {
	if !e.dirty.Load() && !e.dirty.Swap(true) {
		e.wakeSweeper.Notify()
		e.onChange.Notify()
	}
}
