package handoff

import (
	"slices"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
)

// standstill is a time in which this process did not run, and that no member has confirmed.
type standstill struct {
	since int64
	// unheard are the processes that may have served in its place, and whose warm files are not back; filed are the others.
	unheard, filed []uint64
}

// noteStandstill adds one that began at a time.
func (b *Barrier) noteStandstill(since int64) {
	if len(b.standstill.unheard) == 0 || b.isConfirmed(nodeOf(b.self), b.standstill.since) {
		b.standstill = standstill{since: since, filed: []uint64{b.self.Process()}}
	}
	for _, m := range b.cur.Members {
		b.standstill.await(m.Process())
	}
}

func (s *standstill) await(process uint64) {
	if !slices.Contains(s.filed, process) && !slices.Contains(s.unheard, process) {
		s.unheard = append(slices.Clip(s.unheard), process)
	}
}

// confirmByFile notes that a member has come back with a warm file. No restarted member can confirm a
// standstill, but all of them together can.
func (b *Barrier) confirmByFile(p Peer, r *reconcile.Roster) {
	s := &b.standstill
	if r == nil || !slices.Contains(s.unheard, r.Last.Process) {
		return
	}
	s.filed = append(slices.Clip(s.filed), r.Last.Process)
	s.unheard = slices.DeleteFunc(slices.Clone(s.unheard), func(process uint64) bool { return process == r.Last.Process })
	for _, process := range r.Last.Members {
		s.await(process)
	}
	if len(s.unheard) == 0 {
		b.survivors = slices.DeleteFunc(slices.Clone(b.survivors), func(e survivor) bool { return e.node == nodeOf(p) && e.since > s.since })
		b.confirmBy(p, s.since)
	}
}
