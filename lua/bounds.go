package lua

import (
	"math"
	"time"

	"github.com/ringcache/ringcache/internal/storage/exec"
	vm "github.com/ringcache/ringcache/internal/storage/luavm"
)

// The default bounds are tight, so that a runaway script does little harm. But a script must be able
// to work through any collection that the node accepts. So a bound that the operator has not set
// grows with the largest reply that the script has got from a command, and with its walk (walk.go).
const (
	// largeReply is the size from which a reply extends the bounds.
	largeReply = 256 << 10

	bytesPerByte    = 4
	bytesPerElement = 128
	stepsPerElement = 64
	timePerByte     = 20 * time.Nanosecond
	timePerElement  = 10 * time.Microsecond
	// maxExtraTime keeps a script within the 5 s after which Redis calls one busy.
	maxExtraTime = 5*time.Second - MaxMillis*time.Millisecond
)

// limitsOf returns the limits of a script under the settings of its node.
func (e *Engine) limitsOf(r *exec.Script) vm.Limits {
	limits := e.limits
	span, bytes := r.Bounds()

	if base := r.BaseTime(); span == 0 && base > limits.Time {
		span = base
	}
	if span > 0 {
		limits.Time = span
		limits.Steps = int(min(max(span.Milliseconds()*(MaxSteps/MaxMillis), MaxSteps), math.MaxInt/2))
	}
	if bytes > 0 {
		limits.Total = int(min(bytes, math.MaxInt/4))
		limits.String = limits.Total
		limits.Strings = limits.Total
		limits.Objects = limits.Total
	}
	return limits
}

// extendFor extends the bounds for a large reply. That ends a trial.
func (s *state) extendFor(size, elements int) {
	if s.InTrial() {
		s.Stop(vm.NotShort)
	}

	s.extend(int64(size), int64(elements), maxExtraTime)
}

// extend raises the bounds that the operator has not set to what so much data needs.
func (s *state) extend(size, elements int64, mostTime time.Duration) {
	var to vm.Extension
	span, bytes := s.script.Bounds()
	if span == 0 {
		to.Time = min(time.Duration(size)*timePerByte+time.Duration(elements)*timePerElement, mostTime)
		to.Steps = int(min(elements*stepsPerElement, math.MaxInt/2))
	}
	if bytes == 0 {
		to.Bytes = int(min(size*bytesPerByte+elements*bytesPerElement, math.MaxInt))
	}
	s.Extend(to)
}

// makeRoom is vm.State.Room. A script within the default bounds is promised its memory, and takes none
// from the entries: that could evict a key between two of its reads, or leave no room for its writes.
func (s *state) makeRoom(n int) bool {
	_, setting := s.script.Bounds()
	strings := s.UsedByStrings()
	objects := s.Used() - strings - s.buffered

	if setting == 0 && !s.readsLarge && strings <= MaxBytes && objects <= maxObjects {
		return true
	}
	return s.script.MakeRoom(n)
}
