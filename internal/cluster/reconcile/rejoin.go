package reconcile

// Rejoins tells whether b stayed behind when the served branch next was handed over, and can be merged
// into it without putting any entry in doubt.
func (b *Branch) Rejoins(now int64, next *Branch) bool {
	if at, behind := b.leftBehindBy(next); !behind || at == 0 || !next.Live || b.hasChanges() {
		return false
	}
	_, results := Merge(now, []Branch{*next, *b}, nil)
	return !results[0].Unsure && !results[1].Unsure
}
