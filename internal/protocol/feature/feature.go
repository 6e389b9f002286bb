// Package feature owns the number by which a node tells its peers what it can do. The number only
// rises, and each step has a name, so code asks "has this member KeptCopies?" and never "which
// release is it?". A node sends its level in the gossip and in the reply to RC.AUTH.
//
// To add a step, append a constant, say what peers may rely on, and move Current to it. Once a step
// is released, it keeps its number and its meaning.
//
// The package never talks to a peer. Its values are immutable.
package feature

// Level is what a node can do: everything that the steps up to this one describe. A peer's level
// may be above Current.
type Level uint16

// The steps.
const (
	// Strings is what every release can do: strings in database 0. Releases cf9d9d1 and c39995a.
	Strings Level = 0

	// Collections adds hashes, sets, sorted sets and lists. Release 46a1007, which also brought
	// the three features below.
	Collections Level = 1
	// Databases adds the databases other than 0.
	Databases = Collections
	// Purges adds deleting by prefix.
	Purges = Collections
	// RedisDumps makes Redis's format the payload of DUMP and RESTORE.
	RedisDumps = Collections

	// KeptCopies adds the setting after-crash. Such a node never discards the last copy of a slot,
	// and measures how many of its keys have a copy. It is the first to send its level.
	KeptCopies Level = 2
	// HearsChanges adds RC.CHANGED, by which a draining node hears of changes in the slots that it has lent.
	HearsChanges = KeptCopies
	// Compression adds RC.COMPRESS.
	Compression = KeptCopies
	// PacedMoves adds RC.BATCH.
	PacedMoves = KeptCopies
	// DatabaseRules adds the pattern db0:"key", rules that protect a single database, and the
	// database of each entry in the answer to LOGS.
	DatabaseRules = KeptCopies
	// PagedStrings adds strings that are stored and sent in pages, and so bitmaps above max-value.
	PagedStrings = KeptCopies
	// ExactHandovers dates no handover later than the taker's first changes.
	ExactHandovers = KeptCopies

	// SteadyCopies adds RC.COPIES with its records, and backups. Such a node keeps copies that have
	// fallen behind or are moving, until their successors are complete.
	SteadyCopies Level = 3
	// LongHoldDown waits for a silent member for all of hold-down, also above 10 s.
	LongHoldDown = SteadyCopies

	// Overlaps adds RC.OVERLAP.
	Overlaps Level = 4

	// Outages adds RC.OUTAGE.
	Outages Level = 5
	// SharedClasses adds RC.CLASSES.
	SharedClasses = Outages
	// HotAges adds age= to the rules for hot keys.
	HotAges = Outages

	// SharedScripts adds the topics SCRIPTFIND and SCRIPTKEEP of RC.RING.
	SharedScripts Level = 6
	// Feeds adds CLIENT CAPA feed, by which a proxy hears only what is published at this node.
	Feeds = SharedScripts
	// LeanLoans adds to RC.BATCH which lent entries the taker would refuse.
	LeanLoans = SharedScripts
	// EmptyReturns keeps no place for a restarted process that says in the gossip that it has no file.
	EmptyReturns = SharedScripts

	// Renewals adds format 9 of the inventory, in which a change log tells renewals from writes and deletes.
	Renewals Level = 7
	// LongReturns waits for a member that has saved for as long as return-within says.
	LongReturns = Renewals
	// OfferedDeadlines gives a copy the time to live of an offer, if only that differs, and does not ask for its value.
	OfferedDeadlines = Renewals

	// FilledSlots places by the default ring the slots that a program's own placement leaves without an owner.
	FilledSlots Level = 8
	// UnfetchedCopies adds format 10 of the inventory, by which copies outlive an owner that had not finished fetching them.
	UnfetchedCopies = FilledSlots
	// KeySums adds to RC.OVERLAP sums in place of the keys of a large slot.
	KeySums = FilledSlots
	// KeyPages adds a position to RC.KEYS.
	KeyPages = FilledSlots
	// DatedTaken adds an Ask to RC.TAKEN.
	DatedTaken = FilledSlots
	// OfferedExports lists among the exports of an agreement those that an earlier taker may not have heard of.
	OfferedExports = FilledSlots

	// Current is the level of this build.
	Current = FilledSlots
)

// Has reports whether a node of this level has a feature.
func (l Level) Has(feature Level) bool { return l >= feature }
