package server

// errandState is what a loop owes to Errands.
type errandState struct {
	attending bool
	putOff    bool
	reply     func() // loop.flush, made once
}

// servesAlone tells whether all other loops rest. A loop that shares its thread wakes goroutines cheaply anyway.
func (l *loop) servesAlone() bool {
	return l.loopIndex == 0 && l.poller.MayHold() && (l.loopPool.working.Load() == 1 || len(l.loopPool.loops) == 1)
}

func (l *loop) attend() {
	l.errand.attending = l.srv.errands != nil && l.servesAlone()
	if l.errand.attending {
		l.srv.errands.Attend()
	}
}

// runErrands ends an iteration. last says that no other follows.
func (l *loop) runErrands(last bool) {
	if l.errand.attending || l.errand.putOff {
		l.errand.putOff = l.srv.errands.RunErrands(l.errand.attending && !last, l.errand.reply)
	}
}
