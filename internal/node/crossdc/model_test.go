package crossdc

import (
	"hash/maphash"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
	"unique"
)

// The model has one key, and tries every order of changes, loads, evictions, questions, late and lost
// answers, and moves of the key's slot. The real rules decide. A tick is five seconds.

const (
	tick    = fresh
	present = 1000 * tick
	longAgo = 3 // ticks; the rules do not tell greater ages apart
	maxLag  = 2 // ticks that a database replica, or a handover of marks, may be behind
)

type age uint8

func (a age) moment() moment { return present - moment(a)*tick }
func (a *age) grow(most age) { *a = min(*a+1, most) }

type modelCluster struct {
	value                   uint8 // a version of the database; 0: none
	server                  uint8 // which of its two nodes
	moved                   bool
	changed, opened, marked age
	by                      uint8
	rewritten               bool
	markBehind              bool // the former server has yet to send a mark
}

// modelLine leads from one node of a cluster to the server of another.
type modelLine struct {
	waiting, handedOut bool // an invalidation
	heard              age
	modelAnswer
}

type modelAnswer struct {
	invalidate bool
	value      uint8
	asked      age
	overtaken  bool // by an invalidation
}

type modelState struct {
	db, writer, moves uint8
	written           age
	clusters          [3]modelCluster
	lines             [3][3][2]modelLine // from, to, node
}

type model struct {
	clusters, changes, moves uint8
	answers                  uint8 // how many may be under way at once; 0: one on every line
	rules
	// What else can be broken:
	anyTwin, anyOrder, noSecondDrop, silentHandover, noHandover bool
}

func (m *model) eachLine(s *modelState, fn func(from, to, node uint8, l *modelLine)) {
	for from := range m.clusters {
		for to := range m.clusters {
			for node := range uint8(2) {
				if from != to && (node == 0 || s.clusters[from].moved) {
					fn(from, to, node, &s.lines[from][to][node])
				}
			}
		}
	}
}

func (c *modelCluster) past() past {
	return past{c.opened.moment(), c.changed.moment(), mark{at: c.marked.moment(), by: uint32(c.by), rewritten: c.rewritten}}
}

func (m *model) write(c *modelCluster, version uint8) {
	c.value, c.rewritten = version, c.rewritten || !m.over(c.past().mark, present) && !m.noSecondDrop
}

// step applies a change to a copy of the state.
type step func(name string, at uint8, change func(*modelState))

func (m *model) clientSteps(s *modelState, i uint8, next step) {
	if s.db <= m.changes { // a write over a value is this and a load
		next("change", i, func(s *modelState) {
			c := &s.clusters[i]
			s.db, s.writer, s.written, c.value, c.changed = s.db+1, i, 0, 0, 0
			m.eachLine(s, func(from, _, node uint8, l *modelLine) { l.waiting = l.waiting || from == i && node == c.server })
		})
	}
	if s.clusters[i].value != 0 {
		next("evict", i, func(s *modelState) { s.clusters[i].value = 0 })
		return
	}
	next("load", i, func(s *modelState) { m.write(&s.clusters[i], s.db) })
	if s.written <= maxLag && s.writer != i {
		next("lagging load", i, func(s *modelState) { m.write(&s.clusters[i], s.db-1) })
	}
}

func (m *model) nodeSteps(s *modelState, i uint8, next step) {
	c := s.clusters[i]
	if c.rewritten && m.over(c.past().mark, present) {
		next("second drop", i, func(s *modelState) { s.clusters[i].value, s.clusters[i].rewritten = 0, false })
	}
	if c.markBehind {
		next("marks follow", i, func(s *modelState) {
			c := &s.clusters[i]
			c.markBehind, c.marked, c.by, c.rewritten = false, min(c.marked, c.opened), 0, true
		})
	}
	if s.moves == m.moves || c.markBehind {
		return
	}
	next("move", i, func(s *modelState) {
		s.moves++
		s.clusters[i] = modelCluster{value: c.value, server: 1 - c.server, moved: true, changed: longAgo, marked: longAgo,
			markBehind: (c.rewritten || c.marked < longAgo) && !m.noHandover}
		m.eachLine(s, func(_, to, _ uint8, l *modelLine) {
			if to == i { // the new server has heard all about its other slots
				*l = modelLine{waiting: l.waiting || l.handedOut}
			}
		})
	})
}

func (m *model) lineSteps(s *modelState, from, to, node uint8, next step) {
	l, teller := s.lines[from][to][node], s.clusters[from]
	line := func(s *modelState) *modelLine { return &s.lines[from][to][node] }
	if node != teller.server && (l.waiting || l.handedOut) {
		next("the backlog follows", from, func(s *modelState) {
			line(s).waiting, line(s).handedOut, s.lines[from][to][teller.server].waiting = false, false, true
			if !m.silentHandover {
				s.clusters[from].opened = 0
			}
		})
	}
	if l.modelAnswer != (modelAnswer{}) {
		next("lose", to, func(s *modelState) { *line(s) = modelLine{waiting: l.waiting || l.handedOut, heard: l.heard} })
		next("receive", to, func(s *modelState) { m.receive(s, from, to, line(s)) })
		return
	}
	var unheard age
	var underWay uint8
	m.eachLine(s, func(_, asker, _ uint8, l *modelLine) {
		if asker == from {
			unheard = max(unheard, l.heard)
		}
		if l.modelAnswer != (modelAnswer{}) {
			underWay++
		}
	})
	answer := func(value uint8) {
		if m.answers > 0 && underWay == m.answers && (l.waiting || value != 0) {
			return
		}
		next("answer", from, func(s *modelState) {
			*line(s) = modelLine{handedOut: l.waiting, heard: l.heard, modelAnswer: modelAnswer{invalidate: l.waiting, value: value}}
			if !l.waiting && value == 0 { // if it came later, it would only allow less
				line(s).heard = 0
			}
		})
	}
	// Only a value that is old, or may yet become so, can do harm.
	answer(0)
	if node == teller.server && teller.value <= m.changes && m.mayGive(teller.past(), unheard.moment(), present) {
		answer(teller.value)
	}
}

func (m *model) receive(s *modelState, from, to uint8, l *modelLine) {
	c, serial := &s.clusters[to], uint32(from+1)
	if m.anyTwin {
		serial = 1
	}
	if l.invalidate {
		invalidated := m.invalidate(c.past().mark, serial, present)
		c.value, c.marked, c.by, c.rewritten = 0, 0, uint8(invalidated.by), invalidated.rewritten
		m.eachLine(s, func(_, asker, _ uint8, l *modelLine) { l.overtaken = l.overtaken || asker == to && l.value != 0 })
	}
	p, asked := c.past(), l.asked.moment()
	if !l.overtaken || m.anyOrder {
		p.at = min(p.at, asked) - 1
	}
	if c.value == 0 && m.mayTake(p, serial, asked, present) {
		c.value = l.value
	}
	*l = modelLine{waiting: l.waiting, heard: l.asked}
}

func (m *model) pass(s *modelState) {
	for i := range m.clusters {
		c := &s.clusters[i]
		c.changed.grow(longAgo)
		c.opened.grow(longAgo)
		c.marked.grow(longAgo)
		if c.marked == longAgo {
			c.by = 0
		}
	}
	s.written.grow(longAgo)
	m.eachLine(s, func(_, _, _ uint8, l *modelLine) {
		l.heard.grow(2)
		if l.modelAnswer != (modelAnswer{}) {
			l.asked.grow(2)
		}
	})
}

// leftBehind reports whether a cluster has an old value that nothing is going to remove.
func (m *model) leftBehind(s *modelState) bool {
	var doomed [3]bool
	m.eachLine(s, func(_, to, _ uint8, l *modelLine) { doomed[to] = doomed[to] || l.waiting || l.handedOut })
	for i, c := range s.clusters {
		if c.value != 0 && c.value < s.db && !doomed[i] && !c.rewritten && !c.markBehind {
			return true
		}
	}
	return false
}

// explore returns the number of states, and a shortest story that leaves an old value behind. It
// remembers 64-bit hashes of the states, so it could overlook one: among 100 million, in one run of 3,700.
func (m *model) explore() (states int, story string) {
	type visit struct {
		step   unique.Handle[string]
		parent int32
		at     uint8
	}
	s := modelState{db: 1, written: longAgo}
	for i := range s.clusters {
		s.clusters[i] = modelCluster{changed: longAgo, opened: longAgo, marked: longAgo}
	}
	seed := maphash.MakeSeed()
	queue, visits, seen := []modelState{s}, []visit{{}}, map[uint64]struct{}{maphash.Comparable(seed, s): {}}
	var successor modelState
	var i int32
	next := func(name string, at uint8, change func(*modelState)) {
		successor = s
		change(&successor)
		if successor == s {
			return
		}
		seen[maphash.Comparable(seed, successor)] = struct{}{}
		if len(seen) > len(visits) {
			queue, visits = append(queue, successor), append(visits, visit{unique.Make(name), i, at})
		}
	}
	for ; len(queue) > 0; i++ {
		s, queue = queue[0], queue[1:]
		if m.leftBehind(&s) {
			for ; i > 0; i = visits[i].parent {
				story = ", " + []string{"A: ", "B: ", "C: ", ""}[visits[i].at] + visits[i].step.Value() + story
			}
			return len(visits), strings.TrimPrefix(story, ", ")
		}
		for c := range m.clusters {
			m.clientSteps(&s, c, next)
			m.nodeSteps(&s, c, next)
		}
		m.eachLine(&s, func(from, to, node uint8, _ *modelLine) { m.lineSteps(&s, from, to, node, next) })
		if !slices.ContainsFunc(s.clusters[:], func(c modelCluster) bool { return c.markBehind && c.opened == maxLag }) {
			next("tick", 3, m.pass)
		}
	}
	return len(visits), ""
}

func TestModelLeavesNoOldValueBehind(t *testing.T) {
	models := []model{{clusters: 2, changes: 1}}
	if !testing.Short() {
		models = append(models, model{clusters: 2, changes: 2}, model{clusters: 2, changes: 1, moves: 1})
	}
	if os.Getenv("RINGCACHE_LONG") == "1" {
		models = append(models, model{clusters: 2, changes: 1, moves: 2}, model{clusters: 2, changes: 2, moves: 1},
			model{clusters: 3, changes: 1, answers: 2})
	}
	for _, m := range models {
		m.rules = conflictRules
		states, story := m.explore()
		t.Logf("%d clusters, %d changes, %d moves: %d states", m.clusters, m.changes, m.moves, states)
		if story != "" {
			t.Error(story)
		}
	}
}

func TestModelFailsWithoutEachRule(t *testing.T) {
	if testing.Short() {
		t.Skip("not concurrent")
	}
	for name, damage := range map[string]func(*model){
		"a changed key takes values":      func(m *model) { m.changed = 0 },
		"it refuses them for 10 s only":   func(m *model) { m.changed = 2 * fresh },
		"a dropped key is not marked":     func(m *model) { m.invalidated = 0 },
		"it is not dropped again":         func(m *model) { m.noSecondDrop = true },
		"it takes from a third cluster":   func(m *model) { m.anyTwin, m.clusters = true, 3 },
		"it takes an overtaken answer":    func(m *model) { m.anyOrder, m.moves = true, 1 },
		"who has not heard gives":         func(m *model) { m.heard = time.Hour },
		"a late answer is taken":          func(m *model) { m.answer = time.Hour },
		"a slot that moved is not quiet":  func(m *model) { m.opened, m.moves = 0, 1 },
		"nor one whose backlog has come":  func(m *model) { m.silentHandover, m.moves = true, 1 },
		"marks do not follow their slots": func(m *model) { m.noHandover, m.moves = true, 1 },
	} {
		m := model{clusters: 2, changes: 1, rules: conflictRules}
		damage(&m)
		if _, story := m.explore(); story == "" {
			t.Errorf("%s, and nothing goes wrong", name)
		} else {
			t.Logf("%s: %s", name, story)
		}
	}
}
