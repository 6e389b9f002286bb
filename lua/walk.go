package lua

import (
	"bytes"
	"hash/crc32"
	"time"

	"github.com/ringcache/ringcache/internal/storage/exec"
)

const (
	// maxWalkTime is what a single node adds at most for keys. Like a Redis, it has no members that
	// wait for it meanwhile.
	maxWalkTime = time.Minute
	// seenBytes is the memory of an item of walk.seen.
	seenBytes = 16
	// elementsPerKey allows for the cursor and the heads of a page, even if it has only one key.
	elementsPerKey = 3
	// argumentsPerKey is enough to look at a key, and then to delete it or to give it a TTL.
	argumentsPerKey = 3
)

// walk adds up the pages of keys and elements that a script has got. None of them is large, but a
// flush that is ended is also undone, and so could never succeed.
type walk struct {
	size, elements int64
	seen           map[uint32]struct{} // checksums of pages
	unread         map[uint32]int64    // bytes that a collection can still add, by the checksum of its name

	keys      int64 // that SCAN and KEYS have looked at
	listed    int64 // that they have returned
	arguments int64 // of the other commands since then

	progress   int64
	progressAt time.Duration // the script's time when that last grew
}

// extendForPage extends the bounds for one more page.
func (s *state) extendForPage(page []byte) {
	w := &s.walk
	w.keys = s.script.KeysVisited()

	size := int64(len(page))
	elements := int64(bytes.Count(page, []byte{'\n'}) / 2) // a string takes two lines

	// Most scripts read little, and are spared the checks.
	short := w.elements < exec.ShortWalk && w.size < largeReply
	if short || (s.isNew(page) && s.takeFromSource(size)) {
		w.size += size
		w.elements += elements
		if _, _, ofCollection := s.script.PageSource(); !ofCollection {
			w.listed += elements
		}
	}

	if w.keys+w.elements >= exec.ShortWalk {
		s.extendForWalk()
	}
}

func (s *state) extendForWalk() {
	w := &s.walk
	if !s.script.Clustered() {
		w.noteProgress(s.Elapsed)
	}

	s.extend(w.size, w.keys+w.elements, w.mostTime())
}

// noteProgress looks whether the script has reached further keys, or has worked on those that it got.
// Reading the clock is a system call, so small steps add up first.
func (w *walk) noteProgress(elapsed func() time.Duration) {
	progress := w.keys + min(w.arguments, argumentsPerKey*w.listed)
	if progress >= w.progress+exec.ShortWalk {
		w.progress = progress
		w.progressAt = elapsed()
	}
}

// mostTime counts from the last progress, so that a runaway script cannot spend what a quick pass has earned.
func (w *walk) mostTime() time.Duration { return min(w.progressAt+maxExtraTime, maxWalkTime) }

// takeFromSource reports whether a page is within what its collection or database had to give. A script
// that changes one and reads it again gets new pages for ever, and their memory would evict entries.
func (s *state) takeFromSource(size int64) bool {
	w := &s.walk
	db, key, ofCollection := s.script.PageSource()
	if !ofCollection {
		return w.listed <= elementsPerKey*w.keys
	}

	name := crc32.Update(uint32(db), crc32.IEEETable, key)
	unread, known := w.unread[name]
	if !known {
		if w.unread == nil {
			w.unread = map[uint32]int64{}
		}
		s.Charge(2 * seenBytes)
		unread = size + s.script.SourceBytes() // a command that pops has taken its page out already
	}

	w.unread[name] = unread - size
	return unread > 0
}

// isNew tells progress from a script that reads the same page for ever.
func (s *state) isNew(page []byte) bool {
	sum := crc32.ChecksumIEEE(page)
	if _, seen := s.walk.seen[sum]; seen {
		return false
	}

	if s.walk.seen == nil {
		s.walk.seen = map[uint32]struct{}{}
	}
	s.Charge(seenBytes)
	s.walk.seen[sum] = struct{}{}
	return true
}
