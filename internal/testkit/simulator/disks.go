package simulator

import (
	"errors"
	"os"
	"time"
)

func copyDir(from, to string) (err error) {
	for range 3 {
		err = errors.Join(os.RemoveAll(to), os.CopyFS(to, os.DirFS(from)))
		if !errors.Is(err, os.ErrNotExist) { // else a running node has just renamed a file
			break
		}
	}

	return err
}

// backUp copies the directory of a stopped node.
func (w *world) backUp(a Act) bool {
	m := w.named(a.Words)[0]
	w.mu.Lock()
	defer w.mu.Unlock()
	if m.process != nil || m.file == nil || m.file.trial {
		return false
	}
	m.backup = m.file
	w.must(copyDir(w.dirOf(m), w.dirOf(m)+".backup"))
	return true
}

// rollBack starts a stopped node with the old copy of its directory, beside its running cluster.
// By itself, no node could tell such a directory from its latest.
func (w *world) rollBack(a Act) bool {
	m := w.named(a.Words)[0]
	if !w.replaceDir(m, func() bool { return m.backup != nil && m.backup != m.file }, w.dirOf(m)+".backup") {
		return false
	}
	w.mu.Lock()
	m.copied = m.backup
	if !w.keep { // sealed copies have no age then, so all changes in the old file count against them
		w.excuse(lostEditedBeforeRollback, occasion{site: m.site, node: m.backup, from: m.backup.ended})
	}
	w.mu.Unlock()
	w.start(Act{Words: a.Words})
	w.settle()
	return true
}

// clone starts a new machine with a copy of the directory of a running node, whose ID it takes.
func (w *world) clone(a Act) bool {
	machines := w.named(a.Words)
	from, to := machines[0], machines[1]
	possible := func() bool {
		return from.process != nil && from.dir && !from.process.trial && !to.used && to.site == from.site && !w.faults.severed(from, to)
	}
	if !w.replaceDir(to, possible, w.dirOf(from)) {
		return false
	}
	w.mu.Lock()
	if from.process != nil { // copies take its place as after a crash
		w.noteOrphans(from.process)
	}
	w.mu.Unlock()
	w.start(Act{Words: a.Words[1:]})
	w.await(time.Minute, func() bool { return from.process == nil || to.process == nil })
	w.awaitStops()

	// The operator follows the message, and removes the directory of the one that has left.
	w.mu.Lock()
	defer w.mu.Unlock()
	if from.process != nil && to.process != nil {
		w.report("unsettled", "%s and %s have run with one ID for a minute", from.process, to.process)
	}
	for _, m := range machines {
		if m.process == nil {
			w.must(os.RemoveAll(w.dirOf(m)))
			m.moves++
			m.dir, m.file, m.backup, m.host = false, nil, nil, m.host+"x"
		}
	}
	return true
}

// replaceDir gives a stopped machine other files, if its site is calm and that is possible.
func (w *world) replaceDir(m *machine, possible func() bool, with string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if m.process != nil || !possible() || !w.calm(m.site) || len(m.site.serving()) == 0 {
		return false
	}
	if m.site.mayWithhold() {
		w.excuse(lostWithheld, occasion{site: m.site})
	}
	w.harm(m.site)
	m.dir, m.file, m.seeds = true, nil, seedsAll
	w.must(copyDir(with, w.dirOf(m)))
	return true
}

// fillDisk leaves no room for the entries of a running node.
func (w *world) fillDisk(a Act) bool {
	running := w.responsive(a.Words)
	if len(running) == 0 {
		return false
	}
	p := running[0]
	w.mu.Lock()
	defer w.mu.Unlock()
	if p.dir != "" && p.ending == "" && !p.diskFull {
		p.diskFull = failWrites(p.dir)
	}
	return p.diskFull
}
