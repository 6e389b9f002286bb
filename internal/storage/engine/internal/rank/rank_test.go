package rank

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"testing"
)

func TestFamilyLeavesIDsOut(t *testing.T) {
	var p Prefixes
	seen := map[Family]string{}
	for _, pattern := range []string{
		"product:%d:detail", "product:%d", "session:%032x", ":1:django.contrib.sessions.cache%032x",
		"laravel_cache_:%d", "laravel_cache_:%040x", "PHPREDIS_SESSION:%026x_LOCK",
	} {
		family, _ := p.FamilyOf(fmt.Appendf(nil, pattern, 1), 400, 0)
		for id := range 5000 {
			if other, _ := p.FamilyOf(fmt.Appendf(nil, pattern, id*37), 300+id%200, 0); other != family {
				t.Fatalf("%s has another family for %d", pattern, id*37)
			}
		}
		seen[family] = pattern
	}

	if len(seen) != 6 { // the two of products are alike
		t.Errorf("the families are %v", seen)
	}
}

func TestTokensInBase64WereSplitIntoFamilies(t *testing.T) {
	var p Prefixes
	want, _ := p.FamilyOf(fmt.Appendf(nil, "sess:%032d", 1), 100, 0)

	strays := 0
	for i := range 1000 {
		id := sha256.Sum256(fmt.Append(nil, i))
		if family, _ := p.FamilyOf(base64.URLEncoding.AppendEncode([]byte("sess:"), id[:24]), 100, 0); family != want {
			strays++
		}
	}

	if strays > 20 {
		t.Errorf("%d of 1000 sessions are in another family", strays)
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
			r.Surveyed(100, []Sample{{Family: family, Bytes: 100}})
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
	if !r.PartOf(locks).All() || !r.PartOf(results).None() {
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
		r.Surveyed(1000, []Sample{{Family: logins, Bytes: 7}, {Family: rows, Bytes: 93}})
	}

	if !r.PartOf(logins).All() || !r.PartOf(rows).None() {
		t.Errorf("logins have the part %#x, and rows %#x", r.PartOf(logins), r.PartOf(rows))
	}
}

func TestQuotaEndsGraduallyAndWithTheOldest(t *testing.T) {
	const logins, rows Family = 1, 2
	const ages = 64

	for percent, want := range map[int64]float64{5: 5, 12: 12, 13: 12.5, 25: 12.5, 35: 7.5, 45: 2.5, 50: 0} {
		var r Returns
		for i := range uint32(8 * LeastSurveys) {
			r.Surveyed(1000, []Sample{{logins, logins, percent, i * 27 % ages}, {rows, rows, 100 - percent, 0}})
		}

		covered := 0.0
		part := r.PartOf(logins)
		for i := range ages * lots {
			if part.Covers(uint32(i/lots), uint8(i)) {
				covered += float64(percent) / ages / lots
			}
		}

		if covered < want-0.5 || covered > want+0.5 || (want > 0 && !part.Covers(0, lots-1)) {
			t.Errorf("logins have %d%% of the memory, and minor ones %.1f%%; want the newest %v%%", percent, covered, want)
		}
	}
}
