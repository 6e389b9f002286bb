package engine

import (
	"path/filepath"
	"testing"
)

func TestShelvedNoteIsKeptAsFound(t *testing.T) {
	const note = "what the process has said of itself"

	for where, dir := range fileDirs(t) {
		t.Run(where, func(t *testing.T) {
			o := Options{Now: newClock().now, MaxBytes: 2 << 20, File: filepath.Join(dir, "arena"), NoBackground: true, Seed: 1}
			first := reopen(t, o.File, o)
			mustSet(t, first, 1, []byte("k"), []byte("v"), 0)
			if _, err := first.CloseWith(CloseOptions{Note: []byte(note)}); err != nil {
				t.Fatal(err)
			}

			for range 2 {
				e, err := New(o)
				if err != nil {
					t.Fatal(err)
				}

				e.ShelveNote()
				if err := e.PrepareKeep(0); err != nil {
					t.Error(err)
				}
				e.CancelKeep()

				a := e.Attachment()
				if inMemory := e.foundNote.Load() != nil; string(a.Note) != note || a.Entries != 1 || inMemory != a.Live {
					t.Errorf("found %+v; in memory: %t", a, inMemory)
				}
				if _, err := e.CloseWith(CloseOptions{AsFound: true}); err != nil {
					t.Fatal(err)
				}
			}
		})
	}
}
