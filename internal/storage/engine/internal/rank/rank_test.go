package rank

import (
	"fmt"
	"testing"
)

func TestFamilyLeavesIDsOut(t *testing.T) {
	seen := map[Family]string{}
	for _, pattern := range []string{
		"product:%d:detail", "product:%d", "session:%032x", ":1:django.contrib.sessions.cache%032x",
		"laravel_cache_:%d", "laravel_cache_:%040x", "PHPREDIS_SESSION:%026x_LOCK",
	} {
		family := FamilyOf(fmt.Appendf(nil, pattern, 1), 400, 0)
		for id := range 5000 {
			if FamilyOf(fmt.Appendf(nil, pattern, id*37), 300+id%200, 0) != family {
				t.Fatalf("%s has another family for %d", pattern, id*37)
			}
		}
		seen[family] = pattern
	}

	if len(seen) != 6 { // the two of products are alike
		t.Errorf("the families are %v", seen)
	}
}

func TestUnreadKeysStayIfTheyAreFewOrComeBack(t *testing.T) {
	const keys = 50_000
	const scanned, results, locks Family = 1, 2, 3
	hash := func(i int) uint64 { return (uint64(i) * 0x9e3779b97f4a7c15) >> 11 }

	var r Returns
	r.Fit(keys)
	next := 0
	turnover := func(resultsReturn bool) (stays map[Family]bool) {
		stays = map[Family]bool{}
		for range keys {
			next++
			family := scanned
			if next%4 == 0 {
				family = results
			} else if next%100 == 1 {
				family = locks
			}

			_, stays[family] = r.JudgeNew(hash(next), family, 100, 0, false)
			r.Surveyed(100, []Family{family}, []int64{100})
			if earlier := hash(next - keys/4); resultsReturn && family == results && r.Samples(earlier) {
				r.Read(earlier)
			}
		}
		return stays
	}

	for i, resultsReturn := range []bool{false, true, false} {
		turnover(resultsReturn)
		if stays := turnover(resultsReturn); stays[scanned] || !stays[locks] || stays[results] != resultsReturn {
			t.Errorf("phase %d: these families stay: %v", i, stays)
		}
	}
	if !r.Minor(locks) || r.Minor(results) {
		t.Error("only the locks are minor")
	}
}

func TestAllOrdersAgree(t *testing.T) {
	rising := []Heat{Of(0, false, 5), Of(0, true, 5), Of(1, false, 5), Of(2, true, 5), Of(3, false, 5), Sheltered | 5, Spared | 5}
	for i, h := range rising {
		if h.Worth() != i || h.Idle() != 5 {
			t.Errorf("%#x has the worth %d and idles for %d s", h, h.Worth(), h.Idle())
		}
		if i > 0 && h.Grade() > rising[i-1].Grade() {
			t.Errorf("as a copy, %#x is colder than one of less worth", h)
		}
	}
}

func TestBarGivesTheShareToTinyAndHotCopies(t *testing.T) {
	hot, cool := Of(3, false, 1), Of(1, false, 500)

	var copies Histogram
	copies.Add(40, 0, 10)
	copies.Add(4000, hot, 300)
	copies.Add(4000, cool, 690)

	bar, tinySize := copies.Divide(0.5)
	if !bar.Admits(hot, GradeStep) || bar.Admits(cool, GradeStep/4) || bar.Admits(0, 0) || tinySize <= 40 || tinySize > 1000 {
		t.Errorf("the bar is %d, and copies are tiny below %d bytes", bar, tinySize)
	}
}

func TestLoginsNearTheLimitLostTheirMarkInARestart(t *testing.T) {
	const logins, rows Family = 1, 2

	var r Returns
	for range 2 * LeastSurveys {
		r.Surveyed(1000, []Family{logins, rows}, []int64{7, 93})
	}

	if !r.Marked(logins) || r.Marked(rows) {
		t.Errorf("logins are marked: %t; rows: %t", r.Marked(logins), r.Marked(rows))
	}
}
