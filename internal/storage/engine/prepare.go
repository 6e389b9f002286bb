package engine

import (
	"errors"
	"fmt"
	"os"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/storage/engine/internal/arena"
)

// sectionPerSlot is about what a slot takes in the section: its page and its counts.
const sectionPerSlot = 16

var errNoFile = errors.New("there is no file to keep the entries in")

// PrepareKeep finds out whether Close can keep the present entries with a note of so many bytes,
// and takes the room for them in the file system, so that nobody else does. Call CancelKeep if no
// Close follows.
func (e *Engine) PrepareKeep(note int64) error {
	e.limitMu.Lock() // Close holds it while it writes the file
	defer e.limitMu.Unlock()
	if e.file == nil {
		return e.whyNoFile()
	}
	if e.closed.Load() {
		return errs.ErrClosed
	}
	err := e.file.checkPath()
	if err == nil {
		err = e.file.markSoon(fileHeader{State: stateInUse, Layout: e.layout()}) // as it is, to see that it can be written
	}
	if err == nil {
		err = e.takeRoom(note)
	}
	if err != nil {
		e.returnRoom()
	}
	return err
}

// takeRoom allocates the parts of the file that Close will write.
func (e *Engine) takeRoom(note int64) error {
	a := &e.arena
	chunks := a.Kept()
	section := int64(len(chunks))*arena.SectionPerChunk + Slots*sectionPerSlot + note
	for rest := chunks; len(rest) > 0; {
		n := 1
		for n < len(rest) && rest[n].Index == rest[0].Index+n {
			n++
		}
		size := int64(n) << a.ChunkShift
		if n == len(rest) {
			size += section
		}
		if err := e.file.Allocate(a.FileOffset(rest[0].Index), size); err != nil {
			return fmt.Errorf("%s cannot take %d bytes: %w", e.file.Name(), int64(len(chunks))<<a.ChunkShift+section, err)
		}
		rest = rest[n:]
	}
	return nil
}

// PrefetchKeep reads the room that PrepareKeep has taken, at most until a channel is closed. That
// needs no disk, and makes the kernel allocate the page cache now, which is most of what writing the
// entries costs later.
func (e *Engine) PrefetchKeep(until <-chan struct{}) {
	file := e.ownFile()
	if file == nil || file.Live {
		return
	}

	var chunks []arena.Chunk
	e.limitMu.Lock()
	if !e.closed.Load() {
		chunks = e.arena.Kept()
	}
	e.limitMu.Unlock()

	buf := make([]byte, 1<<e.arena.ChunkShift)
	for _, c := range chunks {
		select {
		case <-until:
			return
		default:
			_, _ = file.ReadAt(buf, e.arena.FileOffset(c.Index)) // a failure only makes Close slower
		}
	}
}

// CheckNextLimit fails if a file that lives in memory could not grow to the memory limit of the next
// process, which would then not start.
func (e *Engine) CheckNextLimit(maxBytes int64) error {
	file := e.ownFile()
	if file == nil || !file.Live || maxBytes <= e.Stats().MaxBytes {
		return nil
	}

	shift := e.arena.ChunkShift
	size := arena.FileHead + arena.RoomFor(int(maxBytes>>shift)+1, shift)
	if err := file.CheckRoom(size); err != nil {
		return fmt.Errorf("%s cannot grow to %d bytes (%w): lower max-memory, or enlarge the file system", file.Name(), size, err)
	}
	return nil
}

// CancelKeep gives back the room that PrepareKeep has taken.
func (e *Engine) CancelKeep() {
	e.limitMu.Lock()
	defer e.limitMu.Unlock()
	if e.file != nil && !e.closed.Load() {
		e.returnRoom()
	}
}

func (e *Engine) returnRoom() {
	if !e.file.Live { // else it is the arena, and no more than a note was added
		_ = e.file.Truncate(arena.FileHead + e.shelvedNote.Load()) // if it fails the room stays taken until Close
	}
}

// checkPath fails if the next process would not find this file: writing an open file succeeds
// even when its directory is gone.
func (af *arenaFile) checkPath() error {
	open, err := af.Stat()
	if err != nil {
		return err
	}
	named, err := os.Stat(af.Name())
	switch {
	case errors.Is(err, os.ErrNotExist), err == nil && !os.SameFile(open, named):
		return fmt.Errorf("%s was removed or replaced while the node ran", af.Name())
	default:
		return err
	}
}
