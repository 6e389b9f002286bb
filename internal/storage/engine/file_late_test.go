package engine

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/ringcache/ringcache/internal/lib/errs"
)

// beside returns an engine that has the file and a session, and one that has started meanwhile.
func beside(t *testing.T, path string, o Options) (holder, late *Engine) {
	holder = reopen(t, path, o)
	mustSet(t, holder, 1, []byte("session"), []byte("old"), 0)

	o.FileIsTaken = true
	late = reopen(t, path, o)
	mustSet(t, late, 2, []byte("a"), []byte("new"), 0)
	mustSet(t, late, 3, []byte("b"), []byte("new"), 0)

	return holder, late
}

func TestTakenFileBroughtOldEntriesBack(t *testing.T) {
	for where, dir := range fileDirs(t) {
		t.Run(where, func(t *testing.T) {
			path := filepath.Join(dir, "arena")
			o := Options{Now: newClock().now, MaxBytes: 2 << 20}
			holder, late := beside(t, path, o)

			mustClose(t, holder)
			if err := late.TakeFile(); err != nil {
				t.Fatal(err)
			}

			// What a kill leaves is the file as it is now.
			killed, err := os.ReadFile(path)
			if err = errors.Join(err, os.WriteFile(path+".killed", killed, 0o600)); err != nil {
				t.Fatal(err)
			}
			if a := reopen(t, path+".killed", o).Attachment(); a.Entries != 0 {
				t.Errorf("after a crash: %+v", a)
			}

			if err := late.PrepareKeep(0); err != nil {
				t.Error(err)
			}
			mustClose(t, late)
			if a := reopen(t, path, o).Attachment(); a.Entries != 2 {
				t.Errorf("after a stop: %+v", a)
			}
		})
	}
}

func TestTakenFileStaysWithItsHolder(t *testing.T) {
	path := filepath.Join(t.TempDir(), "arena")
	o := Options{Now: newClock().now, MaxBytes: 2 << 20}
	holder, late := beside(t, path, o)

	if err := late.TakeFile(); !errors.Is(err, errs.ErrConfig) {
		t.Errorf("TakeFile: %v", err)
	}
	if err := late.PrepareKeep(0); !errors.Is(err, errFileIsTaken) {
		t.Errorf("PrepareKeep: %v", err)
	}
	if err := late.Close(); !errors.Is(err, errFileIsTaken) {
		t.Errorf("Close: %v", err)
	}

	mustClose(t, holder)
	if a := reopen(t, path, o).Attachment(); a.Entries != 1 {
		t.Errorf("found %+v", a)
	}
}

func TestTakeFileLeavesAForeignFileAlone(t *testing.T) {
	const text = "somebody's only copy"

	path := filepath.Join(t.TempDir(), "arena")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}

	late := reopen(t, path, Options{Now: newClock().now, MaxBytes: 2 << 20, FileIsTaken: true})
	if err := late.TakeFile(); !errors.Is(err, errs.ErrConfig) {
		t.Errorf("TakeFile: %v", err)
	}
	if got, err := os.ReadFile(path); string(got) != text {
		t.Errorf("the file has %q, %v", got, err)
	}
}
