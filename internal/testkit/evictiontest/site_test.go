package evictiontest

import (
	"cmp"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/testkit/dataset"
)

var (
	varied = flag.Bool("varied", false, "also draw the kind of names, crawlers, and logins of 1 to 20 % of the bytes")
	names  = flag.String("names", "", "with -varied, fixes how rows are named: "+strings.Join(dataset.NameKinds, ", "))
)

// site is what -varied adds to a load. The zero value adds nothing.
type site struct {
	names            string
	logins, crawlers int // % of the bytes that they and rows bring in, if a third of the reads miss
}

// siteOf obeys the flags. It has random numbers of its own, so the seed draws the same rows and habits either way.
func siteOf(seed int) site {
	if !*varied {
		return site{}
	}

	a := &author{Rand: rand.New(rand.NewPCG(uint64(seed), 2))}
	return site{
		names:    cmp.Or(*names, oneOf(a, dataset.NameKinds...)),
		logins:   1 + a.IntN(20),
		crawlers: oneOf(a, 0, 5, 20),
	}
}

// verbatim takes the place of a number in a key, whatever verb stands there.
type verbatim string

func (v verbatim) Format(w fmt.State, _ rune) { _, _ = io.WriteString(w, string(v)) }

// spellKey fills the ID into the format of a key.
func (a *author) spellKey(format string, id int) string {
	switch {
	case a.site.names == "":
	case strings.HasSuffix(format, a.rows.key):
		return fmt.Sprintf(format, verbatim(dataset.Name(a.site.names, id)))
	case strings.HasPrefix(format, a.sessions.prefix()):
		return fmt.Sprintf(format, verbatim(dataset.SessionID(id)))
	}

	return fmt.Sprintf(format, id)
}

// sessionsPerRead converts a percentage of the site to a rate.
func (a *author) sessionsPerRead(percent, size int) float64 {
	const missesPerRead = 1.0 / 3

	ofRows := missesPerRead * float64(a.memory) / float64(a.lap)
	ofAll := ofRows * 100 / float64(100-a.site.logins-a.site.crawlers)
	each := a.sessions.charge(request{key: a.spellKey(a.sessions.key, 0), size: int32(size + size/8)})

	return ofAll * float64(percent) / 100 / float64(each)
}

// addCrawlers adds visitors without cookies. Each request leaves a session that looks like a login, and is never read.
func (a *author) addCrawlers(signIn *form, size int) {
	a.sometimes(a.sessionsPerRead(a.site.crawlers, size), func() {
		a.send(signIn, a.fresh(a.sessions.key, size+a.IntN(size/4)))
	})
}

func TestKindOfNamesChangesNothingElse(t *testing.T) {
	const seed = 43 // a short load
	numbers := draw(seed, 1, site{"numbers", 1, 1})
	words := draw(seed, 1, site{"words", 1, 1})
	if len(numbers.requests) != len(words.requests) {
		t.Fatalf("%d requests with numbers, %d with words", len(numbers.requests), len(words.requests))
	}

	renamed := 0
	for i, r := range numbers.requests {
		other := words.requests[i]
		if r.id != other.id || r.size != other.size || r.costs != other.costs {
			t.Fatalf("request %d is %+v with numbers, and %+v with words", i, r, other)
		}
		if r.key != other.key {
			renamed++
		}
	}

	if renamed == 0 {
		t.Error("no key has another name")
	}
}
