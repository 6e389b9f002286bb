package inventory

import (
	"slices"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// inventory is what a position needs of a file. Times are ms on its writer's clock.
type inventory struct {
	reconcile.Report
	parts []part
}

// part describes the entries of one slot.
type part struct {
	slot    uint16
	entries int64
	born    int64
	private int64

	terms     []term // the processes that have served them, the oldest first
	handovers []handover
	given     bool // they stayed behind in the last handover
	gaps      []gap

	restored   bool     // they have been in a file before
	unverified []uint64 // the processes whose files they have come from, and that were never verified

	keys     []change
	unlisted int64
	flushed  int64
	removals []removal
}

// term says that a process has served a slot, at a point of its own count.
type term struct{ process, ask uint64 }

type handover struct {
	process uint64
	at      int64
}

// gap stands for changes that the entries may have missed.
type gap struct {
	holder  term  // who vanished with them; zero: they were not listed
	at, due int64 // due is 0 unless entries are in doubt
	copied  bool
}

type change struct {
	fingerprint    uint32
	blind, renewal bool
	at, written    int64
}

// removal is the flush of a database, or a purge.
type removal struct {
	prefix engine.Prefix
	at     int64
}

func (r *reader) inventory() *inventory {
	in := new(inventory)
	in.Now = int64(r.number())
	r.now = in.Now
	in.Started = r.time()
	in.parts = list(r, r.part)
	r.skip(func() { r.skipNumbers(3) })
	in.Absent = list(r, r.absence)

	// Format 10 has nothing that a file is trusted with.
	formats := []func(*inventory){2: r.format2, r.format3, r.format4, r.format5, r.format6, r.format7, r.format8, r.format9}
	for format, read := range formats {
		if (read != nil) && ((format == 2) || (in.Roster != nil)) && r.appendix(byte(format)) {
			read(in)
		}
	}
	return in
}

func (r *reader) absence() reconcile.Absence {
	id := topology.NodeID(r.bytes(len(topology.NodeID{})))
	return reconcile.Absence{ID: id, Until: r.time()}
}

func (r *reader) part() (p part) {
	p.slot = uint16(r.below(ring.Slots))
	p.entries = int64(r.number())
	r.skipNumbers(3)
	p.born = r.time()
	p.terms = list(r, r.term)
	p.gaps = list(r, r.gap)
	p.unlisted = r.time()
	p.flushed = r.time()
	p.keys = list(r, r.change)
	r.skip(r.skipRemainder)
	return p
}

func (r *reader) term() term { return term{r.number(), r.number()} }

func (r *reader) gap() gap {
	g := gap{holder: r.term(), at: r.time(), due: r.time()}
	r.skipNumbers(2)
	g.copied = r.flag()
	return g
}

func (r *reader) change() change {
	return change{fingerprint: r.fingerprint(), blind: r.flag(), at: r.time(), written: r.time()}
}

func (r *reader) skipRemainder() {
	r.term()
	r.skipFingerprints()
}

func (r *reader) database() engine.DB { return engine.DB(r.below(dbkey.MaxDatabases)) }

func (r *reader) prefix() engine.Prefix {
	db := r.database()
	return engine.Prefix{DB: db, Text: string(r.bytes(r.below(dbkey.MaxPrefix + 1)))}
}

func (r *reader) stop() reconcile.Stop {
	s := reconcile.Stop{Process: r.number(), Members: r.ids(), SeenEnded: r.ids(), Together: r.flag()}
	r.flag()
	s.Back = r.time()
	return s
}

// eachMarked reads a list of parts, each after its index.
func (r *reader) eachMarked(in *inventory, read func(*part)) {
	r.skip(func() {
		i := r.below(len(in.parts))
		if !r.bad {
			read(&in.parts[i])
		}
	})
}

// format2 has the roster, and what says whether entries are verified or have been handed over.
func (r *reader) format2(in *inventory) {
	in.Roster = &reconcile.Roster{Ended: r.ids(), ClusterNodes: r.ids(), Open: list(r, r.stop), Last: r.stop()}
	r.flag()

	for i := range in.parts {
		p := &in.parts[i]
		r.skipNumbers(1 + len(p.gaps))
		stops := r.ids()
		r.time()
		if due := r.time(); due != 0 {
			p.unverified = stops
		}

		p.restored = r.time() != 0
		p.private = r.time()
		r.ids()
		p.handovers = list(r, func() handover { return handover{r.number(), r.time()} })
		r.skip(func() {
			r.skipNumbers(3)
			p.given = true
		})
	}
}

// format3 has the flushes of single databases.
func (r *reader) format3(in *inventory) {
	flush := func() removal { return removal{engine.Prefix{DB: r.database()}, r.time()} }
	table := list(r, func() []removal { return list(r, flush) })

	for i := range in.parts {
		row := r.below(len(table) + 1)
		if row == 0 {
			continue
		}

		in.parts[i].removals = table[row-1]
		in.parts[i].flushed = r.time()
		r.skip(func() {
			r.skipRemainder()
			r.ids()
		})
	}
}

// format4 has purges.
func (r *reader) format4(in *inventory) {
	prefixes := list(r, r.prefix)
	purge := func() (p removal) {
		i := r.below(len(prefixes))
		if !r.bad {
			p = removal{prefixes[i], r.time()}
		}
		return p
	}
	table := list(r, func() []removal { return list(r, purge) })

	r.below(len(table) + 1) // the recent ones
	for i := range in.parts {
		if row := r.below(len(table) + 1); row != 0 {
			p := &in.parts[i]
			p.removals = slices.Concat(p.removals, table[row-1])
			p.unlisted = r.time()
		}
	}
}

// format5 was replaced by format 7.
func (r *reader) format5(in *inventory) {
	r.ids()
	r.ids()
	r.skipNumbers(len(in.parts))
}

// ending tells whether one is there, and passes over it.
func (r *reader) ending() (present bool) {
	present = r.flag()
	if present {
		r.number()
		r.ids()
	}
	return present
}

// format6 has an order among files, and the carriers of the open stops.
func (r *reader) format6(in *inventory) {
	r.skip(func() { r.ids() })
	endings := list(r, r.ending)

	for range in.parts {
		r.number()
		if row := r.below(len(endings)); !r.bad && endings[row] {
			r.skipNumbers(2)
		}
	}
	for i := range in.Roster.Open {
		in.Roster.Open[i].Carrier = r.number()
	}
}

// format7 has the identity of the cluster.
func (r *reader) format7(in *inventory) {
	newcomer := func() reconcile.Newcomer { return reconcile.Newcomer{ID: r.number(), Met: r.time()} }
	in.Roster.Cluster = reconcile.Cluster{ID: r.number(), Founded: r.time(), Dated: int64(r.number()), Members: r.number(),
		Newcomers: list(r, newcomer), Private: r.flag(), Complete: r.flag(), Proven: r.flag()}

	r.ids()
	list(r, r.ending)
	r.eachMarked(in, func(p *part) {
		r.skipNumbers(3)
		r.skip(func() { r.skipNumbers(2) })
		r.skipNumbers(3*len(p.handovers) + 2*len(p.gaps))
		r.skip(func() { r.skipNumbers(2) })
	})
}

// format8 has what was known about clocks.
func (r *reader) format8(in *inventory) {
	in.Roster.Cluster.Ageless = r.flag()
	r.skip(func() { r.skipNumbers(3) })
	for _, p := range in.parts {
		if p.restored {
			r.time()
		}
	}
}

// format9 says how many of the last changes of a part are renewals.
func (r *reader) format9(in *inventory) {
	r.eachMarked(in, func(p *part) {
		renewals := r.below(len(p.keys) + 1)
		r.skipNumbers(renewals)
		for i := range renewals {
			p.keys[len(p.keys)-1-i].renewal = true
		}

		r.skip(r.skipLag)
		r.skipNumbers(len(p.gaps))
		r.skip(func() {
			r.skipRemainder()
			r.ids()
			list(r, r.prefix)
			if r.flag() {
				r.skipFingerprints()
			}
		})
	})
}

func (r *reader) skipLag() {
	r.skipNumbers(3)
	r.ids()
	r.flag()
	r.skipFingerprints()
	r.skip(func() {
		r.fingerprint()
		r.number()
	})
}
