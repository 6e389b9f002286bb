package simulator

import "time"

// excuse names a row of excuses.
type excuse int

const (
	noExcuse excuse = iota

	lostUncopied
	lostUnsaved
	lostBeforeTakeover
	lostInFlight
	lostCopyFaded
	lostUnsparedAfterCrash

	lostNodeInSplit
	lostManyHolders
	lostStandInCutOff
	lostStandInStopped
	lostWokeAlone
	lostWokeAndStopped

	lostFileUnverified
	lostWithheld
	lostClockChanged
	lostEditedBeforeRollback

	lostOnTrial
	lostFlushed
	lostExpired
	lostEvicted
	lostTwinAged
	lostTwinFlushed

	oldAfterCrash
	oldUndone
	oldSidesApart
	oldFromTrial
	oldBackdated
	oldClockChanged
	oldLostAtMeeting

	oldNoLink
	oldUntoldCrash
	oldUnreached
	oldUntoldSplit
	oldLinkDown
	oldTwinFault
	oldLinkBehind
)

// terms is what one excuse allows.
type terms struct {
	cause  string // what the script has done; never what a node has made of it
	scope  scope
	end    end
	anchor string // where the manual allows it
}

// The sections of the manual that excuses rest on.
const (
	promises    = "docs/reference/failures.md#what-you-can-rely-on"
	caveats     = "docs/reference/failures.md#what-you-cannot-rely-on"
	returns     = "docs/reference/failures.md#restarts-freezes-and-partitions"
	verifying   = "docs/reference/failures.md#verifying-a-warm-file"
	oldValues   = "docs/reference/failures.md#when-a-value-can-be-stale"
	crashCopies = "docs/reference/failures.md#replicas-after-a-crash"
	twins       = "docs/reference/links.md#guarantees"
)

// excuses is every reason for which the checker accepts that a value is gone or old.
var excuses = [...]terms{
	lostUncopied:           {"a node crashed before a copy was due, or has saved then and is not back", uncopied, untilWritten, crashCopies},
	lostUnsaved:            {"a node stopped, and neither saved nor handed over", servedByNoOther, untilWritten, caveats},
	lostBeforeTakeover:     {"all nodes stopped before the copies of a lost one took over", unfiled, untilWritten, verifying},
	lostInFlight:           {"a node was lost while the write was under way", oneValue, untilWritten, caveats},
	lostCopyFaded:          {"its owner crashed five minutes ago under fade, or it is an edit of a fading entry", oneValue, untilOverwritten, crashCopies},
	lostUnsparedAfterCrash: {"a burst filled the change log after a crash, under fade", orphanedSlots, untilOverwritten, oldValues},

	lostNodeInSplit:    {"a node was lost in a split", wholeSite, untilOverwritten, oldValues},
	lostManyHolders:    {"eight nodes started in one split", wholeSite, untilOverwritten, oldValues},
	lostStandInCutOff:  {"a split has healed only in part for five minutes", wholeSite, untilOverwritten, oldValues},
	lostStandInStopped: {"a node stopped in a split, and stays away", olderThanStop, untilOverwritten, oldValues},
	lostWokeAlone:      {"all peers of a frozen node ended before it woke", wholeSite, untilOverwritten, oldValues},
	lostWokeAndStopped: {"a node woke, and stopped before its peers were back", heldByNode, untilOverwritten, oldValues},

	lostFileUnverified: {"a node was lost that a warm file depends on", filed, untilWritten, caveats},
	lostWithheld:       {"a restart or a burst came within an hour of an unverifiable file", wholeSite, untilWritten, caveats},
	lostClockChanged:   {"the wall clock was changed in a stop", expiring, untilWritten, promises},

	lostEditedBeforeRollback: {"a node returned with an old copy of its directory, under fade", editedInItsSlots, untilWritten, caveats},

	lostOnTrial:     {"it was written on or beside a machine that its cluster had never met", oneValue, untilWritten, returns},
	lostFlushed:     {"a node that may have had it was flushed", oneValue, untilWritten, promises},
	lostExpired:     {"its TTL has run out", oneValue, untilWritten, promises},
	lostEvicted:     {"the cache was filled, or the log of changes by a bulk job", shareOfHotSet, untilWritten, promises},
	lostTwinAged:    {"the twin had a fault, a burst, a flush or no link", wholeSite, withRun, twins},
	lostTwinFlushed: {"a database of the twin was flushed", oneDatabase, untilWritten, twins},

	oldAfterCrash:   {"a node ended without a word to its copies", earlierChanges, afterTakeover, oldValues},
	oldUndone:       {"a node ended without a word to its copies, under keep", uncopiedChanges, untilWritten, crashCopies},
	oldSidesApart:   {"the sides of a split have not met", changesInSplit, withCause, caveats},
	oldFromTrial:    {"a tried machine served without its cluster", oneValue, afterTenMinutes, returns},
	oldBackdated:    {"a node restarted in a split with its clock set ahead", changesInSplit, untilWritten, oldValues},
	oldClockChanged: {"a TTL ran by a wall clock that was changed", expiring, untilWritten, promises},

	oldLostAtMeeting: {"a node crashed, or stopped without saving, just as the sides of a split met", changesInItsSlots, untilWritten, oldValues},

	oldNoLink:      {"it was changed while there was no link", changesAcrossLink, untilWritten, twins},
	oldUntoldCrash: {"it was changed just before a crash", changesAcrossLink, untilWritten, twins},
	oldUnreached:   {"it was changed on nodes without directories that never reached the twin", changesAcrossLink, untilWritten, twins},
	oldUntoldSplit: {"it was changed on a side of a split that has not come back", changesAcrossLink, withCause, twins},
	oldLinkDown:    {"something stands in the way of the link", changesAcrossLink, withCause, twins},
	oldTwinFault:   {"the twin had a split or a crash", changesAcrossLink, untilWritten, twins},
	oldLinkBehind:  {"the change is new, or the link has just come up", changesAcrossLink, afterAging, twins},
}

func (e excuse) String() string { return excuses[e].cause }

// end says when an excuse stops to hold.
type end struct {
	text string
	// after is the time from the cause to the end, for an end that time brings.
	after time.Duration
	// fading entries take later writes of a part with them.
	fading bool
}

var (
	untilWritten     = end{text: "the next write of the key"}
	untilOverwritten = end{text: "the next write of the whole value", fading: true}
	withCause        = end{text: "that of its cause"}
	withRun          = end{text: "that of the run"}
	afterTenMinutes  = end{text: "ten minutes later", after: staleFor}
	afterTakeover    = end{text: "ten minutes after the takeover", after: staleFor + detection}
	afterAging       = end{text: "ten minutes after the sites have met", after: staleFor + meetWithin}
)

// reach returns the earliest time of a cause that still excuses a read.
func (e excuse) reach(read *call) time.Time { return read.from.Add(-excuses[e].end.after) }

// occasion is one occurrence of a cause. It has those fields set that the scope needs.
type occasion struct {
	site *site
	node *process
	from time.Time
	db   int
}

// scope says which values an excuse is for. has is nil where the check has the value or the change in hand.
type scope struct {
	text string
	has  func(o occasion, k *key, v *change) bool
}

var (
	wholeSite = scope{"all values of the site", func(occasion, *key, *change) bool {
		return true
	}}
	oneDatabase = scope{"the values of that database", func(o occasion, k *key, _ *change) bool {
		return k.db == o.db
	}}
	filed = scope{"values that are only in warm files", func(_ occasion, _ *key, v *change) bool {
		return v.filed
	}}
	unfiled = scope{"values that are in no warm file", func(_ occasion, _ *key, v *change) bool {
		return !v.filed
	}}
	expiring = scope{"values with a TTL", func(_ occasion, k *key, v *change) bool {
		return v.ttl > 0 || len(k.renewalsOf(v)) > 0
	}}
	heldByNode = scope{"the values of that node", func(o occasion, k *key, v *change) bool {
		return holds(o.node, k, v)
	}}
	servedByNoOther = scope{"values that no other node served", func(o occasion, k *key, v *change) bool {
		return !o.site.served(k, v, o.node)
	}}
	uncopied = scope{"values that no other node served or had to have a copy of", func(o occasion, k *key, v *change) bool {
		return v.copies == 0 && !o.site.served(k, v, o.node)
	}}
	orphanedSlots = scope{"values in the slots of that node", func(o occasion, k *key, _ *change) bool {
		return time.Since(k.orphaned[o.site.index]) < fadingLasts
	}}
	olderThanStop = scope{"values from before that stop", func(o occasion, _ *key, v *change) bool {
		return !v.filed && v.from.Before(o.node.ended)
	}}
	editedInItsSlots = scope{"edits that stand-ins have made in the slots of that copy", func(o occasion, k *key, v *change) bool {
		return v.partial && v.from.After(o.from) && (o.node.node.View().OwnerID(k.slot) == o.node.node.ID())
	}}

	oneValue          = scope{text: "that value"}
	shareOfHotSet     = scope{text: "5 % of the hot set at each audit; values without a class whose copies have all missed the job"}
	uncopiedChanges   = scope{text: "changes that WAIT had not confirmed, and that had no time to arrive"}
	earlierChanges    = scope{text: "uncopied changes if a site with replicas was at rest, otherwise all earlier ones"}
	changesInSplit    = scope{text: "changes in the split, or not copied before it"}
	changesInItsSlots = scope{text: "changes in that split that it made, or that are in its slots"}
	changesAcrossLink = scope{text: "changes that the link had to carry"}
)

// excuse lets the values go that are in the scope of an excuse. w.mu is held.
func (w *world) excuse(e excuse, o occasion) {
	o.site.cold.spoilt = true
	row := excuses[e]

	for _, k := range w.keys {
		v := k.latest(o.site)
		if v != nil && !row.scope.has(o, k, v) {
			continue
		}

		if v != nil && v.excuse == noExcuse {
			v.excuse = e
		}
		if row.end.fading {
			k.doubt(o.site, time.Now())
		}
	}
}
