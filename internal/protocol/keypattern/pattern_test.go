package keypattern

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
)

func checkSpelling(t *testing.T, text string, db dbkey.DB) {
	patterns := []Pattern{{Key: text}, {Key: text, Prefix: true}, {text, false, Only(db)}, {text, true, Only(db)}}
	first, _ := Cut(text)
	if p, err := Parse(first); err == nil {
		patterns = append(patterns, p)
	}
	if p, err := Typed(text); err == nil && len(p.Key) <= MaxLen {
		patterns = append(patterns, p)
	}

	for _, p := range patterns {
		word, rest := Cut(" " + p.String() + "\toff")
		if back, err := Parse(word); err != nil || back != p || rest != "\toff" {
			t.Fatalf("%#v is spelled %s, and read as %#v, %v", p, p, back, err)
		}
	}

	name := dbkey.NameString(db, text)
	if p, err := Typed(Quote(name)); err != nil || p.Name() != name || Unquote(Quote(name)) != name {
		t.Fatalf("%q is listed as %s, and read as %#v, %v", name, Quote(name), p, err)
	}
}

func TestSpellingsAreReadBack(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	pieces := []string{"db3:", "DB0:", "db9999:", `"`, `\`, "*", " ", "a", ";", "#", "\xff", "\u00a0", "商", dbkey.NameString(3, "")}
	for range 5000 {
		text := ""
		for range random.IntN(6) {
			text += pieces[random.IntN(len(pieces))]
		}
		checkSpelling(t, text, dbkey.DB(random.IntN(3)))
	}
}

func FuzzSpelling(f *testing.F) {
	f.Add(`db3:"a b"*`, uint16(0))
	f.Add("page:*", uint16(1023))
	f.Fuzz(func(t *testing.T, text string, db uint16) {
		checkSpelling(t, text[:min(len(text), MaxLen)], dbkey.DB(db%dbkey.MaxDatabases))
	})
}

func TestRelationsAgreeWithTheKeysThatFit(t *testing.T) {
	var patterns []Pattern
	var names []string
	for _, key := range []string{"", "a", "ab", "b"} {
		for db, scope := range []Scope{Only(0), Only(1), {}} {
			patterns = append(patterns, Pattern{key, false, scope}, Pattern{key, true, scope})
			names = append(names, dbkey.NameString(dbkey.DB(db), key), dbkey.NameString(dbkey.DB(db), key+"z"))
		}
	}

	for _, p := range patterns {
		for _, o := range patterns {
			overlaps := slices.ContainsFunc(names, func(name string) bool { return o.Matches(name) && p.Matches(name) })
			covers := !slices.ContainsFunc(names, func(name string) bool { return o.Matches(name) && !p.Matches(name) })
			if p.Overlaps(o) != overlaps || p.Covers(o) != covers || (covers && p != o && Compare(o, p) >= 0) {
				t.Errorf("%s and %s: Overlaps %v, Covers %v, Compare %d", p, o, p.Overlaps(o), p.Covers(o), Compare(p, o))
			}
		}
	}
}

func TestFitsDoesNotAllocate(t *testing.T) {
	p := Pattern{Key: strings.Repeat("k", 100)}
	key := []byte(p.Key)
	if n := testing.AllocsPerRun(10, func() { Fits(&p, 0, key) }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}
