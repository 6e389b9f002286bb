package main

import (
	"flag"
	"io"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/testkit/published"
)

var update = flag.Bool("update", false, "write the manual's tables and pictures from the saved results")

const pages = "../../docs/performance/"

func TestDocsCurrent(t *testing.T) {
	hold := func(path, name, table string) {
		if err := published.Hold(path, name, table, *update); err != nil {
			t.Error(err)
		}
	}

	for _, s := range studies {
		o, err := archive{pages + "results"}.load(s)
		if err != nil {
			t.Fatal(err)
		}
		if len(o.runs) == 0 {
			if page, _ := os.ReadFile(pages + s.page); strings.Contains(string(page), "table "+s.name+" ") {
				t.Errorf("the manual shows the study %s, which has no saved results", s.name)
			}
			continue
		}

		checkSettings(t, o)
		hold(pages+s.page, s.name, o.details())

		switch s.name {
		case pictureStudy:
			holdPicture(t, pictureStudy, o.dyingPicture())
		case tableStudy:
			if err := o.checkFair(); err != nil {
				t.Fatal(err)
			}
			hold("../../README.md", "comparison", o.headline(english))
			hold("../../README.zh.md", "comparison", o.headline(chinese))
			hold(pages+"faults.md", "sessions", o.sessions())
			hold(pages+"faults.md", "workers", o.workers())
			holdPictures(t, o)
		}
	}
}

// checkSettings finds runs that were left out, or that today's command would not repeat.
func checkSettings(t *testing.T, o outcome) {
	wanted := max(1, len(o.runs[o.contenders[0].name]))
	if o.name == tableStudy {
		wanted = 3
	}

	for _, who := range o.contenders {
		if got := len(o.runs[who.name]); got != wanted {
			t.Errorf("%s has %d runs of %s, want %d", o.name, got, who.name, wanted)
		}

		for i, r := range o.runs[who.name] {
			args := append(o.args(who, firstSeed+i), "-valkey-policy", r.Setting.ValkeyPolicy)
			today, err := parseOptions(args, io.Discard)
			if err != nil || today.settings[0] != r.Setting {
				t.Errorf("%s, run %d of %s has other settings than the study (%v); measure it again", o.name, 1+i, who.name, err)
			}
		}
	}
}

func holdPictures(t *testing.T, o outcome) {
	runs := comparison(slices.Concat(o.runs[ringcache], o.runs[valkey]))
	for _, event := range []string{"kill", "silent"} {
		_, picture := runs.picture(slices.Index(o.periodNames(), event))
		holdPicture(t, event, picture)
	}
}

func holdPicture(t *testing.T, name, picture string) {
	path := pages + name + ".svg"
	if *update {
		_ = os.WriteFile(path, []byte(picture), 0o644) // it is read back below
	}

	if saved, err := os.ReadFile(path); string(saved) != picture {
		t.Errorf("%s differs from the saved results (%v); run make docs", path, err)
	}
}

func TestUnequalMemoryOrABrokenRunReachedTheREADME(t *testing.T) {
	run := func(mib int64, events string) []*result {
		periods := []*period{{Name: peaceBefore, cost: cost{Resident: mib << 20}}, {Name: "kill"}}
		return []*result{{Setting: setting{Events: events}, Periods: periods}}
	}

	for _, test := range []struct {
		mib    int64
		events string
		fair   bool
	}{{104, "kill", true}, {96, "kill", true}, {106, "kill", false}, {94, "kill", false}, {100, "kill,join", false}} {
		o := outcome{runs: map[string][]*result{ringcache: run(test.mib, test.events), valkey: run(100, "kill")}}
		if err := o.checkFair(); (err == nil) != test.fair {
			t.Errorf("%+v: %v", test, err)
		}
	}
}

func TestLostSessionsOfOneApplicationWereHiddenByTheMedian(t *testing.T) {
	run := func(inRespawn, inAll int) *result {
		respawn := &period{Name: "respawn", counted: counted{Counts: map[counter]int{lostLogins: inRespawn}}}
		return &result{Setting: setting{Logins: 1000}, Periods: []*period{{Name: filling}, respawn}, Losses: map[counter]int{lostLogins: inAll}}
	}
	o := outcome{study: study{contenders: defaults[:1]}, runs: map[string][]*result{ringcache: {run(0, 0), run(0, 2), run(7, 8)}}}

	for _, want := range []string{"of 3,000 in all", "| respawn | between periods |", "| ring-cache | 7 | 3 |"} {
		if got := o.sessions(); !strings.Contains(got, want) {
			t.Errorf("%q is missing in\n%s", want, got)
		}
	}
}

func TestChangedExecutablePassedForItsCommit(t *testing.T) {
	for modified, want := range map[string]string{"false": "01234567", "true": ""} {
		settings := []debug.BuildSetting{{Key: "vcs.revision", Value: "0123456789ab"}, {Key: "vcs.modified", Value: modified}}
		if got := cleanCommit(settings); got != want {
			t.Errorf("modified %s: got %q, want %q", modified, got, want)
		}
	}
}

func TestStandstillUnderAFloodWasLeftOut(t *testing.T) {
	flooded := &period{Name: "overload", Overload: &overloaded{Offered: 2, Answered: []float64{1, 1, 1, 0, 1, 1}}}
	o := outcome{study: study{contenders: defaults[:1], figures: overloadFigures}}
	o.runs = map[string][]*result{ringcache: {{Periods: []*period{flooded}}}}

	if got := o.details(); !strings.Contains(got, "lowest throughput for 5 s, relative to the first 15 s | 0.00 |") {
		t.Errorf("no worst 5 s in\n%s", got)
	}
}
