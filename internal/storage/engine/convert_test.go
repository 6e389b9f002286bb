package engine

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/ringcache/ringcache/internal/storage/engine/internal/arena"
)

// Shards, blocks, the unit of locations and the number of chunks all follow from the limit.
func TestAnotherMemoryLimitEmptiedTheFile(t *testing.T) {
	for where, dir := range fileDirs(t) {
		t.Run(where, func(t *testing.T) {
			path, c := filepath.Join(dir, "arena"), newClock()
			e := reopen(t, path, Options{Now: c.now, MaxBytes: 4 << 20})
			all := fillFile(t, e, c, 3000)
			limits := []Options{{MaxBytes: 16 << 20}, {MaxBytes: 3 << 20, Shards: 128}, {MaxBytes: 8 << 20}}
			if where == "disk" && !raceEnabled { // a file in memory would be allocated in full
				limits = append(limits, Options{MaxBytes: 20 << 30}, Options{MaxBytes: 2 << 20})
			}
			for _, o := range limits {
				_, err := e.CloseWith(CloseOptions{Note: []byte("a note")})
				if err != nil {
					t.Fatal(err)
				}
				c.add(500)
				o.Now = c.now
				e = reopen(t, path, o)
				if a := e.Attachment(); !a.Converted || a.NoRoom+a.TooLarge != 0 || string(a.Note) != "a note" || a.Stopped != c.now()-500 {
					t.Fatalf("%d bytes: found %+v", o.MaxBytes, a)
				}
				holds(t, e, all, c.now())
			}
		})
	}
}

func TestLowerMemoryLimitKeepsHotEntries(t *testing.T) {
	slowUnderRace(t)
	for where, dir := range fileDirs(t) {
		for i, policy := range Policies() {
			t.Run(fmt.Sprint(where, "/", policy), func(t *testing.T) {
				const keys = 12_000
				path := filepath.Join(dir, policy)
				o := Options{Now: newClock().now, MaxBytes: 4 << 20, Shards: 4, Policy: policy}
				c := &crowd{T: t, e: reopen(t, path, o), value: make([]byte, 200)}
				c.write(0, keys)
				c.read(0, keys, 5)
				mustClose(t, c.e)
				o.MaxBytes, o.Shards = 1<<20, 4>>(i%2) // of the same layout, and of another
				if !policyNamed(policy).evicts {
					wantRefusedFile(t, path, o)

					o.MaxBytes = 4 << 20
					if a := reopen(t, path, o).Attachment(); a.Entries != keys {
						t.Errorf("after a refused start the file has %d entries, want all %d", a.Entries, keys)
					}
					return
				}
				c.e = reopen(t, path, o)
				a := c.e.Attachment()
				if hot := c.count(0, keys, 5); hot != keys/5 || a.Entries+a.NoRoom != keys || a.Entries < int64(c.fits())*85/100 {
					t.Errorf("%d of %d hot keys are left, about %d keys fit, found %+v", hot, keys/5, c.fits(), a)
				}
				if newest := c.count(keys-1000, 1000, 1); newest != 1000 {
					t.Errorf("%d of the newest 1000 keys are left", newest)
				}
				if touched := c.e.arena.Touched(); touched > o.MaxBytes+1<<c.e.arena.ChunkShift {
					t.Errorf("%d bytes were touched", touched)
				}
				verifyAll(t, c.e)
			})
		}
	}
}

func TestLowerLimitsDropLongKeysAndKeepLargeValues(t *testing.T) {
	for where, dir := range fileDirs(t) {
		for _, limit := range []int64{4 << 20, 16 << 20} { // as it is, and converted
			t.Run(fmt.Sprint(where, "/", limit), func(t *testing.T) {
				path, c := filepath.Join(dir, fmt.Sprint(limit)), newClock()
				e := reopen(t, path, Options{Now: c.now, MaxBytes: 4 << 20})
				all := fillFile(t, e, c, 2000)
				mustSet(t, e, 1, bytes.Repeat([]byte("k"), 13), nil, 0)
				mustClose(t, e)
				beyond := int64(1)
				e = reopen(t, path, Options{Now: c.now, MaxBytes: limit, MaxKey: 12, MaxValue: 150})
				if a := e.Attachment(); a.TooLarge != beyond || a.Entries != int64(len(all)) || a.NoRoom != 0 {
					t.Errorf("found %+v, want %d entries and %d too large", a, len(all), beyond)
				}
				holds(t, e, all, c.now())
			})
		}
	}
}

func TestReadErrorEmptiedTheFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "arena")
	o := Options{Now: newClock().now, MaxBytes: 1 << 20}
	e := reopen(t, path, o)
	mustSet(t, e, 1, []byte("k"), []byte("v"), 0)
	mustClose(t, e)

	unreadable, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer unreadable.Close()
	failing, _ := newTest(t, o)
	failing.file = &arenaFile{arena.NewFile(unreadable)}
	err = failing.attach(new(Options))
	failing.file = nil
	if !errors.As(err, new(*fs.PathError)) {
		t.Errorf("attach: %v", err)
	}
	if a := reopen(t, path, o).Attachment(); a.Entries != 1 {
		t.Errorf("the next start found %+v", a)
	}
}
