package handoff

import (
	"time"

	"github.com/ringcache/ringcache/internal/lineage"
)

// absence is a time in which this node did not run, as long as it has met no member that
// did: others may have served its slots and vanished, and nobody would know.
type absence struct{ since, back int64 }

// checkAbsence lets everything from before an absence fade if no such member has come.
func (b *Barrier) checkAbsence() {
	if b.away.since != 0 && !b.owning { // it serves nothing, and has asked nobody yet
		b.away.back = b.millis()
	}
	a := b.away
	if a.since == 0 || b.millis()-a.back < lineage.Grace.Milliseconds() {
		return
	}
	b.away = absence{}
	for slot, old := range b.history {
		if old != nil && old.Born < a.back {
			h := old.With(lineage.Gap{At: a.back, Due: a.back + lineage.FadeFor.Milliseconds()})
			b.setHistory(uint16(slot), &h)
		}
	}
}

// Recheck is for a node that may have missed its own removal: it asks every member for all of
// its slots. It serves on unless one of them objects; see Answered. stood is how long the
// process did not run; 0 if it was only cut off.
func (b *Barrier) Recheck(stood time.Duration) []Ask {
	if b.retired || b.cur == nil {
		return nil
	}
	if now := b.millis(); stood > 0 && b.away.since == 0 && b.owning {
		b.away = absence{now - stood.Milliseconds(), now}
	}
	b.mergeReported()
	b.rechecking, b.suspended = true, false
	return b.askEverybody()
}

// suspend stops serving until every member has agreed anew.
func (b *Barrier) suspend() []Ask {
	b.suspended = true
	b.counts.Suspensions++
	b.parkAll()
	return b.askEverybody()
}

func (b *Barrier) askEverybody() []Ask {
	for _, m := range b.cur.Members {
		if m.ID != b.self.ID {
			b.strangers[m.ID] = struct{}{}
		}
	}
	return b.askAnew()
}

// Save ends all serving for good, and describes the branches here for the next process of this node.
func (b *Barrier) Save() *lineage.Report {
	r := &lineage.Report{Now: b.millis(), Started: b.started}
	for slot, h := range b.history {
		if h != nil {
			b.slots.SetServing(uint16(slot), false)
			own := b.branch(uint16(slot), false)
			own.History = own.HeldBy(lineage.Final(b.self.Process()))
			r.Parts = append(r.Parts, lineage.Part{Slot: uint16(slot), Branch: own})
		}
	}
	return r
}

// Restore parks the branches that the process before has saved; clustered says that it had
// other members. Call it before the first Adopt.
func (b *Barrier) Restore(r *lineage.Report, clustered bool) {
	if b.started = r.Started; clustered {
		b.away = absence{r.Now, b.millis()}
	}
	for _, p := range r.Parts {
		h := p.History
		b.setHistory(p.Slot, &h)
		b.slots.AddChanges(p.Slot, p.Changes)
		b.parked[p.Slot] = parkedSlot{stored: true, since: b.now()}
	}
}
