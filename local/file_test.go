package local

import (
	"path/filepath"
	"strconv"
	"testing"
	"time"
)

// TestFile: after Close the next cache on the file has what this one had.
func TestFile(t *testing.T) {
	o := Options{MaxMemory: 1 << 20, File: filepath.Join(t.TempDir(), "cache")}
	c, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	if got := c.Restored(); got != (Restored{}) {
		t.Errorf("a new file has restored %+v, want nothing and no error", got)
	}
	for i := range 1000 {
		ttl := time.Duration(0)
		if i%2 == 0 {
			ttl = time.Hour
		}
		if err := c.Set([]byte(strconv.Itoa(i)), []byte("v"+strconv.Itoa(i)), ttl); err != nil {
			t.Fatal(err)
		}
	}
	if err := c.Close(); err != nil {
		t.Fatal(err)
	}
	if c, err = New(o); err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if got := c.Restored(); got != (Restored{Entries: 1000}) {
		t.Errorf("restored %+v, want 1000 entries", got)
	}
	for i := range 1000 {
		if v, ok := c.Get(nil, []byte(strconv.Itoa(i))); !ok || string(v) != "v"+strconv.Itoa(i) {
			t.Fatalf("%d: %q, %v", i, v, ok)
		}
	}
}

func TestEntriesAreFoundAfterAChangeOfMaxMemory(t *testing.T) {
	const sessions = 1000
	file := filepath.Join(t.TempDir(), "cache")

	for round, memory := range []int64{4 << 20, 256 << 20, 1 << 20} {
		c, err := NewCache(Options{MaxMemory: memory, File: file}, Codecs[string, string]{})
		if err != nil {
			t.Fatal(err)
		}
		if round == 0 {
			store(t, c, "session:", sessions)
		}

		if left := sessionsLeft(c, sessions); left != sessions {
			t.Errorf("with %d bytes, %d entries are found, want all %d", memory, left, sessions)
		}
		c.Close()
	}
}
