package handoff

// Copies are those of this node.
func (r *Runner) Copies() *Copies { return r.b.copies }

// AcceptCopies is Barrier.AcceptCopies.
func (r *Runner) AcceptCopies(p Peer, slot uint16, second bool) (why string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.b.AcceptCopies(p, slot, second)
}

// Alive tells whether the targets name that process of a member.
func (r *Runner) Alive(p Peer) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.b.alive(p)
}

// SetSyncer says who knows which copies at a taker are the latest. It must be called
// before the first Adopt.
func (r *Runner) SetSyncer(s Syncer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.b.syncer = s
}

// EndCopies is Barrier.EndCopies.
func (r *Runner) EndCopies(p Peer, slot uint16) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.b.EndCopies(p, slot)
}

// Sealable is Barrier.Sealable.
func (r *Runner) Sealable() map[uint16]int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.b.Sealable()
}

// SealCopies is Barrier.SealCopies.
func (r *Runner) SealCopies(p Peer, slot uint16, born int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.b.SealCopies(p, slot, born)
}

// DropCopies drops the copies of slots for which keep returns false; owned says
// that their process is the owner of the slot in the targets.
func (r *Runner) DropCopies(keep func(slot uint16, of Peer, owned bool) bool) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.b.DropCopies(func(slot uint16, of Peer) bool { return keep(slot, of, r.b.Owns(of, slot)) })
}
