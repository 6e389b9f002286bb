package hotspot

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/node/service"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/hotkey"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

const (
	// maxSources bounds the foreign caches that one node is the aggregator for. One is forgotten after
	// sourceIdle without a report.
	maxSources = 16
	sourceIdle = time.Minute
)

// listeners are the sessions that have sent a report.
type listeners struct {
	mu   sync.Mutex
	byID map[uint64]listener
}

type listener struct {
	service.Caller
	source string
}

// add registers a session, unless it reports on another source.
func (l *listeners) add(c service.Caller, source string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if was, ok := l.byID[c.ID()]; ok && was.source != source {
		return fmt.Errorf("this connection reports on the source %q; use one connection for each source", was.source)
	}
	if l.byID == nil {
		l.byID = map[uint64]listener{}
	}
	l.byID[c.ID()] = listener{c, source}
	return nil
}

func (l *listeners) remove(id uint64) (source string, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	was, ok := l.byID[id]
	delete(l.byID, id)
	return was.source, ok
}

func (l *listeners) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.byID)
}

// push sends a notice to the listeners that may read its key now.
func (l *listeners) push(source string, n hotkey.Notice) {
	l.mu.Lock()
	all := slices.Collect(maps.Values(l.byID))
	l.mu.Unlock()
	name := n.Key
	db, key := dbkey.Split(name)
	n.Key = key
	msg := n.Push()
	for _, c := range all {
		if c.source == source && c.Proto() == 3 && c.DB() == db && c.MayRead(name) {
			c.Push(msg)
		}
	}
}

// report answers HOTKEYS REPORT. The session listens before the list is made, and pushes follow
// the reply, so it misses no change.
func (s *Service) report(c service.Caller, args [][]byte, w *resp.Writer) error {
	r, err := hotkey.ParseReport(args)
	if err != nil {
		return err
	}
	if addr := s.o.Node.OwnerAddr(r.Source); r.Source != "" && addr != "" {
		w.Error(fmt.Sprint("MOVED ", ring.SlotString(r.Source), " ", addr))
		return nil
	}
	if err := s.listeners.add(c, r.Source); err != nil {
		return err
	}
	t, err := s.trackerFor(r.Source)
	if err != nil {
		return err
	}
	hotkey.WriteNotices(w, exchange(t, c.ID(), c.DB(), c.MayRead, r.Keys))
	return nil
}

// ReportLocally is report for a client in this process. It has no session, so it gets no pushes.
func (s *Service) ReportLocally(client uint64, db dbkey.DB, counts []hotkey.Count) []hotkey.Notice {
	return exchange(s.own, client, db, func(string) bool { return true }, counts[:min(len(counts), hotkey.MaxKeys)])
}

// exchange takes a client's counts, and returns the hot keys that it may know of.
func exchange(t *hotkey.Tracker, client uint64, in dbkey.DB, mayRead func(string) bool, counts []hotkey.Count) (own []hotkey.Notice) {
	for i := range counts {
		counts[i].Key = dbkey.NameString(in, counts[i].Key)
	}
	t.Report(client, slices.DeleteFunc(counts, func(k hotkey.Count) bool { return !mayRead(k.Key) }))

	for _, n := range t.Notices() {
		if db, key := dbkey.Split(n.Key); db == in && mayRead(n.Key) {
			n.Key = key
			own = append(own, n)
		}
	}
	return own
}

// Announces reports whether clients are told to keep any key of this node in their memory.
func (s *Service) Announces() bool { return len(s.own.Notices()) > 0 }

// Closed forgets a session.
func (s *Service) Closed(id uint64) {
	if source, ok := s.listeners.remove(id); ok {
		if t := s.trackers()[source]; t != nil {
			t.Forget(id)
		}
	}
}

// sources are the foreign caches that this node is the aggregator for: it owns the slots of their names.
type sources struct {
	mu     sync.Mutex
	byName map[string]*source
}

type source struct {
	tracker *hotkey.Tracker
	heard   time.Time
}

// trackerFor returns the tracker for a report, which may be the first of its source.
func (s *Service) trackerFor(name string) (*hotkey.Tracker, error) {
	if name == "" {
		return s.own, nil
	}
	all := &s.sources
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.byName[name] == nil {
		if len(all.byName) == maxSources {
			return nil, fmt.Errorf("this node is the centre for %d caches, the limit; all clients of a cache must give it the same name", maxSources)
		}
		if all.byName == nil {
			all.byName = map[string]*source{}
		}
		t := hotkey.NewTracker(hotkey.Options{Now: s.o.Now, OnChange: func(c hotkey.Change) { s.changed(name, c) }})
		t.SetRules(*s.rules.inForce.Load())
		all.byName[name] = &source{tracker: t}
		s.own.Wake()
	}
	all.byName[name].heard = s.o.Now()
	return all.byName[name].tracker, nil
}

// trackers returns all trackers by source.
func (s *Service) trackers() map[string]*hotkey.Tracker {
	s.sources.mu.Lock()
	defer s.sources.mu.Unlock()
	all := map[string]*hotkey.Tracker{"": s.own}
	for name, src := range s.sources.byName {
		all[name] = src.tracker
	}
	return all
}

func (s *Service) tickSources(now time.Time) {
	s.sources.mu.Lock()
	maps.DeleteFunc(s.sources.byName, func(name string, src *source) bool {
		return now.Sub(src.heard) > sourceIdle || s.o.Node.OwnerAddr(name) != ""
	})
	s.sources.mu.Unlock()
	for name, t := range s.trackers() {
		if name != "" {
			t.Tick(nil, 0)
		}
	}
}
