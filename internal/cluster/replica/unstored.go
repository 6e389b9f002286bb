package replica

import (
	"time"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

// An acknowledgement says that a change has arrived, which is all that health, handovers and saves
// need: no older value is left. WAIT promises more. So a receiver also says when it had no room for a
// value, and how long ago that was written at the least. Where copies have no share of the memory, one
// that was evicted counts as well, since they may go a moment after they came.
//
// Nobody notes which client has written which key. A receiver therefore does not count for a client
// if it lacks any write of the time in question.

// unstored is what an owner knows of the writes that one receiver lacks.
type unstored struct {
	report    uint64 // the number of the latest report, among those of all receivers; 0: none
	writtenAt int64  // ms: none of them was made later
}

// Mark is a moment in the stream of writes. The zero value is before all.
type Mark struct {
	reports uint64 // tells what was known already from what is learnt in the same millisecond
	at      int64  // ms
}

// Mark returns the present moment.
func (s *Streams) Mark() Mark { return Mark{s.reports.Load(), s.eng.Now()} }

// MarkAgo returns an earlier one.
func (s *Streams) MarkAgo(d time.Duration) Mark { return Mark{at: s.eng.Now() - d.Milliseconds()} }

// noteUnstored notes that the receiver lacks a write that was made no later than a time.
func (t *target) noteUnstored(writtenAt int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.unstored = unstored{t.s.reports.Add(1), max(t.unstored.writtenAt, writtenAt)}
}

// noteLeftOut is noteUnstored for a value that the sender has given up on.
func (t *target) noteLeftOut(reason why, heat engine.Heat) {
	if age, counts := reason.age(heat); counts {
		t.noteUnstored(t.s.eng.Now() - age)
	}
}

// storedAll reports whether the receiver has stored all writes after a mark that have reached it.
func (t *target) storedAll(since Mark) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.unstored.report <= since.reports || t.unstored.writtenAt < since.at
}

// addUnstored adds a value of some age, in ms, to those that were not stored.
func (a *Ack) addUnstored(age int64) {
	if !a.Unstored || age < a.UnstoredAge {
		a.Unstored = true
		a.UnstoredAge = max(age, 0)
	}
}

// noteRefusal adds a record that was not stored, if it has a whole value. Of parts, the sender decides
// whether it tries again.
func (a *Ack) noteRefusal(r *record) {
	if r.kind == recordPut {
		if age, counts := r.why.age(r.heat); counts {
			a.addUnstored(age)
		}
	}
}

// noteDeclined adds a value of a refill that is not even sent.
func (a *Ack) noteDeclined(heat engine.Heat) {
	age, _ := whyFilled.age(heat)
	a.addUnstored(age)
}

// noteEvictions adds the copies that were evicted since the last answer to a stream.
func (v *Receiver) noteEvictions(in *inbound, answer *Ack) {
	count, storedAt := v.eng.EvictedReplicas()
	if count != in.evictions {
		in.evictions = count
		answer.addUnstored(v.eng.Now() - storedAt)
	}
}
