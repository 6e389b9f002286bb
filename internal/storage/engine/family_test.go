package engine

import (
	"crypto/md5"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
)

var titleWords = strings.Fields("red blue green small large cheap best new old fast warm soft coat shoe lamp desk")

func titleOf(n int, joiner string) string {
	return strings.Join([]string{titleWords[n&15], titleWords[n>>4&15], titleWords[n>>8&15], titleWords[n>>12&15]}, joiner)
}

var pageNames = map[string]func(n int) string{
	"numbers": func(n int) string { return fmt.Sprint("page:/shop/", n) },
	"words":   func(n int) string { return "page:/shop/" + titleOf(n, "-") },
	"titles":  func(n int) string { return titleOf(n, " ") },
	"URLs":    func(n int) string { return "https://example.com/" + titleOf(n, "/") + "?page=1" },
	"UUIDs": func(n int) string {
		id := md5.Sum(fmt.Append(nil, n))
		return fmt.Sprintf("page:%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:])
	},
	"a fifth by words": func(n int) string {
		if n%5 == 0 {
			return "page:/shop/" + titleOf(n, "-")
		}
		return fmt.Sprint("page:/shop/", n)
	},
}

// website is a full cache of pages, which turns over in about twelve seconds.
type website struct {
	*Engine
	t        *testing.T
	pass     func()
	pageName func(int) string
	random   *rand.Rand
	value    [1000]byte
}

func newWebsite(t *testing.T, names string) *website {
	e, c := newTest(t, Options{MaxBytes: 4 << 20, Shards: 4, Seed: 1})
	return &website{Engine: e, t: t, pass: func() { c.add(1000) }, pageName: pageNames[names], random: rand.New(rand.NewPCG(1, 2))}
}

func sessionKey(n int) []byte { return fmt.Appendf(nil, "session:%x", md5.Sum(fmt.Append(nil, n))) }

// use reads a key, and stores it after a miss.
func (w *website) use(n int, key []byte, size int) (hit bool) {
	_, _, err := w.Get(slotFor(n), key, w.value[:0])
	if err != nil {
		mustSet(w.t, w.Engine, slotFor(n), key, w.value[:size], w.Now()+oneDay)
	}

	return err == nil
}

// second lets one pass, in which pages are read, and so many sessions from the first on. It returns how many of those missed.
func (w *website) second(first, sessions int) (missed int) {
	const reads = 500
	for i := range reads {
		n := int(30_000 * math.Pow(w.random.Float64(), 3))
		w.use(n, []byte(w.pageName(n)), len(w.value))

		for n := first + i*sessions/reads; n < first+(i+1)*sessions/reads; n++ {
			if !w.use(n, sessionKey(n), 400) {
				missed++
			}
		}
	}

	w.pass()
	return missed
}

// marked counts the sessions that would keep their copies, and survive a move.
func (w *website) marked(first, sessions int) (count int) {
	for n := first; n < first+sessions; n++ {
		tx := w.LockAny(slotFor(n))
		if tx.Heat(sessionKey(n)).Marked() {
			count++
		}
		tx.Unlock()
	}

	return count
}

func TestLoginsWereLostAmongPagesNamedByWords(t *testing.T) {
	slowUnderRace(t)
	const clickEvery, perSecond, logins = 6, 75, 6 * 75 // half a turnover

	for names := range pageNames {
		w := newWebsite(t, names)
		lost := -logins
		for second := range 7 * clickEvery {
			lost += w.second(second%clickEvery*perSecond, perSecond)
		}

		if marked := w.marked(0, logins); lost > 0 || marked < logins {
			t.Errorf("%s: of %d logins, %d were lost and %d are marked", names, logins, lost, marked)
		}
	}
}

// Logins that idle for nearly a whole turnover can go in the first turns of the main queue, although their family is
// minor. With 12 seeds for each kind of name, 8 runs of 72 lost some, 17 at most. Only a class keeps them all.
func TestLoginsThatIdleForNearlyATurnoverMostlyStay(t *testing.T) {
	slowUnderRace(t)
	const clickEvery, perSecond, logins = 10, 45, 10 * 45

	lostIn := func(w *website, rounds int) (lost int) {
		for second := range rounds * clickEvery {
			lost += w.second(second%clickEvery*perSecond, perSecond)
		}
		return lost
	}

	for names := range pageNames {
		w := newWebsite(t, names)
		early := lostIn(w, 4) - logins
		marked := w.marked(0, logins)
		if late := lostIn(w, 2); early > logins/20 || late > 0 || marked < logins {
			t.Errorf("%s: of %d logins, %d were lost at first and %d later, and %d were marked", names, logins, early, late, marked)
		}
	}

	w := newWebsite(t, "URLs") // they cost most
	w.SetKeyClasses(classesOf(t, "logins high session:*"))
	if lost := lostIn(w, 4) - logins; lost > 0 {
		t.Errorf("%d logins of a class were lost", lost)
	}
}

func TestLoginsBeyondTheQuotaAllLostTheirMark(t *testing.T) {
	slowUnderRace(t)
	const clickEvery, perSecond, logins = 8, 220, 8 * 220 // a fifth of the bytes

	w := newWebsite(t, "numbers")
	for second := range 8 * clickEvery {
		w.second(second%clickEvery*perSecond, perSecond)
	}

	latest := w.marked(logins-2*perSecond, 2*perSecond)
	all := w.marked(0, logins)
	if latest < 2*perSecond || all < logins*4/10 || all > logins*8/10 {
		t.Errorf("%d of all %d logins are marked, and %d of the latest %d", all, logins, latest, 2*perSecond)
	}
}

func TestCrawlersCostGuestsTheirSessions(t *testing.T) {
	slowUnderRace(t)
	const perSecond, guests, pause = 150, 5, 2 // a sixth of the bytes that are written

	w := newWebsite(t, "words")
	lost := 0
	for second := range 80 {
		w.second(second*perSecond, perSecond)

		for i := 0; i < guests && second >= pause; i++ {
			guest := (second-pause)*perSecond + i*perSecond/guests
			if !w.use(guest, sessionKey(guest), 400) {
				lost++
			}
		}
	}

	// The shelter of so small a shard has only three segments, so now and then one goes early.
	share := float64(bytesWithPrefix(w.Engine, "session:")) / float64(bytesWithPrefix(w.Engine, ""))
	if lost > 80*guests/20 || share > 0.17 {
		t.Errorf("%d guests have lost their session, and sessions have %.2f of the bytes", lost, share)
	}
	verifyAll(t, w.Engine)
}
