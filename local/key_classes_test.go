package local

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const logins = "logins high session:* quota=25%"

func openClassed(t *testing.T, o Options) *Cache[string, string] {
	t.Helper()
	o.MaxMemory = 2 << 20
	o.Seed = 1

	c, err := NewCache(o, Codecs[string, string]{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })

	return c
}

// store writes keys that differ only in their prefix, so that nothing but a class tells sessions from pages.
func store(t *testing.T, c *Cache[string, string], prefix string, count int) {
	t.Helper()
	for i := range count {
		if err := c.Set(fmt.Sprint(prefix, i), strings.Repeat("v", 100), time.Hour); err != nil {
			t.Fatal(err)
		}
		if prefix == "page:" {
			_, _, _ = c.Get(fmt.Sprint(prefix, i)) // which makes it hotter than any session
		}
	}
}

func sessionsLeft(c *Cache[string, string], count int) (left int) {
	for i := range count {
		if _, found, _ := c.Get(fmt.Sprint("session:", i)); found {
			left++
		}
	}

	return left
}

func TestKeysOfAClassStayUnderEveryPolicy(t *testing.T) {
	const sessions = 3000

	for _, policy := range Policies() {
		if policy == "noeviction" {
			continue
		}

		t.Run(policy, func(t *testing.T) {
			for _, classes := range [][]string{nil, {logins}} {
				c := openClassed(t, Options{Policy: policy, KeyClasses: classes})
				store(t, c, "session:", sessions)
				store(t, c, "page:", 60_000)

				if left := sessionsLeft(c, sessions); (left == sessions) != (classes != nil) {
					t.Errorf("with the classes %q, %d of %d sessions are left; all should stay only with a class", classes, left, sessions)
				}
			}
		})
	}
}

func TestAClassBeyondItsQuotaLeavesRoomForOtherKeys(t *testing.T) {
	c := openClassed(t, Options{Policy: "lru", KeyClasses: []string{logins}})
	store(t, c, "session:", 12_000)
	store(t, c, "page:", 60_000)

	got := c.Bytes().KeyClassStats()[0]
	if (got.Name != "logins") || (got.Quota != 512<<10) || (got.Evicted == 0) || (got.Bytes < got.Quota*9/10) || (got.Bytes > got.Quota*5/4) {
		t.Errorf("the class is %+v, want evictions down to about its quota of 512 KiB", got)
	}
}

func TestAClassCoversRestoredEntries(t *testing.T) {
	const sessions = 3000
	file := filepath.Join(t.TempDir(), "cache")

	before := openClassed(t, Options{File: file})
	store(t, before, "session:", sessions)
	before.Close()

	c := openClassed(t, Options{File: file, Policy: "lru", KeyClasses: []string{logins}})
	store(t, c, "page:", 60_000)
	if left := sessionsLeft(c, sessions); left != sessions {
		t.Errorf("%d restored sessions are left, want all %d", left, sessions)
	}
}

func TestClassesThatWouldProtectNothingAreRefused(t *testing.T) {
	for line, hint := range map[string]string{
		"logins high session:":          "end a prefix with *",
		"logins session:*":              "the word high",
		"logins high s:* quota=70%":     "limit 60%",
		`logins high db1:"session:"*`:   "names a database",
		"logins high session:* quota=5": "give a unit",
	} {
		if _, err := New(Options{KeyClasses: []string{line}}); !errors.Is(err, ErrConfig) || !strings.Contains(err.Error(), hint) {
			t.Errorf("%s gives %v, want ErrConfig with %q", line, err, hint)
		}
	}
}
