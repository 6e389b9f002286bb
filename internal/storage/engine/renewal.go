package engine

// Applications renew the TTLs of sessions and locks all the time. Such a renewal changes no value, so two nodes that
// have served one slot apart need not take it for a conflict. The change log therefore lists it beside a key's change,
// and its record for followers says that it outdates no copy.
//
// A renewal has found its key, and has not made its life shorter. A first or an earlier deadline is a change: it is
// how clients revoke a token, and a copy that has missed it must not stay.

// renewalBytes is what a listed key takes beyond ChangeBytes in a slot with renewals.
const renewalBytes = 11

// lastsAsLong compares two deadlines, of which 0 means none.
func lastsAsLong(deadline, before int64) bool {
	return deadline == 0 || (before != 0 && deadline >= before)
}

func outlasts(deadline, other int64) bool { return !lastsAsLong(other, deadline) }

// Renewing says that the running command only reads its key, or lets it live on. While that is on, a key that is
// absent or withheld is left as it is, and does not count as changed.
func (t *Txn) Renewing(on bool) { t.renewing = on }

// Expiring says that this hold removes only what has expired, such as fields of a hash. Every copy of the entry has
// those deadlines too, so its writes are no changes. It is not for a Span.
func (t *Txn) Expiring() {
	t.expiring = true
	t.special = true
}

// listRenewal leaves a change that is listed under the same fingerprint as it is.
func (l *changeLog) listRenewal(i int, fingerprint uint32, stamp Stamp) {
	place, listed := l.placeFor(i, fingerprint, stamp)
	if !listed {
		return
	}

	set := &l.listed[i]
	set.setRenewed(place, max(set.renewedAt(place), stamp))
	if l.e.logs.renews.Load() == 0 { // a store would move the word between processors
		l.e.logs.renews.Store(renewalBytes)
	}
}
