package handoff

// Copies are those of this node.
func (r *Runner) Copies() *Copies { return r.b.copies }

// With runs fn under the lock of the barrier. It is for the methods that neither return Asks nor change serving
// bits, such as those about copies. fn must not call the Runner.
func (r *Runner) With(fn func(*Barrier)) {
	r.mu.Lock()
	defer r.mu.Unlock()

	fn(r.b)
}

// Alive tells whether the targets name that process of a member.
func (r *Runner) Alive(p Peer) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.b.alive(p)
}

// Served returns the serving bits as they are between two agreements.
func (r *Runner) Served() (slots Set) {
	r.mu.Lock()
	defer r.mu.Unlock()

	for slot := range uint16(MaxSlots) {
		if r.b.slots.Serving(slot) {
			slots.Add(slot)
		}
	}

	return slots
}

// SetStreams names what sends this node's changes to the holders of its slots. It must be called before the first Adopt.
func (r *Runner) SetStreams(s Streams) {
	r.With(func(b *Barrier) { b.streams = s })
}

// Followed is Barrier.Followed. It takes the lock only if a copy waits for a new owner.
func (r *Runner) Followed(p Peer) Set {
	slots := r.b.copies.SlotsOf(p)
	for slot := range slots.All() {
		if r.b.copies.has(slot, isPassed|isInherited) {
			r.With(func(b *Barrier) { slots = b.Followed(p) })
			break
		}
	}
	return slots
}

// PauseStreams takes all copies from their streams, so that the owners begin anew.
func (r *Runner) PauseStreams() {
	for _, p := range r.b.copies.Senders() {
		r.PauseStream(p)
	}
}

// PauseStream is PauseStreams for one process.
func (r *Runner) PauseStream(p Peer) {
	r.With(func(b *Barrier) {
		for slot := range b.copies.SlotsOf(p).All() {
			b.Pause(p, slot)
		}
	})
}
