package engine

// Size returns the bytes that the log holds.
func (u *Undo) Size() int64 { return u.size }

// IgnoresDelete reports whether deleting a key needs no Save: the key is absent, and none of those
// is at work who hear of such a deletion (audienceOfEffect).
func (u *Undo) IgnoresDelete(key []byte) bool {
	if u.t.Has(key) {
		return false
	}

	s := u.t.s
	return !s.fenced && s.log.unlisted == nil && s.windows == 0 && s.audit == nil && s.withholding.Load() == 0
}
