package reconcile

import (
	"cmp"
	"slices"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

// The changes in a warm file cannot be ordered against another branch by their times, because the
// length of a stop is known only from the wall clock. So they count against every entry, unless the
// order follows from the ends of processes:
//
//   - A branch was opened in the place of the file's process, by one of its members.
//   - A branch was born after that process, or one of those members, had ended.
//
// A member proves that only if the process did not suspect it. Then there was no split to outlive it in.
//
// Both facts stay with a branch through merges and restarts: Filed says which files its oldest changes
// come from, and History.After what had ended before its birth.

const (
	// maxAfter bounds History.After.
	maxAfter = 8
	// maxFiles bounds History.Filed and FiledLater together.
	maxFiles = 4
	// roundTrips is by how many ms Inventory.Localize may have moved a write before its change.
	roundTrips = 100
)

// Ending is what orders the changes of a process that has left a warm file.
type Ending struct {
	Process uint64
	Members []uint64 // that ran until its stop, and that it did not suspect
}

// Ending returns what the branches of the file of r.Last have to remember of that stop.
func (r *Roster) Ending() *Ending {
	switch {
	case !r.Last.Quiet:
		return &Ending{r.Last.Process, r.Reached}
	case len(r.Reached) > 0:
		return &Ending{r.Last.Process, r.Reached[1:]}
	}
	return &Ending{r.Last.Process, r.Last.Members}
}

// Filed says that all changes in a log up to a time come from one warm file. The zero value says nothing.
type Filed struct {
	*Ending // shared by the slots of the file
	Until   int64
}

// Refiled returns h as that of a log that comes out of a file, of which next is true.
func (h History) Refiled(c *engine.Changes, next Filed) History {
	// Nobody can have seen a lone process end, so the earlier files say more of their changes.
	files := h.files()
	if len(files) == 0 || len(next.Members) > 0 {
		h.Filed, h.FiledLater = next, nil
	} else if firstChange(c, files[len(files)-1].Until) != never && len(files) < maxFiles {
		h.FiledLater = append(slices.Clip(h.FiledLater), next)
	}
	return h
}

// files returns Filed and FiledLater as one list.
func (h *History) files() []Filed {
	if h.Filed.Ending == nil {
		return nil
	}
	return append([]Filed{h.Filed}, h.FiledLater...)
}

// followsUntil returns the time up to which the changes of other were made before all entries of b; or 0.
func (b *Branch) followsUntil(other *Branch) (until int64) {
	for _, f := range other.files() {
		if !b.follows(f.Ending, nil) {
			break
		}
		until = f.Until
	}
	return until
}

// Finished returns, for History.After, the latest processes whose ends are certain because their files
// are back. Roster.Ended will not do: it also has those that were only cut off.
func (r *Roster) Finished() []uint64 {
	var processes []uint64
	for _, s := range r.Open {
		processes = append(processes, s.Process)
	}
	if r.Last.Process != 0 {
		processes = append(processes, r.Last.Process)
	}
	return latest(nil, maxAfter, processes...)
}

// filed is the latest file that the log of b comes from.
func (b *Branch) filed() Filed {
	if b.stop() != nil {
		return Filed{Ending: b.Roster.Ending(), Until: never - 1}
	}
	return b.Filed
}

// replaced returns the gap by which b was opened in the place of a process, after that had stopped among
// its members; nil if there is none. s is that stop, if the file is still at hand.
func (b *Branch) replaced(e *Ending, s *Stop) *Gap {
	if e == nil {
		return nil
	}
	i := b.gapOf(e.Process)
	if i < 0 {
		return nil
	}
	opener := b.Gaps[i].Successor
	// One that the process never heard of has come after it, if a member has taken the branch from there.
	stranger := opener == 0 || s != nil && !slices.Contains(s.Members, opener) && !slices.Contains(s.SeenEnded, opener)
	member := func(t Term) bool { return slices.Contains(e.Members, t.Process) }
	if slices.Contains(e.Members, opener) || stranger && slices.ContainsFunc(b.Terms, member) {
		return &b.Gaps[i]
	}
	return nil
}

// follows tells whether all entries of b were written after a process had stopped. s is as for replaced.
func (b *Branch) follows(e *Ending, s *Stop) bool {
	if e == nil {
		return false
	}
	if slices.Contains(b.After, e.Process) || intersect(b.After, e.Members) {
		return true
	}
	g := b.replaced(e, s)
	return g != nil && g.precedesEntries()
}

// precedesEntries tells whether the branch with g has no entries from before it, except for copies.
func (g *Gap) precedesEntries() bool { return g.Due == 0 || g.Copied && !g.Withheld && !g.Mixed }

// followsFile tells whether other comes from a warm file, and all entries of b were written after that.
func (b *Branch) followsFile(other *Branch) bool {
	return other.Stored && b.follows(other.filed().Ending, other.stop())
}

// followsFileThrough is followsFile, also by way of other files. When nodes save one after the other, a slot passes from
// each to the next, and its last branch knows only of the stop before it.
func (b *Branch) followsFileThrough(other *Branch, branches []Branch) bool {
	chain := []*Branch{b}
	for i := 0; i < len(chain); i++ {
		if chain[i].followsFile(other) {
			return true
		}

		for j := range branches {
			if earlier := &branches[j]; !slices.Contains(chain, earlier) && chain[i].followsFile(earlier) {
				chain = append(chain, earlier)
			}
		}
	}

	return false
}

// followsLoss tells whether only warm files name a vanished holder, and b follows them all.
func (b *Branch) followsLoss(holder uint64, branches []Branch) (follows bool) {
	for j := range branches {
		o := &branches[j]
		if i := o.gapOf(holder); i >= 0 && o != b {
			if !b.followsFileThrough(o, branches) && o.Gaps[i].At > b.followsUntil(o) {
				return false
			}
			follows = true
		}
	}
	return follows
}

// timedBeside is History.timed for a comparison with other. If that comes from a file, the writes of its members
// will do as well: one that has not handed the slot to it has only got the slot after that stop.
func (b *Branch) timedBeside(other *Branch) int64 {
	timed, files := b.timed(), b.files()
	if other.stop() == nil || len(files) == 0 || files[len(files)-1].Until+1 < timed {
		return timed
	}
	members := other.Roster.Ending().Members
	for i, f := range slices.Backward(files) {
		if !slices.Contains(members, f.Process) || other.Covers(Term{Process: f.Process}) {
			return min(timed, b.writtenAfter(files[i].Until))
		}
	}
	return 1
}

// writtenAfter returns from when the writes are that the log has as changes after a time.
func (b *Branch) writtenAfter(until int64) int64 {
	first := until + 1
	for _, c := range b.Changes.Keys {
		if c.At > until && c.At-c.Written <= roundTrips {
			first = min(first, c.Written)
		}
	}
	return first
}

// cameBack is when the log of b has last come out of a warm file; 0 if it never has.
func (b *Branch) cameBack() int64 {
	if files := b.files(); b.Restored == 0 && len(files) > 0 { // no entry has come with it
		return files[len(files)-1].Until + 1
	}
	return b.Restored
}

// withLaterWrites is for a branch that was opened in the place of other's file, and has got older entries
// since. It returns b with the writes after that opening as later than any change. Times in b are right
// from timed on.
func (b *Branch) withLaterWrites(other *Branch, timed int64) *Branch {
	filed := other.filed()
	g := b.replaced(filed.Ending, other.stop())
	if g == nil || anyChange(&other.Changes, func(at int64) bool { return at > filed.Until }) {
		return b
	}
	since := g.At
	if !g.Withheld { // else it is later than the writes of the older entries, whatever their clock said
		since = max(since, timed)
	}
	// No client has seen those entries. Copies were read, but the process has waited for them to be complete.
	unread := g.Withheld
	later := *b
	later.Changes.Keys = slices.Clone(b.Changes.Keys)
	for i, c := range later.Changes.Keys {
		if c.Written >= since && (c.Blind || unread) {
			later.Changes.Keys[i].Written, later.Changes.Keys[i].Blind = never, true
		}
	}
	return &later
}

// hasLaterWrites tells whether withLaterWrites has found any.
func (b *Branch) hasLaterWrites() bool {
	return slices.ContainsFunc(b.Changes.Keys, func(c engine.Change) bool { return c.Written == never })
}

// afterOf is History.After of the entries that stay. If none do, all that any branch knew holds.
func afterOf(branches []Branch, results []Result) (after []uint64) {
	first := slices.IndexFunc(results, func(f Result) bool { return !f.Drop })
	if first < 0 {
		for i := range branches {
			after = joinAfter(after, branches[i].After)
		}
		return after
	}
	after = branches[first].afterAmong(branches)
	for i := first + 1; i < len(branches); i++ {
		known := branches[i].afterAmong(branches)
		unknown := func(process uint64) bool { return !slices.Contains(known, process) }
		if !results[i].Drop && slices.ContainsFunc(after, unknown) {
			after = slices.DeleteFunc(slices.Clone(after), unknown)
		}
	}
	return after
}

// afterAmong is History.After of b, with that of the branches that were clearly born before it.
func (b *Branch) afterAmong(branches []Branch) []uint64 {
	after := b.After
	for j := range branches {
		o := &branches[j]
		// A branch without entries may have been reborn at any time.
		if b.Restored == 0 && o.Entries > 0 && b.Born > max(o.Born, o.Restored)+clearlyLater {
			after = joinAfter(o.After, after)
		}
	}
	return after
}

func joinAfter(earlier, later []uint64) []uint64 {
	if len(earlier) == 0 {
		return later
	}
	return latest(earlier, maxAfter, later...)
}

// Reborn returns h, which has no entries, as that of a branch that is born like blank.
func (h History) Reborn(blank *History) History {
	h.After = joinAfter(h.After, blank.After)
	return h
}

// filedOf is History.Filed and FiledLater of the union of the logs.
func filedOf(branches []Branch, now int64) (first Filed, later []Filed) {
	if len(branches) == 1 {
		return branches[0].Filed, branches[0].FiledLater
	}
	// source is a file, or with nil whatever else, and the first change that may come from it.
	type source struct {
		ending *Ending
		from   int64
	}
	sources := append(make([]source, 0, 2*maxFiles), source{nil, now})
	for i := range branches {
		c, until := &branches[i].Changes, int64(0)
		for _, f := range branches[i].files() {
			sources, until = append(sources, source{f.Ending, firstChange(c, until)}), f.Until
		}
		sources = append(sources, source{nil, firstChange(c, until)})
	}
	slices.SortStableFunc(sources, func(x, y source) int { return cmp.Compare(x.from, y.from) })
	for i := 0; i < maxFiles && sources[i].ending != nil; i++ {
		f := Filed{sources[i].ending, sources[i+1].from - 1}
		if i == 0 {
			first = f
		} else {
			later = append(later, f)
		}
	}
	return first, later
}

// firstChange returns the time of the earliest change in a log that is later than a time; or never.
func firstChange(c *engine.Changes, after int64) int64 {
	first := int64(never)
	anyChange(c, func(at int64) bool {
		if at > after {
			first = min(first, at)
		}
		return false
	})
	return first
}

// lastChange returns the time of the latest change in a log that is no later than a time; or 0.
func lastChange(c *engine.Changes, until int64) (last int64) {
	anyChange(c, func(at int64) bool {
		if at <= until {
			last = max(last, at)
		}
		return false
	})
	return last
}

// anyChange tells whether the time of some change in a log matches.
func anyChange(c *engine.Changes, match func(at int64) bool) bool {
	return c.Unlisted != 0 && match(c.Unlisted) || c.Flushed != 0 && match(c.Flushed) ||
		slices.ContainsFunc(c.FlushedDBs, func(f engine.DBFlush) bool { return match(f.At) }) ||
		slices.ContainsFunc(c.Purges, func(p engine.Purge) bool { return match(p.At) }) ||
		slices.ContainsFunc(c.Renewals, func(r engine.Renewal) bool { return match(r.At) }) ||
		slices.ContainsFunc(c.Keys, func(k engine.Change) bool { return match(k.At) })
}
