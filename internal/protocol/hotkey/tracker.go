package hotkey

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/keypattern"
)

// Options configure a Tracker. All may be left out.
type Options struct {
	Now func() time.Time
	// Owns reports whether a key is this tracker's to judge. OnChange is told when the state or
	// the notice of a key changes. Both run under the tracker's lock: they must neither wait nor
	// call it.
	Owns     func(key string) bool
	OnChange func(Change)
	// Counts reports whether Tick is given the reads that reach the keys' owner. Without that, as
	// at an aggregator, no key is ever called relieved.
	Counts func() bool
	// OnWindow is called by Run after each window, with the detector's counts. If it has work left
	// for a later window, it calls Wake.
	OnWindow func(top []Count)
}

// Change is a key's new status.
type Change struct {
	Status
	Was      State
	From     Level
	WasRuled bool
	User     string // who ordered it, if anybody
}

// Tracker keeps the set of hot keys, and moves them between levels.
type Tracker struct {
	o      Options
	wake   await.Signal
	asleep atomic.Bool // Run ends no windows

	mu      sync.Mutex
	rules   []Rule
	hot     map[string]*entry
	top     []Status // of the last window; replaced, never written
	reports reports
	counted map[string]Count // Tick's, kept so that it makes no garbage
}

// NewTracker returns a tracker with the default rule.
func NewTracker(o Options) *Tracker {
	if o.Now == nil {
		o.Now = time.Now
	}
	return &Tracker{o: o, wake: await.NewSignal(), hot: map[string]*entry{}, reports: newReports(), counted: map[string]Count{}}
}

// minTrigger bounds the alarms that a low threshold causes.
const minTrigger = 500

// trigger is the lowest threshold of reads.
func (t *Tracker) trigger() int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	least := DefaultRule().Reads
	for i := range t.rules {
		least = min(least, cmp.Or(t.rules[i].Reads, least))
	}
	return least
}

// early admits the keys that have had a second's worth of reads in a window of the given age. The
// last window counts too if a key is far above its threshold now: the burst began there.
func (t *Tracker) early(keys []tally, age time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	perSecond := 1 / max(age, time.Millisecond).Seconds()
	for _, k := range keys {
		rule, _ := Match(t.rules, k.Key)
		reads, rates := k.Reads, k.times(perSecond)
		if rates.Reads >= 4*rule.Reads {
			reads += k.before
		}
		if rule.Reads > 0 && reads >= rule.Reads || rule.Mode == Pin {
			t.admit(k.Key, t.load(Count{k.Key, rates, k.Error * perSecond}, 0))
		}
	}
}

// Tick judges a window: the counts of its hottest keys, and the accesses per second to all keys.
// An aggregator has neither.
func (t *Tracker) Tick(counts []Count, total int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := t.o.Now()
	t.reports.expire(now)
	measured := t.o.Counts != nil && t.o.Counts()
	counted := t.counted
	defer clear(counted)
	for key := range t.hot {
		counted[key] = Count{Key: key}
	}
	for key := range t.reports.sums {
		counted[key] = Count{Key: key}
	}
	for _, c := range counts {
		counted[c.Key] = c
	}
	type rank struct {
		key  string
		heat int64
	}
	order := make([]rank, 0, len(counted))
	for key, c := range counted {
		l := t.load(c, total)
		l.Measured = measured
		if e := t.hot[key]; e != nil && (e.observe(l, now) || !t.owns(key)) {
			t.remove(e)
		} else if e != nil {
			t.settle(e, "")
		}
		order = append(order, rank{key, l.Heat()})
	}
	slices.SortFunc(order, func(a, b rank) int { return cmp.Compare(b.heat, a.heat) })
	t.top = nil
	for _, k := range order[:min(len(order), 2*MaxKeys)] {
		l := t.load(counted[k.key], total)
		t.admit(k.key, l)
		if len(t.top) < topKeys && k.heat > 0 {
			t.top = append(t.top, t.status(k.key, l))
		}
	}
	t.admitPins()
}

const topKeys = 64

func (t *Tracker) status(key string, l Load) Status {
	if e := t.hot[key]; e != nil {
		return e.Status
	}
	return Status{Notice: Notice{Key: key}, Load: l, State: Cold}
}

// load adds the reports about a key to its count. Until clients know that a key is hot, any of
// them may be reading it.
func (t *Tracker) load(c Count, total int64) Load {
	sum := t.reports.sums[c.Key]
	l := Load{Wanted: c.plus(sum.Rates), Owner: c.Rates, Error: c.Error, Followers: sum.clients, Processes: cmp.Or(sum.clients, len(t.reports.latest))}
	if total > 0 {
		all := total + t.reports.accesses
		l.Share = min(1, float64(c.Accesses())/float64(total))
		l.BusyShare, l.Busy = float64(l.Wanted.Accesses())/float64(max(all, BusyNode)), all >= BusyNode
	}
	return l
}

func (t *Tracker) owns(key string) bool { return t.o.Owns == nil || t.o.Owns(key) }

func (r Rule) pinsOneKey() bool { return r.Mode == Pin && !r.Prefix }

// admit adds a key if it has become hot.
func (t *Tracker) admit(key string, l Load) {
	if t.hot[key] != nil {
		return
	}
	rule, index := Match(t.rules, key)
	if !rule.Hot(l) && !rule.pinsOneKey() || !t.owns(key) {
		return
	}
	e := &entry{Status: Status{Notice: Notice{Key: key}, Load: l, State: Cold, Rule: rule, Index: index, Since: t.o.Now()}}
	if len(t.hot) < MaxKeys || t.makeRoom(e) {
		t.hot[key] = e
		e.choose(e.Since)
		t.settle(e, "")
	}
}

func (t *Tracker) admitPins() {
	for i := range t.rules {
		if r := &t.rules[i]; r.pinsOneKey() {
			t.admit(r.Name(), Load{})
		}
	}
}

// makeRoom removes the coolest key if the newcomer is much hotter. The many keys that a prefix may
// pin displace only keys that have been here for a while.
func (t *Tracker) makeRoom(newcomer *entry) bool {
	var coolest *entry
	heat := func(e *entry) int64 { return max(e.Heat(), int64(e.reads)>>min(e.quiet.windows/quietWindows, 62)) }
	for _, e := range t.hot {
		if !e.Rule.pinsOneKey() && (coolest == nil || heat(e) < heat(coolest)) {
			coolest = e
		}
	}
	switch {
	case coolest == nil:
		return false
	case newcomer.Rule.pinsOneKey():
	case newcomer.Heat() <= 2*heat(coolest), newcomer.Rule.Mode == Pin && newcomer.Since.Sub(coolest.Since) < dwell && !DefaultRule().Hot(newcomer.Load):
		return false
	}
	t.remove(coolest)
	return true
}

// settle brings a key's state up to date, and tells of a change.
func (t *Tracker) settle(e *entry, user string) {
	before := e.Status
	e.decide(t.o.Now())
	e.Ruled = e.Level != None && e.Index < len(t.rules)
	e.Notice.Age = 0
	if e.Ruled { // clients learn of a new age at their next report
		e.Notice.Age = t.rules[e.Index].Age
	}
	if t.o.OnChange != nil && (e.State != before.State || e.Level != before.Level || e.Ruled != before.Ruled) {
		t.o.OnChange(Change{Status: e.Status, Was: before.State, From: before.Level, WasRuled: before.Ruled, User: user})
	}
}

func (t *Tracker) remove(e *entry) {
	delete(t.hot, e.Key)
	c := Change{Status: e.Status, Was: e.State, From: e.Level, WasRuled: e.Ruled}
	c.Notice, c.State = (Notice{Key: e.Key}), Cold
	if t.o.OnChange != nil {
		t.o.OnChange(c)
	}
}

// SetRules replaces the rules, which take effect at once. It keeps the slice.
func (t *Tracker) SetRules(rules []Rule) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.rules = rules
	t.Wake()
	for key, e := range t.hot {
		was := e.Rule
		e.Rule, e.Index = Match(rules, key)
		switch {
		case e.Rule == was:
			t.settle(e, "") // somebody may have written the default down, or removed it
		case e.Rule.warm(e.Load):
			e.approved, e.quiet = false, streak{}
			e.choose(t.o.Now())
			t.settle(e, "")
		default:
			t.remove(e)
		}
	}
	t.admitPins()
}

// Decide records a person's word: to relieve a key until it has cooled, or to leave it without a
// level for HoldTime. It reports whether the key is hot.
func (t *Tracker) Decide(key string, relieve bool, user string) (bool, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.catchUp()
	e := t.hot[key]
	switch {
	case e == nil:
		return false, nil
	case relieve && e.State == Ignored, !relieve && e.State == Pinned:
		return true, fmt.Errorf("rule %d (%.200s) does not allow that; change the rule", e.Index+1, e.Rule)
	case relieve && e.State == Written:
		return true, fmt.Errorf("no level helps %.200s, which is mostly written; split it, as client.Counter does", keypattern.Quote(key))
	}
	e.approved, e.heldUntil = relieve, (time.Time{})
	if !relieve {
		e.heldUntil = t.o.Now().Add(HoldTime)
	}
	t.settle(e, user)
	return true, nil
}

// Keys returns the hot keys, the hottest first.
func (t *Tracker) Keys() (keys []Status) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.catchUp()
	for _, e := range t.hot {
		keys = append(keys, e.Status)
	}
	slices.SortFunc(keys, func(a, b Status) int { return cmp.Or(cmp.Compare(b.Heat(), a.Heat()), cmp.Compare(a.Key, b.Key)) })
	return keys
}

// Top returns the busiest keys of the last window, hot or not, in order. The slice is shared.
func (t *Tracker) Top() []Status {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.top
}

// Level returns the level of a key.
func (t *Tracker) Level(key string) Level {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.catchUp()
	return t.status(key, Load{}).Level
}

// Notices returns the keys that have a level.
func (t *Tracker) Notices() (notices []Notice) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, e := range t.hot {
		if e.Level != None {
			notices = append(notices, e.Notice)
		}
	}
	return notices
}
