package engine

import (
	"math"
	"time"

	"github.com/ringcache/ringcache/internal/storage/engine/internal/arena"
)

// All deadlines are on the engine's clock, which nobody can set. That is why a step of the wall clock
// changes no TTL. Clients name points in time by the wall clock, so these are converted on their way in and out.

// Lead is by how many ms the engine's clock is ahead of the wall clock.
type Lead int64

// FromWall converts a client's point in time into a deadline.
func (l Lead) FromWall(ms int64) int64 {
	switch {
	case ms <= 0: // none, or past on any clock
		return ms
	case l > 0 && ms > math.MaxInt64-int64(l):
		return math.MaxInt64
	}

	return max(ms+int64(l), 1)
}

// ToWall is the reverse of FromWall.
func (l Lead) ToWall(deadline int64) int64 { return (-l).FromWall(deadline) }

// wallClock has the parts of the Lead, in ms. They are fixed once New has returned.
type wallClock struct {
	stepped   func() int64 // Options.Lead
	inherited int64        // from the warm file
	resumed   int64        // what the engine adds to Options.Now: inherited, and Attachment.ClockBack
}

// Lead reads the wall clock.
func (e *Engine) Lead() Lead {
	if e.wall.stepped == nil {
		return Lead(e.wall.resumed)
	}

	return Lead(e.wall.resumed + e.wall.stepped())
}

// FromWall is that of the present Lead.
func (e *Engine) FromWall(ms int64) int64 { return e.Lead().FromWall(ms) }

// resumeClock goes on with the clock of the previous process, on which its deadlines are. The stop
// has lasted as long as the wall clock says, or no time if that was set back.
func (e *Engine) resumeClock(im *image, lead int64) {
	e.found.ClockBack = max(im.stop-lead-e.now(), 0)
	e.found.SaveTook = e.file.writtenFor(im.stop-lead, e.now())
	e.wall.inherited = lead
	e.wall.resumed = lead + e.found.ClockBack
	if e.wall.resumed == 0 {
		return
	}

	clock := e.now
	ahead := e.wall.resumed
	e.now = func() int64 { return clock() + ahead }
}

// writtenFor returns for how many ms after a time the file was last changed; 0 if that cannot have been its saving.
// Both times are of the wall clock.
func (af *arenaFile) writtenFor(began, now int64) int64 {
	info, err := af.Stat()
	if err != nil {
		return 0
	}

	// A file that was copied has the time of that.
	ended := info.ModTime().UnixMilli()
	if ended < began || ended > now || ended-began > time.Hour.Milliseconds() {
		return 0
	}

	return ended - began
}

// leadToKeep is the Lead for the next process. A wall clock that was found set back may be wrong, and
// be put right during the next stop, which must not pass for a long one. So it is believed only once it has been set again.
func (e *Engine) leadToKeep() int64 {
	lead := int64(e.Lead())
	if lead == e.wall.resumed {
		return e.wall.inherited
	}

	return lead
}

// The lead follows the head of the file, where earlier releases do not look. It is three words: the
// section's checksum, which tells it from leftover bytes, the lead, and the checksum of both.
const leadBytes = 3 * 8

func (af *arenaFile) writeLead(h *fileHeader, lead int64) error {
	var w metaWriter
	w.word(h.Sum)
	w.word(uint64(lead))
	w.word(arena.SumOf(w.b))
	if lead == 0 {
		clear(w.b)
	}

	_, err := af.WriteAt(w.b, headLen)
	return err
}

// readLead returns 0 if the file has none.
func (af *arenaFile) readLead(h *fileHeader) (int64, error) {
	r := metaReader{b: make([]byte, leadBytes)}
	if _, err := af.ReadAt(r.b, headLen); err != nil {
		return 0, err
	}

	sum := arena.SumOf(r.b[:leadBytes-8])
	section := r.word()
	lead := int64(r.word())
	if section != h.Sum || r.word() != sum {
		return 0, nil
	}

	return lead, nil
}

// Redate moves the deadlines inside a collection from the clock of another node to this engine's. It gets
// the value, or page 0 of a paged one, and returns that or a changed copy.
type Redate func(data []byte, paged bool) []byte
