package reconcile

import (
	"slices"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

// A wrong wall clock can make a warm file seem later than a branch that is known to follow it. The merged log
// has only times to go by, so a merge makes them agree with that order.

// redate is for writes of branch i that seem older than a warm file among the others. They would be withheld with
// that file, so the file is backdated. As changes they get the time of its end, since the merged log keeps only the
// latest change of a key.
func redate(i int, branches []Branch, results []Result) {
	b := &branches[i]
	if results[i].Drop || results[i].Unsure {
		return
	}
	sound := max(b.doubtedBefore(), 1)
	for j := range branches {
		file := &branches[j]
		if j == i || results[j].Drop || !b.mayFollow(file) {
			continue
		}
		end := file.Unverified.Before
		hidden := func(c engine.Change) bool {
			return c.Written >= sound && c.Written < end && staysOnlyIn(i, c.Fingerprint, results)
		}
		if !slices.ContainsFunc(b.Changes.Keys, hidden) {
			continue
		}
		first := end
		b.Changes.Keys = slices.Clone(b.Changes.Keys)
		for k, c := range b.Changes.Keys {
			if hidden(c) {
				first, b.Changes.Keys[k].At = min(first, c.Written), max(c.At, end)
			}
		}
		file.backdate(first - 1)
		results[i].Retimed, results[j].Retimed = true, true
	}
}

// mayFollow tells whether the entries of b may be later than an unverified file, whatever the times say.
func (b *Branch) mayFollow(file *Branch) bool {
	if file.Unverified.Due == 0 {
		return false
	}
	stoodStill := file.Restored <= file.Unverified.Before // no time seems to have passed in its stop
	return stoodStill || b.followsFile(file) || b.followsUntil(file)+1 >= file.Unverified.Before
}

// backdate makes the entries that b has from its file no later than a time. Its changes keep their times: an
// earlier write only stays less often, but an earlier change would remove less.
func (b *Branch) backdate(last int64) {
	end, spared := b.Unverified.Before, int64(0)
	b.Gaps, b.Changes.Keys = slices.Clone(b.Gaps), slices.Clone(b.Changes.Keys)
	for i, g := range b.Gaps {
		if g.Due != 0 && g.At <= end {
			spared, b.Gaps[i].At = max(spared, g.At), min(g.At, last)
		}
	}
	for i, c := range b.Changes.Keys {
		switch {
		case c.Written < spared: // it stays in doubt
			b.Changes.Keys[i].Written = min(c.Written, last-1)
		case c.Written < end:
			b.Changes.Keys[i].Written = min(c.Written, last)
		}
	}
	if b.Saved < end {
		b.Saved = min(b.Saved, last)
	}
	b.Born, b.Unverified.Before = min(b.Born, last-1), last+1
}

// staysOnlyIn tells whether a merge removes a key from all branches but one.
func staysOnlyIn(i int, fingerprint uint32, results []Result) bool {
	for j, f := range results {
		if j != i && !f.Drop && !f.Changed[fingerprint] {
			return false
		}
	}
	return true
}

// postpone moves the changes since the birth of branch i past those that are known to precede it, and tells
// whether it had to. A change that counts as later only removes more.
func postpone(i int, branches []Branch, now int64) bool {
	b, last := &branches[i], int64(0)
	for j := range branches {
		if j != i {
			last = max(last, lastChange(&branches[j].Changes, b.followsUntil(&branches[j])))
		}
	}
	if last == 0 || last >= now || firstChange(&b.Changes, b.Born-1) > last {
		return false
	}
	b.moveChanges(func(at *int64) {
		if *at != 0 && *at >= b.Born {
			*at = max(*at, last+1)
		}
	})
	return true
}
