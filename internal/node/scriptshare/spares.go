package scriptshare

import (
	"container/list"
	"sync"

	"github.com/ringcache/ringcache/internal/storage/exec"
)

// The bounds of the spares. Loaded scripts have those of a node's own, and those of EVAL have room beside them.
const (
	maxSpares      = 1024 // of each kind
	maxLoadedBytes = 8 << 20
	maxEvaledBytes = 2 << 20
)

// spares are the scripts that a node holds for other members. They are not compiled until a client
// calls them here, so they cost little and displace none of the node's own.
type spares struct {
	mu     sync.Mutex
	era    int64
	bySHA  map[string]*list.Element // of exec.ScriptSource
	loaded shelf
	evaled shelf
}

type shelf struct {
	scripts list.List // the oldest first
	bytes   int
}

// enter drops the scripts of earlier eras, and reports whether this one still lasts. mu is held.
func (s *spares) enter(era int64) bool {
	if era > s.era || s.bySHA == nil {
		s.era = era
		s.bySHA = map[string]*list.Element{}
		s.loaded = shelf{}
		s.evaled = shelf{}
	}
	return era == s.era
}

func (s *spares) shelfOf(script exec.ScriptSource) (on *shelf, maxBytes int) {
	if script.Loaded {
		return &s.loaded, maxLoadedBytes
	}
	return &s.evaled, maxEvaledBytes
}

func (s *spares) add(script exec.ScriptSource, era int64) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if !s.enter(era) {
		return
	}
	if at := s.bySHA[script.SHA]; at != nil {
		script.Loaded = script.Loaded || at.Value.(exec.ScriptSource).Loaded
		s.remove(at)
	}

	on, maxBytes := s.shelfOf(script)
	s.bySHA[script.SHA] = on.scripts.PushBack(script)
	on.bytes += len(script.Source)

	for on.scripts.Len() > maxSpares || on.bytes > maxBytes {
		s.remove(on.scripts.Front())
	}
}

// remove is called with mu held.
func (s *spares) remove(at *list.Element) {
	script := at.Value.(exec.ScriptSource)
	on, _ := s.shelfOf(script)

	on.scripts.Remove(at)
	on.bytes -= len(script.Source)
	delete(s.bySHA, script.SHA)
}

func (s *spares) find(sha string, era int64) (exec.ScriptSource, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if !s.enter(era) || s.bySHA[sha] == nil {
		return exec.ScriptSource{}, false
	}
	return s.bySHA[sha].Value.(exec.ScriptSource), true
}

// all returns the spares, the oldest of each kind first.
func (s *spares) all(era int64) (scripts []exec.ScriptSource) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if !s.enter(era) {
		return nil
	}
	for _, on := range []*shelf{&s.loaded, &s.evaled} {
		for at := on.scripts.Front(); at != nil; at = at.Next() {
			scripts = append(scripts, at.Value.(exec.ScriptSource))
		}
	}
	return scripts
}
