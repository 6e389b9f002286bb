package protect

import (
	"slices"
	"sync"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
)

// This file notices what no new rule cures: a rule that does harm, and a flood of reads for missing rows.
// Both are judged by the last minute or two, so that a finding ends soon after its cause.

const (
	lately = 60_000 // ms
	// Loads have risen if they are a quarter more than before, and leastRise a minute.
	leastRise = 30
	// leastStalls is for how many loads readers must have waited in vain. One stall of an application is one.
	leastStalls = 10
	// leastFlood is the reads a minute from which missing rows are a flood.
	leastFlood = 600
)

// effectTally is some effects of a rule, up to a time or since one.
type effectTally struct {
	MS      int64 `json:"ms"`
	Saved   int64 `json:"saved"`
	InVain  int64 `json:"in_vain"`
	Stalls  int64 `json:"stalls"`
	HeldOff int64 `json:"held_off"`
}

func (e *effects) tally(now int64) effectTally {
	return effectTally{now, e.saved.Load(), e.inVain.Load(), e.stalls.Load(), e.heldOff.Load()}
}

// add joins the tally of another member.
func (t *effectTally) add(o effectTally) {
	t.MS = max(t.MS, o.MS)
	t.Saved += o.Saved
	t.InVain += o.InVain
	t.Stalls += o.Stalls
	t.HeldOff += o.HeldOff
}

// recentEffects keeps two tallies, a minute apart.
type recentEffects struct {
	mu           sync.Mutex
	older, newer effectTally
}

func newRecentEffects(now effectTally) *recentEffects { return &recentEffects{older: now, newer: now} }

// advance returns what has happened since the older tally.
func (r *recentEffects) advance(now effectTally) effectTally {
	r.mu.Lock()
	defer r.mu.Unlock()

	if now.MS-r.newer.MS >= lately {
		r.older = r.newer
		r.newer = now
	}
	was := r.older
	return effectTally{now.MS - was.MS, now.Saved - was.Saved, now.InVain - was.InVain, now.Stalls - was.Stalls, now.HeldOff - was.HeldOff}
}

func (s *Service) tickEffects() {
	for _, r := range s.book.Load().all() {
		r.recent.advance(r.tally(s.o.Now()))
		r.idleFor(s.o.Now())
		r.rejections.age(s.o.Now())
	}
}

// harmOf says what has become worse under a rule, or "". Loads also rise with traffic, so the rule is
// blamed only if it has cut enough values short to explain that, or if they doubled just after it was set.
func harmOf(r *Rule, row controlapi.ProtectRule, recent effectTally, now int64) string {
	before := row.Before.Loads
	rise := row.Now.Loads - before
	heldOff := recent.HeldOff * 60_000 / max(recent.MS, shortestSpan)
	explained := 3*heldOff >= 2*rise
	sudden := (r.Early || r.Jitter > 0) && before > 0 && rise >= before && now-row.AtMS < keepEpisodes

	switch {
	case rise >= max(before/4, leastRise) && (explained || sudden):
		return controlapi.HarmLoads
	case recent.Stalls >= leastStalls && recent.InVain > recent.Saved:
		return controlapi.HarmWaits
	}
	return ""
}

// flood is the latest misses of a prefix, per minute.
type flood struct {
	Missing  float64 `json:"missing"`  // that no store followed
	Repeated float64 `json:"repeated"` // those of them whose key was missed before
	Loads    float64 `json:"loads"`
	Loaded   bool    `json:"loaded"` // keys of the same shape are loaded after a miss
}

func (f *flood) add(o flood) {
	f.Missing += o.Missing
	f.Repeated += o.Repeated
	f.Loads += o.Loads
	f.Loaded = f.Loaded || o.Loaded
}

func (f flood) shown() controlapi.Flood {
	if f.Missing < max(leastFlood, f.Loads) {
		return controlapi.Flood{}
	}
	return controlapi.Flood{Reads: whole(f.Missing), Repeated: whole(f.Repeated), Loaded: f.Loaded}
}

func (s *Service) floodOf(episodes []episode, now int64) (f flood) {
	unfilled := slices.DeleteFunc(slices.Clone(episodes), func(e episode) bool {
		return e.stored != 0 || now-e.began > lately+longestLoad
	})
	if len(unfilled) == 0 {
		return f
	}

	// A miss counts as unfilled only after longestLoad, so the last seconds are not in the span.
	began := slices.MinFunc(unfilled, earlier).began
	var ended int64
	for _, e := range unfilled {
		ended = max(ended, e.latest, now-longestLoad)
	}
	each := 60_000 / float64(max(ended-began, shortestSpan))

	for _, e := range unfilled {
		f.Missing += each * float64(e.misses)
		f.Repeated += each * float64(e.misses-e.first)
		f.Loaded = f.Loaded || s.census.loaded(dbkey.Split(e.name))
	}
	for _, e := range episodes {
		if e.stored != 0 && e.began > began && e.began <= ended {
			f.Loads += each * float64(e.first)
		}
	}
	return f
}
