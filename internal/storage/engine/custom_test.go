package engine

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/eviction"
)

// loggedIn is a custom policy: sessions in class 1, which leaves last.
type loggedIn struct{ judged int }

func (p *loggedIn) Class(w eviction.Write) int {
	if bytes.HasPrefix(w.Key, []byte("session:")) {
		return 1
	}
	return 0
}
func (p *loggedIn) Score(g eviction.Segment) int64 { return int64(g.Class)<<48 - int64(g.Age) }
func (p *loggedIn) Judge(r eviction.Record) eviction.Verdict {
	p.judged++
	return eviction.Drop
}

// verdicts says the same about every entry.
type verdicts struct {
	class   int
	verdict eviction.Verdict
	panics  string
}

func (p verdicts) fail(where string) {
	if strings.Contains(p.panics, where) {
		panic("policy")
	}
}
func (p verdicts) Class(eviction.Write) int {
	p.fail("class")
	return p.class
}
func (p verdicts) Score(g eviction.Segment) int64 {
	p.fail("score")
	return -int64(g.Age)
}
func (p verdicts) Judge(eviction.Record) eviction.Verdict {
	p.fail("judge")
	return p.verdict
}

// fillOver writes n keys of each prefix, by turns, and returns how many of each
// are left.
func fillOver(t *testing.T, e *Engine, n, size int, prefixes ...string) map[string]int {
	t.Helper()
	for i := range n {
		for _, p := range prefixes {
			mustSet(t, e, slotFor(i), fmt.Appendf(nil, "%s%d", p, i), make([]byte, size), 0)
		}
	}
	left := map[string]int{}
	for i := range n {
		for _, p := range prefixes {
			if has(e, slotFor(i), fmt.Appendf(nil, "%s%d", p, i)) {
				left[p]++
			}
		}
	}
	verifyAll(t, e)
	return left
}

func TestCustomPolicyIsObeyed(t *testing.T) {
	slowUnderRace(t)
	for _, shards := range []int{1, 4} {
		p := &loggedIn{}
		e, _ := newTest(t, Options{MaxBytes: 1 << 20, Shards: shards, Custom: p, Seed: 1})
		if e.Policy() != PolicyCustom {
			t.Fatalf("policy is %q", e.Policy())
		}
		left := fillOver(t, e, 500, 100, "session:")
		for i := range 20_000 { // guests, 2.3 MB of them
			mustSet(t, e, slotFor(i), fmt.Appendf(nil, "guest:%d", i), make([]byte, 100), 0)
		}
		for i := range 500 {
			if !has(e, slotFor(i), fmt.Appendf(nil, "session:%d", i)) {
				t.Fatalf("%d shards: session %d left before guests", shards, i)
			}
		}
		if st := e.Stats(); left["session:"] != 500 || p.judged == 0 || st.Evicted == 0 || st.Classes[0].Evicted != st.Evicted || st.Classes[1].Evicted != 0 {
			t.Fatalf("%d sessions, %d judged, %+v", left["session:"], p.judged, st.Classes)
		}
	}
}

// However a custom policy behaves, the limit holds, writes succeed, one write's
// work is bounded, and the counts are right.
func TestCustomPolicyCannotBreakTheBound(t *testing.T) {
	oneGoroutine(t)
	for _, p := range []verdicts{
		{verdict: eviction.Keep}, {class: 3, verdict: eviction.Demote}, {class: -5, verdict: eviction.Verdict(9)}, {class: 99, verdict: eviction.Keep},
		{panics: "judge"}, {panics: "score"}, {panics: "class", class: 2}, {panics: "class score judge"},
	} {
		t.Run(fmt.Sprintf("%+v", p), func(t *testing.T) {
			e, c := newTest(t, Options{MaxBytes: 512 << 10, Shards: 2, Custom: p, Seed: 1})
			for i := range 6000 {
				deadline := int64(0)
				if i%3 == 0 {
					deadline = c.in(int64(1 + i%500))
				}
				mustSet(t, e, slotFor(i), keyFor(i), make([]byte, i*7%900), deadline)
				if !has(e, slotFor(i), keyFor(i)) {
					t.Fatalf("write %d is gone at once", i)
				}
				c.add(1)
			}
			verifyAll(t, e)
			st := e.Stats()
			var sum int64
			for _, k := range st.Classes {
				sum += k.Bytes
			}
			if st.ArenaBytes > 512<<10 || st.Evicted == 0 || sum != st.Bytes || (st.PolicyFaults > 0) != (p.panics != "") {
				t.Fatalf("%+v", st)
			}
			e.Flush()
			verifyAll(t, e)
		})
	}
}

func TestDemoteMovesToTheClassBelow(t *testing.T) {
	e, _ := newTest(t, Options{MaxBytes: 256 << 10, Shards: 1, Custom: demoter{}, Seed: 1})
	left := fillOver(t, e, 1500, 100, "a", "b")
	st := e.Stats()
	// All are written to class 2 and pass the others before they leave, unless
	// one write's work would be too much.
	if st.Classes[0].Evicted*2 < st.Evicted || st.Classes[0].Bytes == 0 || st.Classes[1].Bytes == 0 || left["b"] == 0 {
		t.Fatalf("%+v of %d evicted, left %v", st.Classes, st.Evicted, left)
	}
}

type demoter struct{}

func (demoter) Class(eviction.Write) int       { return 2 }
func (demoter) Score(g eviction.Segment) int64 { return -int64(g.Age) }
func (demoter) Judge(r eviction.Record) eviction.Verdict {
	if r.Class == 0 {
		return eviction.Drop
	}
	return eviction.Demote
}

func TestCustomPolicyIsRefusedWhereNoneWasGiven(t *testing.T) {
	if _, err := New(Options{Policy: PolicyCustom, Now: newClock().now}); err == nil {
		t.Error("an engine has started with a policy that is not there")
	}

	e, _ := newTest(t, Options{})
	if err := e.SetPolicy(PolicyCustom); err == nil {
		t.Error("a policy that is not there was accepted")
	}
}
