package collector

import (
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/ops/diagnose"
)

// standbyWatch dates the lack of a complete replica. It looks with each row, since nobody may ask for a status for hours.
type standbyWatch struct {
	latest atomic.Pointer[diagnose.Standbys] // nil unless the node is a primary; never modified
}

// note takes the present state, which it keeps. Only one goroutine calls it.
func (w *standbyWatch) note(present *diagnose.Standbys, now int64) {
	if (present != nil) && (len(present.Complete) == 0) {
		present.LackingSinceMS = now
		if before := w.latest.Load(); (before != nil) && (before.LackingSinceMS != 0) {
			present.LackingSinceMS = before.LackingSinceMS
		}
	}

	w.latest.Store(present)
}
