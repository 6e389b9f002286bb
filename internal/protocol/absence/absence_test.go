package absence

import (
	"cmp"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// A word is a sign and an ID, whose first letter is the address.
func TestWhoMayComeBack(t *testing.T) {
	kinds := map[byte]event.Event{
		'-': event.New(event.Left), 'x': event.New(event.Dead), '!': event.New(event.Left).Because(event.CauseOrder),
		'+': event.New(event.Joined), '#': event.New(event.Forgotten), '<': event.New(event.Unlisted), '>': event.New(event.Listed),
	}

	for story, want := range map[string]string{
		"-a":             "a",
		"xa -b":          "a b",
		"!a":             "",
		"-a +a":          "",
		"-a -b +a":       "b",
		"-a -b +a2":      "b",
		"+n -a":          "a",
		"-a -b +n":       "a", // b is back at another address
		"-a -b +n +b":    "",
		"-a -b +n +n":    "a",
		"-a +n xa":       "",
		"xa +n xn":       "n",
		"xb +a2 xa":      "b", // a has restarted before its end was noticed
		"-a !b +n":       "",
		"!a -b +a":       "b",
		"-a +a xa -b":    "a b",
		"xa #a":          "",
		"xa #a +a xa":    "a",
		"xa -b #b +n":    "",
		"xa -b <b +n":    "b(unlisted)",
		"-a <a >a":       "a",
		"xa <a":          "a",
		"xa -b +n +old":  "a", // n tells of the members that it meets
		"xold +old":      "",
		"-a #a >a -b #c": "b",
	} {
		var events []event.Event
		for word := range strings.FieldsSeq(story) {
			e := kinds[word[0]]
			e.Node = word[1:]
			e.Addr = word[1:2]
			events = append(events, e)
		}

		var got []string
		for _, e := range Replay(map[string]string{"o": "old"}, events) {
			if e.MayReturn() {
				got = append(got, e.ID+map[bool]string{true: "(unlisted)"}[e.Unlisted])
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: %q, want %q", story, got, want)
		}
	}
}

// viewOf reads members such as "a b:warming c:weightless d@a", where d has the address of a.
func viewOf(t *testing.T, text string) *topology.View {
	var members []topology.Member
	for word := range strings.FieldsSeq(text) {
		word, state, _ := strings.Cut(word, ":")
		name, host, _ := strings.Cut(word, "@")
		m := topology.Member{Host: cmp.Or(host, name), Port: 7001, State: topology.Active, Weight: 1}
		copy(m.ID[:], name)

		switch state {
		case "warming":
			m.State = topology.Warming
			m.Progress = 0.5
		case "draining":
			m.State = topology.Draining
			m.Progress = 0.5
		case "weightless":
			m.Weight = 0
		}
		members = append(members, m)
	}

	v, err := topology.NewView(topology.Params{}, nil, members, nil)
	if err != nil {
		t.Fatal(err)
	}

	return v
}

func byName(m *topology.Member) Reason {
	if m.Host == "removed" {
		return Removed
	}

	return Stopped
}

func seated(r *Record) string {
	var hosts []string
	_, all := r.Read()
	for _, e := range all {
		if e.Seat > 0 {
			hosts = append(hosts, e.Member.Host)
		}
	}

	return strings.Join(hosts, " ")
}

// A step that begins with "told" is a Recall.
func TestForWhomSlotsAreHeld(t *testing.T) {
	for steps, want := range map[string]string{
		"a b c; a b":                         "c",
		"a b c; a b c:draining":              "c",
		"a b c; a b; a b c:warming":          "c",
		"a b c; a b; a b c":                  "",
		"a b c; a b c:weightless":            "c",
		"a b c; a b c:weightless; a b":       "c",
		"a b c; a b; a b d:warming":          "d",
		"a b c; a b; a b d:warming; a b":     "d",
		"a b c; a b; a b d":                  "",
		"a b c; a b; a b d; a b c:warming d": "",
		"a b c; a b; a; a d":                 "c",
		"a b c; a b; a; a d@c":               "b",
		"a b c; a b c d@c; a b d@c":          "",
		"a b c; a b; a b d:weightless":       "c",
		"a b; a b c:warming; a b":            "",
		"a removed; a removed:draining; a":   "",
		"a removed; a removed:weightless; a": "",
		"told a b c; a; a b":                 "c",
		"a x:warming; told a b c":            "b x",
		"a b; told a b c; told a b d e":      "d e",
		"a b c; a b; a b d; told a b c":      "",
		"a b c:draining; a b; told a b c":    "c",
		"a removed; a; told a removed":       "",
		"a b c; a b; told a b c d; a b c":    "d",
	} {
		var r Record
		now := time.Now()

		for step := range strings.SplitSeq(steps, "; ") {
			text, isTold := strings.CutPrefix(step, "told")
			if !isTold {
				r.Follow(viewOf(t, text), now, byName)
				continue
			}

			var seats List
			for _, m := range viewOf(t, text).Members() {
				seats = append(seats, carriedOn(Entry{}, &m, Unseen, now))
			}
			r.Recall(seats, now)
		}

		if got := seated(&r); got != want {
			t.Errorf("%s: %q, want %q", steps, got, want)
		}
	}
}

func TestRecordIsBounded(t *testing.T) {
	var r Record
	now := time.Now()
	r.change(func(l *List) { *l = make(List, maxEntries+1) })
	if _, all := r.Read(); len(all) != maxEntries {
		t.Errorf("%d entries", len(all))
	}

	r.Recall(nil, now)
	r.Follow(viewOf(t, "a b"), now, byName)
	v := viewOf(t, "a")
	r.Follow(v, now, byName)

	now = now.Add(KeptFor + time.Second)
	held := r.Follow(v, now, byName)
	r.ReleaseSeats(func(Entry) bool { return true })
	if len(held) != 1 || held[0].Seat != 1 {
		t.Errorf("the list from before the release has %+v", held)
	}
	if all := r.Follow(v, now, byName); len(all) > 0 {
		t.Errorf("after an hour and the release: %+v", all)
	}
}
