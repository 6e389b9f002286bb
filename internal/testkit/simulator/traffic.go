package simulator

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/resp"
)

const (
	// fillerBytes is the size of the values that fill a cache. Nobody reads them.
	fillerBytes = 2000
	// useEvery is the pause between two rounds of the act use.
	useEvery = 150 * time.Millisecond
)

// lifetimes are the TTLs of keys that have one, and of locks.
var lifetimes = []time.Duration{2 * time.Second, 40 * time.Second, 7 * time.Minute, 2 * time.Hour, 100 * time.Hour}

// entry picks the node through which a client enters; nil if none of the named ones answers.
func (w *world) entry(names []string) *process {
	candidates := w.responsive(names[:1])
	if len(names[0]) > 1 { // a site
		candidates = slices.DeleteFunc(candidates, func(p *process) bool { return p.trial })
	}
	if len(candidates) == 0 {
		return nil
	}
	return candidates[w.rnd.IntN(len(candidates))]
}

// some picks so many percent of the keys.
func (w *world) some(percent int) []*key {
	return slices.DeleteFunc(slices.Clone(w.keys), func(*key) bool { return w.rnd.IntN(100) >= percent })
}

// each sends one command for each key, and has the checker look at the replies.
func (w *world) each(entry *process, keys []*key, command func(*key) operation) []operation {
	ops, calls := make([]operation, len(keys)), make([]*call, len(keys))
	for i, k := range keys {
		ops[i] = command(k)
		ops[i].key, ops[i].db, calls[i] = k, k.db, ops[i].call
	}
	w.route(entry, calls)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.observe()
	for _, op := range ops {
		w.record(op)
	}
	return ops
}

func getOf(k *key) operation {
	if k.isCollection() {
		return operation{verb: opGet, call: &call{args: readCollection(k)}}
	}
	return operation{verb: opGet, call: &call{args: []string{"GET", k.name}}}
}

func deleteOf(k *key) operation {
	return operation{verb: opDelete, call: &call{args: []string{"DEL", k.name}}}
}

// setOf stores a value that no key has had. It is a number, so that it can be counted on from.
func (w *world) setOf(k *key) operation {
	w.versions++
	op := operation{verb: opSet, value: strconv.Itoa(w.versions) + "000"}
	op.call = &call{args: []string{"SET", k.name, op.value}}
	if k.isCollection() {
		op.args = w.writeCollection(k, op.value)
	}
	if k.use == useTTL || k.use == useLock {
		op.ttl = lifetimes[w.rnd.IntN(len(lifetimes))]
		op.args = append(op.args, "PX", strconv.FormatInt(op.ttl.Milliseconds(), 10))
	}
	return op
}

// changeOf is what an application does with a key of that use.
func (w *world) changeOf(k *key) operation {
	if k.isCollection() {
		return w.changeCollection(k)
	}
	switch k.use {
	case useCounter:
		return operation{verb: opIncr, call: &call{args: []string{"INCR", k.name}}}
	case useLock:
		op := w.setOf(k)
		op.verb, op.args = opLock, append(op.args, "NX")
		return op
	}
	return w.setOf(k)
}

func (w *world) hasTwoSites() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.ContainsFunc(w.sites[1].machines, func(m *machine) bool { return m.used })
}

// store writes keys. Where clusters may be linked it deletes them first, so that no write can be taken for a refill.
func (w *world) store(entry *process, keys []*key, command func(*key) operation) {
	if w.hasTwoSites() {
		deleted := w.each(entry, keys, deleteOf)
		keys, command = nil, w.setOf
		for _, op := range deleted {
			if op.ok() {
				keys = append(keys, op.key)
			}
		}
	}
	// A counter that begins anew gets a number of its own, so that no two values are alike.
	var restarted []*key
	for _, op := range w.each(entry, keys, command) {
		if op.verb == opIncr && op.ok() && op.reply.Int == 1 {
			restarted = append(restarted, op.key)
		}
	}
	w.each(entry, restarted, w.setOf)
	w.heat(entry, keys)
}

// heat reads keys again and again in a full cache, which makes them its hot set.
func (w *world) heat(entry *process, keys []*key) {
	for i := 0; i < 3 && entry.machine.site.filled > 0; i++ {
		w.each(entry, keys, getOf)
	}
}

func (w *world) write(a Act) bool {
	entry := w.entry(a.Words)
	if entry != nil {
		w.store(entry, w.some(w.number(a.Options["keys"], 100)), w.setOf)
	}
	return entry != nil
}

func (w *world) remove(a Act) bool {
	entry := w.entry(a.Words)
	if entry != nil {
		w.each(entry, w.some(w.number(a.Options["keys"], 50)), deleteOf)
	}
	return entry != nil
}

func (w *world) read(a Act) bool {
	entry := w.entry(a.Words)
	if entry != nil {
		w.each(entry, w.keys, getOf)
	}
	return entry != nil
}

// use is an application at work: a few reads, writes, counts, locks and deletes in each round.
func (w *world) use(a Act) (done bool) {
	for end := time.Now().Add(w.duration(a.Options["for"], time.Second)); time.Now().Before(end); pass(useEvery) {
		if entry := w.entry(a.Words); entry != nil {
			done = true
			w.each(entry, w.some(8), getOf)
			w.store(entry, w.withCollections(w.some(3)), w.changeOf)
			w.each(entry, w.some(1), deleteOf)
		}
	}
	return done
}

// fill writes cold keys until every node of a site evicts, while the hot set is being read.
func (w *world) fill(a Act) bool {
	entry := w.entry(a.Words)
	if entry == nil {
		return false
	}
	s := entry.machine.site
	w.mu.Lock()
	var largest int64
	for _, p := range s.serving() {
		largest = max(largest, p.memory)
	}
	count := int(largest) * len(s.serving()) / fillerBytes * 5 / 4
	w.mu.Unlock()
	const rounds, most = 5, 40_000
	if count == 0 || count > most {
		return false
	}
	value := strings.Repeat("x", fillerBytes)
	for range rounds {
		calls := make([]*call, count/rounds)
		w.mu.Lock()
		for i := range calls {
			calls[i] = &call{args: []string{"SET", fillerName(s.filled), w.filler(value, s.filled)}}
			s.filled++
		}
		w.mu.Unlock()
		w.heat(entry, w.keys)
		w.route(entry, calls)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	s.cold = coldKeys{} // until they are counted
	return true
}

func fillerName(i int) string { return "cold:" + strconv.Itoa(i) }

// burst deletes many keys that never existed. That overflows lists of changes, and needs no memory.
func (w *world) burst(a Act) bool {
	entry := w.entry(a.Words)
	if entry == nil {
		return false
	}
	const perCommand = 2000
	changes := w.number(a.Words[1], 0)
	w.mu.Lock()
	w.noteBurst(entry, changes)
	w.mu.Unlock()
	for sent := 0; sent < changes; {
		calls := make([]*call, 8)
		for i := range calls {
			w.versions++
			args := []string{"DEL"}
			for n := range perCommand {
				args = append(args, "{"+strconv.Itoa(w.versions)+"}"+strconv.Itoa(n))
			}
			calls[i] = &call{args: args}
			sent += perCommand
		}
		w.route(entry, calls)
	}
	return true
}

// flush sends FLUSHALL or FLUSHDB to nodes, one after the other.
func (w *world) flush(a Act) bool {
	nodes := w.responsive(a.Words)
	if len(nodes) == 0 {
		return false
	}
	w.mu.Lock()
	f := w.beginFlush(nodes, w.number(a.Options["db"], allDatabases))
	w.mu.Unlock()
	for i, p := range nodes {
		if i > 0 {
			pass(w.duration(a.Options["apart"], 0))
		}
		c := &call{db: max(f.db, 0), args: []string{f.command()}}
		w.send(p, []*call{c}, false)
		w.mu.Lock()
		w.noteFlush(f, p, c.answered && c.reply.Kind == resp.SimpleString)
		w.mu.Unlock()
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.endFlush(f)
	return true
}
