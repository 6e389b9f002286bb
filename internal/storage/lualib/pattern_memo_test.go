package lualib

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	vm "github.com/ringcache/ringcache/internal/storage/luavm"
)

func randomPattern(r *rand.Rand, depth int) string {
	items := []string{"a", "b", ".", "[ab]", "[^a]", "%a", "%s"}
	quantifiers := []string{"", "*", "+", "-", "?", "*", "-"}
	specials := []string{"%f[a]", "%bab", "()"}

	var pattern strings.Builder
	for range 1 + r.IntN(3) {
		switch n := r.IntN(10); {
		case n == 0:
			pattern.WriteString(specials[r.IntN(len(specials))])
		case n == 1 && depth < 1:
			pattern.WriteString("(" + randomPattern(r, depth+1) + ")")
		default:
			pattern.WriteString(items[r.IntN(len(items))] + quantifiers[r.IntN(len(quantifiers))])
		}
	}
	return pattern.String()
}

// allMatches returns the bounds of all matches and their captures.
func allMatches(s *vm.State, subject, pattern string, state memo) (bounds []int) {
	m := search{matcher: matcher{memo: state, s: s, subject: subject, pattern: pattern}}
	for pos := 0; m.from(pos); pos = m.after() {
		bounds = append(bounds, m.start, m.end)
		for _, c := range m.captures[:m.count] {
			bounds = append(bounds, int(c.start), int(c.end))
		}
	}
	return bounds
}

func TestRememberedFailuresChangeNoMatch(t *testing.T) {
	s := vm.NewState(vm.Limits{})
	r := rand.New(rand.NewPCG(1, 2))
	ends := []string{"", "$", "%1", "%1.-b$", "b"}

	for range 30_000 {
		pattern := "(" + randomPattern(r, 0) + ")" + randomPattern(r, 0) + ends[r.IntN(len(ends))]
		subject := make([]byte, r.IntN(14))
		for i := range subject {
			subject[i] = "aaabb "[r.IntN(6)]
		}

		always := allMatches(s, string(subject), pattern, memo{runs: new([memoDepth]failedRun)})
		never := allMatches(s, string(subject), pattern, memo{wasted: math.MinInt})
		if !slices.Equal(always, never) {
			t.Fatalf("%q in %q: got %v, want %v", pattern, subject, always, never)
		}
	}
}

func TestOpeningExcludesNoMatch(t *testing.T) {
	s := vm.NewState(vm.Limits{})
	r := rand.New(rand.NewPCG(3, 4))
	excluded := 0

	for i := range 5000 {
		pattern := randomPattern(r, 0) + "$"[:i%2]
		m := matcher{s: s, subject: "aab b  aba ab "[:r.IntN(15)]}
		o := m.openingOf(pattern)

		for pos := range len(m.subject) + 1 {
			if !o.known || m.allows(&o, pos) {
				continue
			}
			excluded++
			if m.match(pos, pattern, 0) != noMatch {
				t.Fatalf("%q matches %q at %d", pattern, m.subject, pos)
			}
		}
	}
	if excluded == 0 {
		t.Error("no place was excluded")
	}
}
