package engine

import (
	"fmt"
	"runtime"

	"github.com/ringcache/ringcache/internal/lib/errs"
)

// A write reserves memory before it takes it.
//
// Goal: the limit holds at every moment, and yet a write never fails while anything can be evicted.
// The difficulty is that a writer cannot release its shard while it looks for room, because its
// caller's command must be atomic, and that the memory it needs may lie in any other shard.
//
// A writer (prepare) copies its key and value, which may be borrowed from a record that will move.
// It reserves all that it lacks at once, by compare-and-swap on Engine.used. If that fails it
// evicts: from a clearly older shard, its own, or any other. If nothing is within reach, it adds
// its need to Engine.deficit and spins, and every unlock of a shard evicts to cover that. Then it
// checks again, since eviction may have taken a place that it counted on.
//
// Invariants:
//   - used counts every block that is taken or promised, and a reservation never raises it above
//     the ceiling. The exceptions are the overdraft (compress_overdraft.go) and the reserve for TTLs (ttl_reserve.go).
//   - A writer takes a second lock only with TryLock, so there is no cycle of waiting.
//   - A writer that keeps pages from eviction (shard.retained) fails rather than wait for them.
//   - Any other waiting writer holds no reservation, and its shard is empty. All memory therefore lies in
//     shards that are free, or whose holders will unlock and cover the deficit: the wait ends. A
//     Span keeps that true by lending the shards that it holds (borrow).
//   - Limit and policy are read anew in each round, so a write that can never fit ends with an error.
//   - The record that a write replaces is evicted last, so a refused write leaves the old value.
//
// Why not a fixed budget for each shard, with no sharing at all? One busy hash tag, or one value
// larger than a shard's part, would evict warm entries or be refused while other shards keep cold
// ones. And why not write first and evict afterwards? A burst of writers would overshoot the limit
// by as much as they are ahead of the evictor, which in a container ends the process.

// rights say whose memory somebody may take. Anybody may take dead bytes, and copies beyond their share.
type rights struct {
	entries bool // served entries, by the policy
	// insists: what is spared too, if nothing else is left, and in the end the record that the write replaces.
	// It waits for shards that are busy. Under a policy that refuses, expiry and compression have a turn first.
	insists bool
	// inShare: served entries only while the copies are below their share, and otherwise other copies.
	inShare     bool
	leavesShare bool  // not what the copies have left of their share: see leaveShare
	headrooms   int64 // how many times the cleaner's headroom stays free, which that would restore by the policy
	patient     bool  // nobody waits for it, so it takes a break rather than discount reads
	refusal     error
}

var (
	rightsOf = [...]rights{
		ordinaryWrite:  {entries: true, insists: true, leavesShare: true},
		acquiringWrite: {entries: true, insists: true, leavesShare: true},
		guestWrite:     {entries: true, insists: true, leavesShare: true},
		forcedArrival:  {entries: true, insists: true},
		gentleArrival:  {headrooms: 1, refusal: errNoneUnused}, // it then displaces: displace.go
		expansion:      {entries: true, refusal: errs.ErrNoMemory},
		replicaWrite:   {headrooms: 2, refusal: errs.ErrNoMemory},
	}
	rightsOfKeptCopy = rights{entries: true, inShare: true, refusal: errs.ErrNoMemory}
	rightsOfCleaner  = rights{entries: true, patient: true}
)

// reserve takes n bytes for a writer, evicting as much as that needs. least is the minimum
// that the entry needs. The shard lock is held.
func (s *shard) reserve(kind writeKind, n, least int64) error {
	e := s.e
	may := rightsOf[kind]
	if kind == replicaWrite && e.KeepsReplicas() {
		may = rightsOfKeptCopy
	}
	if kind == gentleArrival && (!e.limitReached.Load() || !e.Evicts()) {
		may.headrooms = 0 // the cleaner is not at work
	}
	if may.leavesShare && e.KeepsReplicas() {
		err := s.leaveShare(n)
		if err != nil && s.drawReserve(kind, n) {
			return nil
		}
		if err != nil {
			return err
		}
	}

	wait := waiter{e: e}
	defer wait.end()

	tidies := may.insists
	for round := 0; e.lacks(n+may.headrooms*e.headroom()) > 0 || !e.tryReserve(n); round++ {
		if may.entries {
			e.markLimitReached()
		}

		err := e.checkNeed(int(least >> e.arena.BlockShift))
		switch {
		case err != nil:
		case tidies && round < tidyTurns && !e.Evicts():
			tidies = s.tidy(n, e.now())
		case s.makeRoom(may, n):
		case e.closed.Load():
			err = errs.ErrClosed // Close may keep what others have
		case !may.insists:
			err = may.refusal
		case s.raidVault(may, &wait):
		case !e.Evicts():
			if s.drawReserve(kind, n) {
				return nil
			}
			err = fmt.Errorf("%d of %d bytes are used and the policy is %s: %w", e.used.Load(), e.limit.Load(), e.Policy(), errs.ErrNoMemory)
		default:
			err = wait.once(s, n)
		}
		if err != nil {
			return err
		}
	}

	e.ttlReserve.repaid()
	s.notifyCleaner()
	return nil
}

// makeRoom takes one step towards room for n bytes, and reports whether there was any to take. This is the
// order in which memory is freed, for everybody. The shard lock is held.
func (s *shard) makeRoom(may rights, n int64) bool {
	e := s.e
	ev := e.newEvictor(may)
	s.fitBars(ev.now)

	// The pages of a collection are not charged before all have arrived.
	if s.growing != nil && s.growing.home.s == nil {
		n += e.arena.weight(s.growing)
	}
	beyondShare := may.inShare && e.replicas.bytes.Load()+n > e.shareLeft()

	switch {
	case may.inShare && n > e.replicaLimit():
		return false
	case s.evictReplicas(ev.now):
		return true
	case may.inShare && !beyondShare && s.closeHolesOfDrops():
		return true
	case may.entries && s.closeHolesOfStandIns():
		return true
	case may.entries && !beyondShare && ev.near(s):
		return true
	case may.inShare:
		// A promised copy must not be refused because the cold ones are out of reach just now.
		return s.trimReplicas(ev.now) || (e.promisedBytes(true) > 0 && ev.near(s))
	case may.insists && ev.evicts && e.sparesAny():
		ev.lastResort = true
		return ev.near(s)
	}

	return !may.entries && s.reclaim(fullShare)
}

// outrunsReplicas evicts replica entries that have no share until w has room for a segment of want
// blocks, and reports whether those within reach were too few. The write should then do with a short
// segment: a long one would cost several segments of served entries, of which it needs one at most.
func (s *shard) outrunsReplicas(w *write, want int) bool {
	e := s.e
	if !rightsOf[w.kind].insists || e.KeepsReplicas() || !e.replicasExceed() || !e.Evicts() {
		return false
	}

	for e.lacks(int64(s.needs(w, want))<<e.arena.BlockShift) > 0 {
		e.markLimitReached()
		if !s.makeRoom(rights{}, 0) {
			return true
		}
	}

	return false
}

// tryReserve takes n bytes if they fit under the ceiling. The second check closes a race:
// either enforceLimit sees these bytes, or they are given back here.
func (e *Engine) tryReserve(n int64) bool {
	for {
		used := e.used.Load()
		if used+n > e.ceiling.Load() {
			return false
		}
		if e.used.CompareAndSwap(used, used+n) {
			break
		}
	}
	if e.used.Load() > e.ceiling.Load() {
		e.used.Add(-n)
		return false
	}
	return true
}

// waiter is a writer that has nothing within its reach. It records its need as a deficit, which the holders
// of other shards cover when they unlock. So its wait ends even if it never finds a free lock.
type waiter struct {
	e                 *Engine
	deficit, retained int64 // its parts of the engine's
}

func (w *waiter) once(s *shard, n int64) error {
	e := w.e
	e.deficit.Add(n - w.deficit)
	w.deficit = n

	was := w.retained
	w.retained = s.retained()
	if all := e.retained.Add(w.retained - was); w.retained > 0 && all+n > e.ceiling.Load() {
		return fmt.Errorf("collections that are being written take %d of %d bytes: %w", all, e.ceiling.Load(), errs.ErrNoMemory)
	}

	s.evictAssemblies()
	runtime.Gosched()
	return nil
}

func (w *waiter) end() {
	if w.deficit != 0 || w.retained != 0 {
		w.e.deficit.Add(-w.deficit)
		w.e.retained.Add(-w.retained)
	}
}

// coverDeficit evicts from this shard what waiting writers need.
func (s *shard) coverDeficit() {
	e := s.e
	ev := e.newEvictor(rightsOf[ordinaryWrite])

	for ev.evicts && e.deficit.Load() > 0 && e.lacks(e.deficit.Load()) > 0 {
		if ev.in(s) {
			continue
		}
		if ev.lastResort && !s.dropAssemblies(maxTime) {
			return
		}
		ev.lastResort = true
	}
}
