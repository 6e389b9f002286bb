package handoff

import (
	"encoding/binary"
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// Entries that a node has lent are good only while the taker lists every change of their slot. In a long drain that list
// would overflow. But the lender is alive, so the taker tells it the changes, and then need not remember them:
//
//	RC.CHANGED <slot> <lender's process> <ask of its term> <fingerprints of four bytes>

const (
	fingerprintBytes = 4
	// maxNews bounds the keys of one RC.CHANGED.
	maxNews = 1 << 16
	// wakesWithin is for how long an owner that has vanished counts as a lender. It may only be frozen.
	wakesWithin = 2 * time.Minute
)

// loans are the served slots whose entries a lender may still keep.
type loans struct {
	slots Set
	until time.Time
}

// noteLoan gives the changes of a slot the first claim on the log.
func (b *Barrier) noteLoan(slot uint16, backWithin time.Duration) {
	b.loans.slots.Add(slot)
	if until := b.now().Add(backWithin); until.After(b.loans.until) {
		b.loans.until = until
	}
	b.slots.SetLent(slot, true)
}

func (b *Barrier) forgetLoan(slot uint16) {
	if b.loans.slots.Has(slot) {
		b.loans.slots.Remove(slot)
		b.slots.SetLent(slot, false)
	}
}

// expireLoans forgets the loans when their lenders are not expected back any more.
func (b *Barrier) expireLoans() {
	switch {
	case b.loans.slots.Empty():
	case b.cur.anyLeaves():
		b.loans.until = b.now().Add(KeepFor)
	case b.now().After(b.loans.until) && b.now().After(b.saverUntil):
		lent := b.loans.slots
		lent.Each(b.forgetLoan)
	}
}

// dropStrandedLoan drops what a warm file has lent to a taker that is gone, if that has left copies.
// Without the taker's changes the file's entries would be withheld, and would hide the taker's copies.
// The same holds for what clients have written just after the takeover, since times get blurred on their way here.
func (b *Barrier) dropStrandedLoan(slot uint16, parts []reported, local int) {
	replaces := func(p reported) bool {
		return !p.Stored && (p.Entries > 0) && (p.HasCopies() || p.HadCopies() || p.WroteAroundGap())
	}

	for i, file := range parts {
		if !file.Stored || len(file.Given) == 0 {
			continue
		}

		// A history remembers the loans of earlier processes too. A final term behind the loan is that of a
		// process which has saved the slot as its own.
		loan := file.Given[len(file.Given)-1].Term
		since := file.Terms[slices.Index(file.Terms, loan)+1:]
		whole := slices.ContainsFunc(since, func(t reconcile.Term) bool { return t == reconcile.Final(t.Process) })

		// Copies of the lender give way to its file, so they cannot replace it.
		if slices.ContainsFunc(parts, func(p reported) bool { return p.StandsInFor(&file.Branch, loan) }) {
			continue
		}

		continues := func(p reported) bool { return (!p.Stored || len(p.Given) == 0) && p.Covers(loan) }
		if whole || slices.ContainsFunc(parts, continues) || !slices.ContainsFunc(parts, replaces) {
			continue
		}

		parts[i].Entries = 0
		if i == local {
			b.slots.DropSlot(slot, Unverified)
		}
	}
}

// News is what a taker tells a draining lender about one slot.
type News struct {
	To      Peer
	Slot    uint16
	Term    reconcile.Term // in which the slot was lent
	Changed []uint32       // fingerprints

	until   int64              // all changes before are among them
	history *reconcile.History // of the slot at that time
}

// NewsOf returns the changes of a slot that its lender has not heard of; false if there are none, or if anybody else
// may need them.
func (b *Barrier) NewsOf(slot uint16) (News, bool) {
	_, doubted := b.fading[slot]
	if !b.loans.slots.Has(slot) || doubted || !b.slots.Serving(slot) || b.slots.Taking(slot).Ask != 0 {
		return News{}, false
	}

	loan, direct := b.history[slot].DirectLoan()
	lender := slices.IndexFunc(b.cur.Members, func(m Peer) bool { return m.Process() == loan.Process })
	if !direct || lender < 0 {
		return News{}, false
	}

	news := News{To: b.cur.Members[lender], Slot: slot, Term: loan.Term, until: b.millis(), history: b.history[slot]}
	log := b.slots.Changed(slot, false)
	if log.Unlisted > loan.At || max(log.LastFlush(), log.LastPurge()) >= loan.At {
		return News{}, false
	}
	for _, c := range log.Keys {
		if c.At >= loan.At {
			news.Changed = append(news.Changed, c.Fingerprint)
		}
	}
	for _, r := range log.Renewals {
		if r.At >= loan.At && r.Deadline != 0 {
			news.Changed = append(news.Changed, r.Fingerprint)
		}
	}

	return news, len(news.Changed) > 0 && len(news.Changed) <= maxNews
}

// Told follows the lender's word that it has heard. What it keeps is now as good as if it had been lent this late.
func (b *Barrier) Told(news News) {
	if b.history[news.Slot] != news.history {
		return
	}

	b.history[news.Slot] = new(news.history.RenewingLoan(news.until)) // what fades stays the same
	b.slots.TrimChanges(news.Slot, news.until)
}

// Hear removes changed keys from what is left over of a slot; false if that is not from the term of the news.
func (b *Barrier) Hear(news News) bool {
	rest, left := b.leftOver[news.Slot]
	if b.retired || !left || rest.history.Term() != news.Term {
		return false
	}

	changed := reconcile.Remainder{Changed: news.Changed}
	b.slots.Remove(news.Slot, changed.Filter(), ChangedElsewhere)

	return true
}

// Command encodes the news.
func (n *News) Command() []byte {
	var list []byte
	for _, fingerprint := range n.Changed {
		list = binary.BigEndian.AppendUint32(list, fingerprint)
	}

	number := func(v uint64) string { return strconv.FormatUint(v, 10) }

	return resp.AppendCommandStrings(nil, "RC.CHANGED", number(uint64(n.Slot)), number(n.Term.Process), number(n.Term.Ask), string(list))
}

var errNews = errors.New("RC.CHANGED needs a slot, two numbers, and up to 65536 fingerprints of four bytes")

// ParseNews reads what Command writes; args has five elements.
func ParseNews(args [][]byte) (n News, err error) {
	var slot uint64
	err = ParseNumbers(args[1:], &slot, &n.Term.Process, &n.Term.Ask)
	list := args[4]
	if err != nil || slot >= MaxSlots || len(list)%fingerprintBytes != 0 || len(list) > maxNews*fingerprintBytes {
		return News{}, errNews
	}

	n.Slot = uint16(slot)
	for one := range slices.Chunk(list, fingerprintBytes) {
		n.Changed = append(n.Changed, binary.BigEndian.Uint32(one))
	}

	return n, nil
}

// TellLenders passes the changes of lent slots to tell, which reports whether the lender has heard. It holds no
// lock meanwhile.
func (r *Runner) TellLenders(tell func(News) bool) {
	r.mu.Lock()
	lent := r.b.loans.slots
	r.mu.Unlock()

	lent.Each(func(slot uint16) {
		r.mu.Lock()
		news, ok := r.b.NewsOf(slot)
		r.mu.Unlock()
		if !ok || !tell(news) {
			return
		}

		r.mu.Lock()
		defer r.mu.Unlock()
		if !r.closed {
			r.b.Told(news)
		}
	})
}

// Hear is Barrier.Hear.
func (r *Runner) Hear(news News) bool {
	r.mu.Lock()
	defer r.mu.Unlock()

	return !r.closed && r.b.Hear(news)
}
