package engine

import "github.com/ringcache/ringcache/internal/storage/engine/internal/arena"

// The note that New has found is needed again only by a Close with AsFound. It has a megabyte or more, and
// would take that just while a start needs the most memory. So it can wait in the file, which is empty then.

// ShelveNote moves Attachment.Note out of memory, if the file can take it. No slot has been served yet.
func (e *Engine) ShelveNote() {
	e.limitMu.Lock()
	defer e.limitMu.Unlock()

	note := e.foundNote.Load()
	if note == nil || e.file.Live {
		return
	}

	if _, err := e.file.WriteAt(*note, arena.FileHead); err == nil {
		e.shelvedNote.Store(int64(len(*note)))
		e.foundNote.Store(nil)
	}
}

// note returns Attachment.Note. One that cannot be read back is nil, and costs the entries like any damage.
func (e *Engine) note() []byte {
	if note := e.foundNote.Load(); note != nil {
		return *note
	}

	size := e.shelvedNote.Load()
	if size == 0 {
		return nil
	}

	note := make([]byte, size)
	if _, err := e.file.ReadAt(note, arena.FileHead); err != nil {
		return nil
	}

	return note
}
