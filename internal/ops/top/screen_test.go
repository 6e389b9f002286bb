package top

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
	"time"
	"unicode"

	"github.com/ringcache/ringcache/internal/ops/diagnose"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

const hostile = "商品\x1b]0;x\a\u202e\r\n\x9be\u0301"

var start = time.Unix(1e9, 0)

// incident has members n0, n1 ... with these loads; a negative one is out.
func incident(loads ...int64) *Snapshot {
	long := diagnose.Words{EN: strings.Repeat("because ", 15), ZH: strings.Repeat("因为", 40)}
	step := diagnose.Step{Text: long, Command: "ringcache cluster status"}
	s := &Snapshot{Cluster: hostile, Changes: []controlapi.Change{{Kind: "gain", Paused: true}},
		Sentence: diagnose.Finding{Level: diagnose.Critical, SinceMS: 1, Title: diagnose.Words{EN: "a node is out", ZH: "节点离线"},
			Details: []diagnose.Words{long, {EN: hostile}}, Steps: []diagnose.Step{step, step, step}}}
	for i, load := range loads {
		m := diagnose.Member{ID: fmt.Sprint(i), Addr: fmt.Sprint("n", i), State: "active", Health: "alive", Figures: figures{Commands: load}}
		if load < 0 {
			m.State, m.Health = "", diagnose.Out
		}
		s.Members = append(s.Members, m)
		s.HotKeys = append(s.HotKeys, controlapi.HotKey{Key: strings.Repeat(hostile, 1+i%5) + m.ID})
		s.Events = append(s.Events, diagnose.Event{Says: diagnose.Words{EN: hostile, ZH: long.ZH}})
	}
	return s
}

func showing(snapshot *Snapshot) *screen {
	s := &screen{Options: Options{Sort: "health", Every: time.Second}}
	s.receive(snapshot, nil, start)
	return s
}

func expect(t *testing.T, s *screen, now time.Time, pattern string) {
	t.Helper()
	text := ""
	for _, l := range s.draw(80, 24, now) {
		text += l.text + "\n"
	}
	if !regexp.MustCompile("(?s)" + pattern).MatchString(text) {
		t.Errorf("want %s in\n%s", pattern, text)
	}
}

func TestHundredNodesFitASmallTerminal(t *testing.T) {
	s := showing(incident(append(make([]int64, 99), -1)...))
	expect(t, s, start, `^CRITICAL: a node is out \(since .*ringcache cluster status.*NODE[^\n]*\n n99 +out +-.*of 100 nodes.*HOT KEY.*MOVE.*paused.*EVENT.*q quit`)
	s.input("j" + strings.Repeat(esc+"[6~", 11))
	expect(t, s, start, `>n98 .*-100 of 100 nodes`)
}

func TestKeys(t *testing.T) {
	s := showing(incident(10, 30, 20))
	for _, step := range []struct {
		keys string
		next *Snapshot
		want string
	}{
		{"ss", nil, `n1 .*n2 .*n0 .*sort: commands`},
		{"r", nil, `n0 .*n2 .*n1 `},
		{"rj" + esc + "[B", incident(99, 1, 2), `n1 +ok +1 .*>n2 .*n0 +ok +99`},
		{"\r", nil, `^NODE +n2\n.*RTT`},
		{esc, incident(99, 1), `>n2 +ok +- `},
		{esc, nil, `n0 .*n1 [^\n]*\n HOT`},
		{"p", incident(77, 1), `n0 +ok +99.*PAUSED`},
		{" ", nil, `n0 +ok +77`},
		{"/N1q商\x7f\x7f\r", nil, `NODE[^\n]*\n n1 [^\n]*\n\n.*filter: N1 `},
		{esc + "\t\t", nil, `>商品\\x1b`},
		{"i", nil, `3\. because`},
		{"?", nil, `pause the display`},
	} {
		if s.input(step.keys) {
			t.Fatalf("%q quits", step.keys)
		}
		if step.next != nil {
			s.receive(step.next, nil, start)
		}
		expect(t, s, start, step.want)
	}
	if !s.input("q") || !s.input("/\x03") {
		t.Error("q or Ctrl-C does not quit")
	}
}

func TestOldFiguresDoNotLookCurrent(t *testing.T) {
	s := showing(incident(1))
	expect(t, s, start.Add(6*time.Second), `^NO ANSWER for 6s`)
	s.receive(nil, errors.New("refused"), start)
	expect(t, s, start, `^NO ANSWER.*refused.*n0`)
	s.receive(incident(1), nil, start)
	expect(t, s, start, `^CRITICAL`)
}

func TestAnyKeysAndSizeGiveAHarmlessScreen(t *testing.T) {
	r, s := rand.New(rand.NewPCG(1, 2)), showing(incident())
	keys := append(strings.Split("jjjksSr/pi?\t\t\r\r\x7f\xff商", ""), esc, esc, esc, esc+"[6~", esc+"[")
	for range 1000 {
		s.Lang = []string{"en", "zh"}[r.IntN(2)]
		s.input(keys[r.IntN(len(keys))])
		s.receive(incident(make([]int64, r.IntN(6))...), nil, start)
		width, height := 1+r.IntN(150), 1+r.IntN(40)
		lines := s.draw(width, height, start)
		for _, l := range lines {
			if len(lines) != height || textWidth(l.text) > width || strings.ContainsFunc(l.text, func(r rune) bool { return !unicode.IsGraphic(r) }) {
				t.Fatalf("%d x %d: %d lines, among them %q", width, height, len(lines), l.text)
			}
		}
	}
	if text := (Options{}).Text(incident(1)); strings.ContainsAny(text, "\x1b\a\r\u202e") {
		t.Errorf("%q", text)
	}
}

func TestFormats(t *testing.T) {
	got := fmt.Sprintln(cut("商品商品", 6), textWidth("e\u0301商🔥"), short(999.6), short(999_600.0), size(12_345.0), micros(1500), percent(0.9996),
		micros(0), clean("\u3164\ufe0f\u00a0"))
	if want := "商品~ 5 1k 1M 12.3kB 1.5ms 100% - \\u3164\\ufe0f\\u00a0\n"; got != want {
		t.Errorf("got %swant %s", got, want)
	}
}

func TestADismissedNodeIsListedBelowTheLiveOnes(t *testing.T) {
	snapshot := incident(-1, 5, -1)
	snapshot.Members[0].Dismissed = true

	expect(t, showing(snapshot), start, `n2 +out.*n1 +ok.*n0 +out`)
}
