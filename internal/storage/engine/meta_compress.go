package engine

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
)

// A warm file with compressed records has latestVersion, and one more part in its section: the counts of
// each shard, and the dictionaries that have records. The file's checksums cover dictionaries and records.
// What the codec refuses all the same is dropped: a dictionary with all its records at the start, a
// single record when it is read.

const (
	dictionariesMark = 7

	maxRuleName         = 1 << 20
	maxStoredDictionary = 1 << 20
)

var errNoCodec = errors.New("this program cannot decode compressed entries")

// keptDictionary is a dictionary as a file has it.
type keptDictionary struct {
	group
	id      uint8
	retired bool
	stored  []byte
	use     dictionaryUse // of all shards
}

// dictionaryPart collects that part of the section.
type dictionaryPart struct {
	table  []*dictionary // from before the shards were emptied
	used   [maxDictionaries]bool
	counts metaWriter
}

func (p *dictionaryPart) addShard(s *shard) {
	for id := 0; s.uses != nil && id < maxDictionaries; id++ {
		if use := s.uses[id]; use.entries > 0 {
			p.used[id] = true
			p.counts.num(uint64(id) + 1)
			p.counts.num(uint64(use.entries))
			p.counts.sint(use.original)
			p.counts.sint(use.stored)
		}
	}

	p.counts.num(0)
}

func (p *dictionaryPart) needed() bool { return slices.Contains(p.used[:], true) }

func (p *dictionaryPart) encode(w *metaWriter) {
	w.num(dictionariesMark)
	for d := range present(p.table) {
		if !p.used[d.id] {
			continue
		}

		retired := uint64(0)
		if d.retired.Load() {
			retired = 1
		}
		w.num(uint64(d.id) + 1)
		w.num(uint64(d.tag))
		w.num(retired)
		w.text([]byte(d.rule))
		w.text(d.codec.Bytes())
	}

	w.num(0)
	w.b = append(w.b, p.counts.b...)
}

// decodeDictionaries reads the part, if it is there.
func (e *Engine) decodeDictionaries(r *metaReader) (kept []keptDictionary) {
	if !r.begins(dictionariesMark) {
		return nil
	}

	var known [maxDictionaries]bool
	for number := r.num(maxDictionaries); number != 0; number = r.num(maxDictionaries) {
		d := keptDictionary{id: uint8(number - 1)}
		d.tag = dbTag(r.num(dbkey.MaxDatabases - 1))
		d.retired = r.num(1) == 1
		d.rule = string(r.text(maxRuleName))
		d.stored = slices.Clone(r.text(maxStoredDictionary))

		r.check(!known[d.id], "dictionary %d is there twice", d.id)
		known[d.id] = true
		kept = append(kept, d)
	}

	for i := range e.shards {
		s := &e.shards[i]
		s.uses = new(dictionaryUses)
		for number := r.num(maxDictionaries); number != 0; number = r.num(maxDictionaries) {
			r.check(known[number-1], "shard %d: dictionary %d is missing", s.id, number-1)
			s.uses[number-1] = dictionaryUse{int64(r.num(uint64(s.keys))), r.sint(), r.sint()}
		}
		for j := range kept {
			kept[j].use.add(s.uses[kept[j].id])
		}
	}

	return kept
}

// loadDictionaries returns a table with those of a file that the codec accepts.
func (e *Engine) loadDictionaries(kept []keptDictionary) (table []*dictionary, complete bool) {
	table = make([]*dictionary, maxDictionaries)
	complete = true
	for _, k := range kept {
		var codec Dictionary
		err := errNoCodec
		if e.compression.codec != nil {
			codec, err = e.compression.codec.Load(k.stored)
		}
		if err != nil {
			e.found.UndecodableWhy = fmt.Sprintf("the dictionary of %s: %v", k.rule, err)
			complete = false
			continue
		}

		d := &dictionary{group: k.group, codec: codec, id: k.id, inherited: true, memory: int64(codec.Memory()), born: e.now(), kept: k.use}
		d.retired.Store(k.retired)
		table[k.id] = d
	}

	return table, complete
}

// resumeDictionaries loads the dictionaries of a file that was taken over as it is. Nothing else runs yet.
func (e *Engine) resumeDictionaries(kept []keptDictionary) {
	if len(kept) == 0 {
		return
	}

	table, complete := e.loadDictionaries(kept)
	e.compression.publish(table)
	if !complete {
		e.found.Undecodable = e.dropFound(0, func(s *shard, r record) bool { return r.compressed() && s.dictionaryOf(r) == nil })
		e.compression.damaged.Add(e.found.Undecodable)
	}

	e.compression.curator.book(0)
}

func (e *Engine) savedBytes() (saved int64) {
	for _, use := range e.Keyspace(nil).dictionaryUses() {
		saved += use.saved()
	}
	return saved
}

// adoptDictionaries gives the new engine the file's dictionaries under their old numbers, as many as it affords.
func (c *conversion) adoptDictionaries(kept []keptDictionary) {
	e := c.e
	c.dictionaries, _ = e.loadDictionaries(kept)

	table := make([]*dictionary, maxDictionaries)
	for d := range present(c.dictionaries) {
		d.tag = dbTag(c.old.swaps.Load().dbOf(d.tag)) // the new engine has no swaps
		if e.affords(table, d.memory) {
			table[d.id] = d
		}
	}

	e.compression.publish(table)
	e.compression.curator.book(c.old.savedBytes())
}

// carryCompressed completes an arrival whose Value is that of a compressed record, and reports whether it
// can be stored. It stays compressed if its dictionary was adopted, and is decoded into b otherwise.
func (c *conversion) carryCompressed(b *batch, a *Arrival) bool {
	e := c.e
	id, size, packed := parseCompressed(a.Value)
	if e.checkStored(len(a.Key), size) != nil {
		e.found.TooLarge++
		return false
	}

	d := c.dictionaries[id]
	if d != nil && size > 0 && e.compression.dictionary(id) == d {
		a.dictionary = d
		a.stored = a.Value
		a.Value = nil
		return true
	}

	b.bytes = slices.Grow(b.bytes[:0], size+decodeSlack)
	a.Value = d.decode(b.bytes, packed, size)
	if a.Value == nil {
		e.compression.damaged.Add(1)
		e.found.Undecodable++
		e.found.UndecodableWhy = cmp.Or(e.found.UndecodableWhy, "a record is damaged")
	}
	return a.Value != nil
}
