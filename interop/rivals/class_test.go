package main

import (
	"strings"
	"testing"
	"time"
)

func TestCrawlersPushOnlyIdleLoginsOutOfTheQuota(t *testing.T) {
	var never time.Time
	early := time.Unix(100, 0)
	late := time.Unix(200, 0)
	r := recency{bySecond: map[int64]int{}, room: 2}

	r.move(never, early)
	r.move(never, early)
	r.move(early, late)
	if !r.covers(early) {
		t.Error("a login that was used twice counts twice")
	}

	r.move(never, late)
	if r.covers(early) || !r.covers(late) {
		t.Error("of three sessions, want the two recent ones covered")
	}

	r.move(late, never)
	if !r.covers(early) {
		t.Error("a logout leaves no room")
	}
}

func TestQuotaIsStatedOnlyIfTheDefaultIsTooSmall(t *testing.T) {
	for percent, want := range map[int]string{
		7:  "",
		10: "--key-classes sessions high sess:* quota=19%",
		20: "--key-classes sessions high sess:* quota=38% --replica-memory 48%",
	} {
		s := setting{Machines: 3, Memory: 128, Replicas: 1, Fits: 50, LoginPrefix: "sess:", LoginBytes: percent}.drawn()
		if got := strings.Join(s.profileFlags(), " "); got != want {
			t.Errorf("logins of %d %%: got %s, want %s", percent, got, want)
		}
	}
}
