package engine

import (
	"slices"
	"sync/atomic"
)

// Release 46a1007 refuses a whole warm file for one paged string, and a single node has nobody to get its
// keys back from. So the strings that this release can hold are saved in chains, as it stores them.
// Their next edit gives them pages again.

// flattenStrings turns the paged strings of a closed engine into chains, until stop is closed. It does
// nothing if the file needs latestVersion anyway.
func (e *Engine) flattenStrings(stop <-chan struct{}, steps *atomic.Int64) {
	var keys []keyCopy
	var dictionaries dictionaryPart
	longest := 0
	for s := range e.eachShard {
		dictionaries.addShard(s)
		for r := range s.pagedStrings {
			keys = append(keys, s.copyKeyOf(r, s.hashOf(r)))
			longest = max(longest, s.sizeOfValue(r))
		}
	}
	if longest > e.MaxValue() || dictionaries.needed() {
		return
	}

	var buffer []byte
	flatten := func(k keyCopy) (done bool) {
		select {
		case <-stop:
			return false
		default:
			steps.Add(1)
		}

		s, _ := e.hold(k.slot)
		defer s.unlock()

		return s.flatten(k, &buffer)
	}

	// Most chains are smaller than their pages. The second pass has the room that those have left.
	for _, k := range slices.DeleteFunc(keys, flatten) {
		flatten(k)
	}
}

// flatten moves a paged string into a chain, and tells nobody. It evicts nothing, since a restart must
// keep all keys, and returns false if there is no room. No writer may run beside it.
func (s *shard) flatten(k keyCopy, buffer *[]byte) bool {
	e := s.e
	old, r := s.find(k.slot, k.tag, k.h, k.key)
	if old == 0 {
		return true
	}

	pages := s.bodyOf(r)
	*buffer = e.arena.appendPages((*buffer)[:0], pages)
	w := s.restatement(k, old, *buffer)
	s.shape(&w, true)

	s.replaced = old
	defer func() { s.replaced = 0 }()
	blocks := s.needs(&w, 1)
	need := int64(blocks) << e.arena.BlockShift
	room := e.ceiling.Load() - e.used.Load()
	if pages.users == 1 {
		room += e.arena.weight(pages)
	}
	if need > room {
		return false
	}

	// A full engine cannot hold both forms, so the pages go first.
	s.emptyBinding(s.bindingOf(r))
	e.used.Add(need)
	s.build(&w, blocks, 1) // the record of a chain fits into any block
	s.append(&w, old)

	return true
}

// emptyBinding releases the body of a record that is about to be replaced, and leaves it one without pages.
func (s *shard) emptyBinding(id uint32) {
	at := address{s, id}
	pages := s.bindings[id].body
	at.reweigh(-s.e.arena.weight(pages))
	s.bindings[id].body = &body{users: 1, home: at}

	pages.home = address{}
	s.e.release(pages)
}
