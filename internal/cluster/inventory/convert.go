package inventory

import (
	"fmt"
	"math"
	"slices"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/changes"
	"github.com/ringcache/ringcache/internal/storage/keylog"
)

// Each node converts its file by itself, and the results must fit together. So a term becomes a Writer whose
// name follows from the term alone. A part has seen all changes of each of its terms, since those have ended. Its log does
// not say who has made a change, but it says when the slot was handed over.

const (
	// slack is by how many ms the clock of another file may be ahead. A position reaches that far beyond its own file's end.
	slack = 60_000

	// lastAsk is the highest count of a term. It stands for the one in which a process has saved the slot.
	lastAsk = 1 << 40
)

// Read converts an inventory. lateBy is by how many ms its release may have dated a handover too late.
func Read(encoded []byte, lateBy int64) (*reconcile.Report, error) {
	r := reader{data: encoded}
	in := r.inventory()
	if r.bad {
		return nil, fmt.Errorf("%w: malformed inventory of slots (%d bytes)", errs.ErrProtocol, len(encoded))
	}

	report := &in.Report
	report.Stamp = stampOf(in.Now)
	slices.SortFunc(in.parts, func(a, b part) int { return int(a.slot) - int(b.slot) })

	var pool reconcile.Pool
	for _, p := range in.parts {
		marks := reconcile.Served | (reconcile.Passed | reconcile.Lent).If(p.given)
		report.Copies = append(report.Copies, reconcile.Copy{History: pool.Share(p.history(in.Now, lateBy)), Entries: p.entries, Slot: p.slot, Marks: marks})
	}
	return report, nil
}

// Unknown returns the History of entries that a process has saved without an inventory, at a time.
func Unknown(process uint64, stopped int64) *changes.History {
	p := part{terms: []term{{process, math.MaxUint64}}, unlisted: stopped}
	return p.history(stopped, 0)
}

func stampOf(millis int64) changes.Stamp {
	return changes.Stamp(max(millis, 0)) * keylog.StampsPerMilli
}

func (t term) writer() changes.Writer {
	return changes.Writer{Process: t.process, Since: changes.Stamp(min(t.ask, lastAsk)) + 1}
}

func (p *part) history(now, lateBy int64) *changes.History {
	h := new(changes.History)
	if len(p.terms) == 0 {
		return h
	}

	logs := p.logs(now, lateBy)
	for i, t := range p.terms {
		h.Extend(t.writer(), stampOf(now+slack), logs[i])
	}

	// The terms do not tell which renewals another file lacks, so all deadlines are compared.
	h.Writer = p.terms[len(p.terms)-1].writer()
	h.RenewUnlisted(h.Writer)
	h.End(stampOf(now))

	h.Private = stampOf(p.private)
	if !p.hasCopies() {
		h.Born = stampOf(p.born)
	}

	p.addDoubts(h, now)
	return h
}

func (p *part) hasCopies() bool {
	return slices.ContainsFunc(p.gaps, func(g gap) bool { return g.copied })
}

// logs divides the changes among the terms.
func (p *part) logs(now, lateBy int64) []changes.Changes {
	logs := make([]changes.Changes, len(p.terms))
	logAt := func(at int64) *changes.Changes { return &logs[p.termAt(at+lateBy)] }

	for _, k := range p.keys {
		l := logAt(k.at)
		l.Records = p.appendRecords(l.Records, k)
	}
	if p.unlisted != 0 {
		logAt(p.unlisted).Floor = stampOf(min(p.unlisted, now))
	}
	if p.flushed != 0 {
		l := logAt(p.flushed)
		l.Removals = append(l.Removals, changes.Removal{Stamp: stampOf(p.flushed)})
	}
	for _, r := range p.removals {
		l := logAt(r.at)
		l.Removals = append(l.Removals, changes.Removal{Scope: r.prefix.Scope(), Stamp: stampOf(r.at)})
	}

	// The log has gone to the next owner.
	if p.given {
		l := &logs[len(logs)-1]
		l.Floor = max(l.Floor, stampOf(p.born), 1)
	}
	return logs
}

// termAt returns the index of the term that has made a change. In doubt that is a later one, which fewer copies have seen.
func (p *part) termAt(at int64) int {
	for _, h := range p.handovers {
		i := slices.IndexFunc(p.terms, func(t term) bool { return t.process == h.process })
		if (at < h.at) && (i >= 0) {
			return i
		}
	}
	return len(p.terms) - 1
}

func (p *part) appendRecords(records []changes.Record, k change) []changes.Record {
	last := changes.Record{Key: uint64(k.fingerprint), Stamp: stampOf(k.at), Kind: changes.Changed}
	switch {
	case k.renewal:
		last.Kind = changes.Renewed
	case k.blind:
		records = append(records, changes.Record{Key: last.Key, Stamp: stampOf(k.written), Kind: changes.Set})
	case (k.written != 0) && !p.hasCopies(): // otherwise it may be an edit of a copy
		records = append(records, changes.Record{Key: last.Key, Stamp: stampOf(k.written), Kind: changes.Created})
	}
	return append(records, last)
}

// addDoubts withholds what was in doubt when the file was written.
func (p *part) addDoubts(h *changes.History, now int64) {
	hidden := changes.Doubt{Hides: true, Due: reconcile.DueOf(true, stampOf(now))}
	for _, process := range p.unverified {
		stop := hidden
		stop.Cause = changes.Stop
		stop.Of = process
		h.Suspect(changes.Writer{Process: ^process, Since: 1}, stampOf(now)+1, stop)
	}

	for _, g := range p.gaps {
		holder := changes.Writer{Process: g.holder.process, Since: stampOf(g.at)}
		vanished := changes.Doubt{Hides: true, Cause: changes.Vanished}
		switch {
		case (holder.Process != 0) && (g.due != 0):
			h.Suspect(holder, holder.Since+1, vanished)
		case (holder.Process != 0) && !g.copied && (h.Born >= holder.Since): // it is settled here, but not for an older file
			h.Suspect(holder, holder.Since, vanished)
		case g.due != 0:
			h.Suspect(changes.Writer{Process: ^h.Writer.Process, Since: stampOf(g.at)}, stampOf(g.at)+1, hidden)
		}

		if (g.holder.process != 0) && (stampOf(g.at) > h.Loss.At) {
			h.Loss = changes.Loss{Process: g.holder.process, At: stampOf(g.at), Copied: g.copied}
		}
	}
}
