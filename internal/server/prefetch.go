package server

import (
	"sync"

	"github.com/ringcache/ringcache/internal/resp"
)

// previewKeys is how many keys are shown to the Handler at once, and so how many
// waits for memory may overlap.
const previewKeys = 16

// preview shows the Handler the keys of the commands at the start of in, and
// returns how many bytes they take.
func (s *Server) preview(in []byte) int {
	keys := s.previews.Get().(*[]([]byte))
	found, n := resp.Ahead((*keys)[:0], in)
	if len(found) > 1 {
		s.o.Handler.Prefetch(found)
	}
	clear(found)
	s.previews.Put(keys)
	return n
}

// newPreviews makes the pool of lists that preview fills.
func newPreviews() *sync.Pool {
	return &sync.Pool{New: func() any {
		keys := make([][]byte, 0, previewKeys)
		return &keys
	}}
}
