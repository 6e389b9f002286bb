package handoff

import "github.com/ringcache/ringcache/internal/cluster/reconcile"

// A warm file is not back just because a process has opened it. Until each of its copies is served or
// exported, no member names that process as their holder. If it stopped again, their changes would be missing
// and nobody would say so. So the process tells the others that it still carries the file, and they verify
// nothing by it.

// carriesFile tells whether copies of an unverified warm file are parked here, apart from some slots.
func (b *Barrier) carriesFile(except *Set) bool {
	if !b.awaitsFiles() {
		return false
	}
	for slot, h := range b.held {
		if h.isParked() && h.marks.Has(reconcile.Stored) && !except.Has(slot) {
			return true
		}
	}
	return false
}

// tellOfFile notes in the report of an agreement whether this node still carries its file.
func (b *Barrier) tellOfFile(report *reconcile.Report) {
	if b.carriesFile(new(Set)) {
		report.Roster, report.Partial = b.roster.CarriedBy(b.self.Process()), true
		b.unannounced = true
	}
}

// announceFile returns reminders for all members once the last copy of the file is served or exported.
// They would ask again by themselves, but withhold their entries until then.
func (b *Barrier) announceFile() (asks []Ask) {
	if !b.unannounced || b.retired || b.carriesFile(new(Set)) {
		return nil
	}
	b.unannounced = false
	if len(b.pending) == 0 {
		b.verifyAndReveal()
	}
	for _, m := range b.cur.Members {
		if m.ID != b.self.ID {
			asks = append(asks, Ask{To: m.ID, Targets: b.cur, Last: true})
		}
	}
	return asks
}
