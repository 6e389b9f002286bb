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
)

// walk adds up the pages of keys and elements that a script has got. None of them is large, but a
// flush that is ended is also undone, and so could never succeed.
type walk struct {
	size, elements int64
	seen           map[uint32]struct{} // checksums of pages
}

// extendForPage extends the bounds for one more page.
func (s *state) extendForPage(page []byte) {
	w := &s.walk
	if w.elements < exec.ShortWalk || s.isNew(page) {
		w.size += int64(len(page))
		w.elements += int64(bytes.Count(page, []byte{'\n'}) / 2) // a string takes two lines
	}

	keys := s.script.KeysVisited()
	if keys+w.elements < exec.ShortWalk {
		return
	}

	mostTime := maxExtraTime
	if !s.script.Clustered() {
		mostTime = min(mostTime+time.Duration(keys)*timePerElement, maxWalkTime)
	}
	s.extend(w.size, keys+w.elements, mostTime)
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
