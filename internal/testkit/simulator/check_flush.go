package simulator

import (
	"slices"
	"time"
)

// sweepWithin is the time in which FLUSHALL must reach every node to empty a cluster whose slots move.
const sweepWithin = 4 * time.Second

// allDatabases is the database of FLUSHALL.
const allDatabases = -1

// sweep is FLUSHALL or FLUSHDB on some nodes, one after the other.
type sweep struct {
	db    int
	keys  []*key // of that database; nothing excuses the loss of others
	began time.Time
	nodes []*process
	whole bool // it reaches every process of a site that is in one piece
	// steady has the node for each key whose slot stays where it is, with the key in it.
	steady map[*key]*process
	held   map[*key]bool // somebody served its slot at the beginning
}

func (f *sweep) command() string {
	if f.db == allDatabases {
		return "FLUSHALL"
	}
	return "FLUSHDB"
}

// beginFlush notes who serves what before the first FLUSHALL. w.mu is held.
func (w *world) beginFlush(nodes []*process, db int) *sweep {
	w.observe()
	s := nodes[0].machine.site
	f := &sweep{db: db, began: time.Now(), nodes: nodes, steady: map[*key]*process{}, held: map[*key]bool{}}
	f.keys = slices.DeleteFunc(slices.Clone(w.keys), func(k *key) bool { return db != allDatabases && k.db != db })
	f.whole = slices.Equal(nodes, s.running()) && !s.split && !w.troubled(s) && s.reconciled
	for _, k := range f.keys {
		for _, p := range nodes {
			if p.node.Serving(k.slot) {
				f.held[k] = true
				if p.machine.site.settled && !p.trial {
					f.steady[k] = p
				}
			}
		}
	}
	return f
}

// noteFlush follows one FLUSHALL. w.mu is held.
func (w *world) noteFlush(f *sweep, p *process, done bool) {
	w.observe()
	f.whole = f.whole && done
	s := p.machine.site
	if p.trial {
		return
	}
	s.cold.spoilt = true
	w.link.flushed(w, s, f)
	reached := w.sideOf(p)
	for _, k := range f.keys {
		if f.steady[k] == p && s.settled && done {
			w.flushed(k, p, f)
			continue
		}
		// While slots move or nodes are apart, the key may have been at that node.
		k.flushes = append(k.flushes, &change{what: f.command(), by: p, from: f.began, to: time.Now(), side: reached})
		if v := k.latest(s); v != nil && v.excuse == noExcuse && (!s.settled || !done) && w.kin.met.same(p, v.by) {
			v.excuse = lostFlushed
		}
	}
}

// endFlush follows the last FLUSHALL. w.mu is held.
func (w *world) endFlush(f *sweep) {
	s := f.nodes[0].machine.site
	if !f.whole || time.Since(f.began) > sweepWithin || !slices.Equal(f.nodes, s.running()) {
		return
	}
	for _, k := range f.keys {
		if f.held[k] && f.steady[k] == nil {
			w.flushed(k, f.nodes[0], f)
		}
	}
}

// flushed notes that a key was flushed. That concerns only what was written in the node's own
// cluster: a newcomer removes nothing from a cluster that it joins afterwards.
func (w *world) flushed(k *key, p *process, f *sweep) {
	c := &change{what: f.command(), by: p, from: f.began, to: time.Now(), sure: true}
	for _, earlier := range k.changes {
		switch {
		case earlier.value == "":
		case earlier.site() != c.site(): // the cluster keeps its copy of the twin's value
			c.sure = c.sure && !w.isNewcomer(p)
		case earlier.by.trial || !w.kin.joined.same(p, earlier.by):
			c.sure = false
		}
	}
	if v := k.latest(c.site()); v == nil || w.kin.met.same(p, v.by) {
		k.changes = append(k.changes, c)
	}
}

// isNewcomer tells whether the site of p has an older node, running or with a warm file, that p has never joined.
func (w *world) isNewcomer(p *process) bool {
	stranger := func(q *process) bool {
		return q != nil && !q.trial && q.born.Before(p.born) && !w.kin.joined.same(p, q)
	}
	older := func(m *machine) bool { return stranger(m.process) || stranger(m.file) }
	return slices.ContainsFunc(p.machine.site.machines, older)
}
