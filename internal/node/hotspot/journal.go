package hotspot

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/hotkey"
	"github.com/ringcache/ringcache/internal/protocol/keypattern"
)

const (
	// The journal keeps the periodKeys busiest keys of each period for a day.
	journalSpan  = 24 * time.Hour
	periodLength = 15 * time.Minute
	periodKeys   = 32
	// maxActions bounds the actions of rules that are kept, and those of people.
	maxActions = 64
	// eventsPerMinute bounds the events about new hot keys, which share a log with all others.
	eventsPerMinute = 6
)

// journal is this node's memory of the last day.
type journal struct {
	began time.Time

	mu        sync.Mutex
	periods   []*period                 // the oldest first
	actions   [2][]controlapi.HotAction // of rules, and of people
	announced [eventsPerMinute]time.Time
}

type period struct {
	start time.Time
	peaks map[keyID]*peak
	uses  map[string]ruleUse // by the keys of the rule
}

type keyID struct{ source, key string }

// peak is a key's busiest second of a period.
type peak struct {
	keyID
	load              hotkey.Load
	at                int64 // Unix ms, as the next two
	hotFrom, hotUntil int64
	accesses          int64 // in all seconds
	state             hotkey.State
	level             hotkey.Level
}

// ruleUse is what a rule did.
type ruleUse struct {
	Keys      string `json:"keys"`
	HotKeys   int    `json:"hot_keys"`
	Changes   int    `json:"changes"`
	Proposals int    `json:"proposals"`
	Approved  int    `json:"approved"`
}

func (u ruleUse) addTo(all map[string]ruleUse) {
	o := all[u.Keys]
	all[u.Keys] = ruleUse{u.Keys, u.HotKeys + o.HotKeys, u.Changes + o.Changes, u.Proposals + o.Proposals, u.Approved + o.Approved}
}

// current returns the open period. The mutex is held.
func (j *journal) current(now time.Time) *period {
	if n := len(j.periods); n == 0 || now.Sub(j.periods[n-1].start) >= periodLength {
		j.periods = slices.DeleteFunc(j.periods, func(p *period) bool { return now.Sub(p.start) > journalSpan })
		j.periods = append(j.periods, &period{now, map[keyID]*peak{}, map[string]ruleUse{}})
	}
	return j.periods[len(j.periods)-1]
}

// since returns the periods that began after a time. The mutex is held.
func (j *journal) since(from time.Time) []*period {
	i, _ := slices.BinarySearchFunc(j.periods, from, func(p *period, t time.Time) int { return p.start.Compare(t) })
	return j.periods[i:]
}

// observe notes the busiest keys of a window.
func (j *journal) observe(now time.Time, source string, top []hotkey.Status) {
	j.mu.Lock()
	defer j.mu.Unlock()
	peaks := j.current(now).peaks
	for _, k := range top[:min(len(top), periodKeys)] {
		id := keyID{source, k.Key}
		if peaks[id] == nil {
			peaks[id] = &peak{keyID: id}
		}
		p := peaks[id]
		p.accesses += k.Wanted.Accesses()
		if k.Heat() > p.load.Heat() {
			p.load, p.at = k.Load, now.UnixMilli()
		}
		if k.State != hotkey.Cold && k.State != hotkey.Cooling {
			p.state, p.level, p.hotFrom, p.hotUntil = k.State, k.Level, cmp.Or(p.hotFrom, k.Since.UnixMilli()), now.UnixMilli()
		}
	}
	if len(peaks) > periodKeys {
		for _, p := range greatest(slices.Collect(maps.Values(peaks)), len(peaks)-periodKeys, func(p *peak) int64 { return -p.load.Heat() }) {
			delete(peaks, p.keyID)
		}
	}
}

// change notes what happened to a key.
func (j *journal) change(now time.Time, source string, c hotkey.Change) {
	j.log(controlapi.HotAction{AtMS: now.UnixMilli(), What: string(c.State), Key: keypattern.Quote(c.Key), Source: source,
		From: c.From.String(), To: c.Level.String(), Rule: c.Rule.String(), User: c.User})
	j.mu.Lock()
	defer j.mu.Unlock()
	use := ruleUse{c.Rule.Pattern.String(), one(c.Was == hotkey.Cold), one(c.From != c.Level), one(c.State == hotkey.Proposed),
		one(c.Was == hotkey.Proposed && c.User != "" && c.Level != hotkey.None)}
	if uses := j.current(now).uses; len(uses) < hotkey.MaxRules || uses[use.Keys].Keys != "" {
		use.addTo(uses)
	}
}

func (j *journal) log(a controlapi.HotAction) {
	a.User = event.Printable(a.User)
	j.mu.Lock()
	defer j.mu.Unlock()
	list := &j.actions[one(a.User != "")]
	*list = append((*list)[one(len(*list) == maxActions):], a)
}

func (j *journal) mayAnnounce(now time.Time) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	i := slices.IndexFunc(j.announced[:], func(t time.Time) bool { return now.Sub(t) >= time.Minute })
	if i >= 0 {
		j.announced[i] = now
	}
	return i >= 0
}

// summary returns the actions, the latest first, and what each rule did.
func (j *journal) summary(now time.Time) (actions []controlapi.HotAction, uses []ruleUse) {
	j.mu.Lock()
	defer j.mu.Unlock()
	all := map[string]ruleUse{}
	for _, p := range j.since(now.Add(-journalSpan)) {
		for _, u := range p.uses {
			u.addTo(all)
		}
	}
	actions = slices.Concat(j.actions[1], j.actions[0])
	slices.Reverse(actions)
	return actions, slices.Collect(maps.Values(all))
}

// peaks returns those of the periods that overlap a time.
func (j *journal) peaks(from, until time.Time) (out []peak) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, period := range j.periods {
		if !period.start.After(until) && period.start.Add(periodLength+hotkey.Window).After(from) {
			for _, p := range period.peaks {
				out = append(out, *p)
			}
		}
	}
	return out
}

// accesses adds up those of one of the node's own keys in the last two periods.
func (j *journal) accesses(key string, now time.Time) (n int64) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, period := range j.since(now.Add(-2 * periodLength)) {
		if p := period.peaks[keyID{key: key}]; p != nil {
			n += p.accesses
		}
	}
	return n
}
