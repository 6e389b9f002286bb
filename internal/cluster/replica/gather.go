package replica

// A writer only notes its change in the engine's logs. Changes gather there for a moment, and then each
// receiver that has some is woken.

// wake has the changes sent within gatherFor. The writer sets the timer itself:
// waking a goroutine for that would cost a thread's wake-up for every Batch.
func (s *Streams) wake() {
	if !s.gathering.Load() && !s.gathering.Swap(true) && !s.errand.attended.Load() {
		s.setTimer()
	}
}

// setTimer never puts off a pass that is due.
func (s *Streams) setTimer() {
	if !s.timed.Swap(true) {
		s.gathered.Reset(gatherFor)
	}
}

// passOverReceivers has the changes sent that have gathered. It ends at Close.
func (s *Streams) passOverReceivers() {
	for {
		select {
		case <-s.gathered.C:
		case <-s.ctx.Done():
			return
		}

		// Before the pass: what that misses brings about another.
		s.timed.Store(false)
		s.gathering.Store(false)

		for _, t := range s.plan.Load().receivers {
			t.kickIfDue()
		}
	}
}

// route has the engine log the changes that the plan's receivers need. mu is held.
func (s *Streams) route() {
	p := s.plan.Load()
	on := (len(p.receivers) > 0) && !s.closed

	if on {
		s.eng.Route(p.routes(s.wake))
		s.passer.Do(func() { s.wg.Go(s.passOverReceivers) })
	} else {
		s.eng.Route(nil)
	}

	if s.routed.Swap(on) != on {
		s.eng.SampleHits(on)
	}
}
