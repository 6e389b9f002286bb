package engine

import (
	"errors"
	"fmt"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/storage/engine/internal/arena"
)

// An engine may start while another process has its file: see Options.FileIsTaken. What that process
// leaves there knows nothing of the changes made here, so it is never read.

var errFileIsTaken = errors.New("another process has the file")

// TakeFile makes Options.File this engine's own, once the other process has left it. It returns when the disk
// knows that the former content is void, so that not even a crash can bring that back.
func (e *Engine) TakeFile() error {
	e.limitMu.Lock()
	defer e.limitMu.Unlock()

	if e.closed.Load() {
		return errs.ErrClosed
	}

	file, err := openArenaFile(e.lateFile)
	if err != nil {
		return fmt.Errorf("engine: %w", err)
	}

	// The entries are in the memory of the process already, so the file can only get a copy.
	file.Live = false

	if err := e.emptyFile(file); err != nil {
		return errors.Join(fmt.Errorf("engine: %w", err), file.Close())
	}

	e.file = file

	return nil
}

// emptyFile voids what another engine has left in a file. It refuses a file of any other kind.
func (e *Engine) emptyFile(file *arenaFile) error {
	if _, err := file.header(); errors.Is(err, errs.ErrConfig) {
		return err
	}
	if err := file.Truncate(arena.FileHead); err != nil {
		return err
	}

	return file.mark(fileHeader{State: stateInUse, Layout: e.layout()})
}

// ownFile returns the file, or nil while the engine has none. The caller does not hold limitMu.
func (e *Engine) ownFile() *arenaFile {
	e.limitMu.Lock()
	defer e.limitMu.Unlock()

	return e.file
}

// whyNoFile is the error of a save without a file.
func (e *Engine) whyNoFile() error {
	if e.lateFile == "" {
		return errNoFile
	}

	return fmt.Errorf("%w %s", errFileIsTaken, e.lateFile)
}
