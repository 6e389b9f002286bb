package clustertest

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

const (
	shopMemory  = 4 << 20
	shopSession = 2000
	shopRow     = 6000
)

// shopPlan describes a cluster with the profile whose memory is full of rows that are read. Its sessions never are.
type shopPlan struct {
	weights []float64 // of a, b, c and so on
	sized   bool      // the memory goes by the weight
	fill    float64   // of the quota, on the fullest node
	class   string    // replaces the profile's
	name    string    // of the sessions; "" is "sess:%d"
}

type shop struct {
	*heated
	shopPlan
	sessions, rows int
}

func equalWeights(nodes int) []float64 { return slices.Repeat([]float64{1}, nodes) }

func (p shopPlan) play(t *testing.T, story func(s *shop)) {
	dir := t.TempDir()
	simulate(t, func(t *testing.T, sim *Sim) {
		sim.Change = func(o *node.Options) { p.configure(o, dir) }
		for i := range p.weights {
			sim.Add(string(rune('a'+i)), "a")
		}
		sim.Settled(everySlot()...)
		pass(4 * time.Second) // until holders accept the slots that have just moved

		s := &shop{heated: &heated{Sim: sim, t: t}, shopPlan: p}
		for s.fullest() < p.fill {
			s.logIn(3)
		}
		s.flood()
		s.check("the logins")

		story(s)
	})
}

func (p shopPlan) configure(o *node.Options, dir string) {
	o.JoinSteps = 2
	o.OnShutdown = func(string) {}
	o.DataDir = filepath.Join(dir, o.Host)
	_ = os.MkdirAll(o.DataDir, 0o700)

	o.Weight = 1
	if i := int(o.Host[0] - 'a'); i < len(p.weights) {
		o.Weight = p.weights[i]
	}
	o.MaxMemory = shopMemory
	if p.sized {
		o.MaxMemory = int64(shopMemory * o.Weight)
	}
	if p.class != "" {
		o.KeyClasses = []string{p.class}
	}
}

func (s *shop) living() (nodes []*SimNode) {
	return slices.DeleteFunc(slices.Clone(s.Nodes), func(n *SimNode) bool { return n.dead })
}

func (s *shop) use(name string) engine.KeyClassStats {
	return s.Get(name).Node.Engine().KeyClasses()[0]
}

func (s *shop) fullest() (fill float64) {
	for _, n := range s.living() {
		use := s.use(n.Name)
		fill = max(fill, float64(use.Bytes)/float64(use.Quota))
	}

	return fill
}

func (s *shop) session(i int) string {
	if s.name == "" {
		return fmt.Sprint("sess:", i)
	}

	return fmt.Sprintf(s.name, i)
}

func (s *shop) store(key string, size int) {
	n, slot := s.owner(key)
	put(s.t, n, slot, key, strings.Repeat("v", size), 24*time.Hour)
}

func (s *shop) logIn(users int) {
	for range users {
		s.store(s.session(s.sessions), shopSession)
		s.sessions++
	}
}

// flood turns most of the memory over, so that whatever is not promised goes.
func (s *shop) flood() {
	memory := int64(0)
	for _, n := range s.living() {
		memory += n.Node.Engine().MaxBytes()
	}

	for i := range memory * 3 / 4 / shopRow {
		key := fmt.Sprint("row:", s.rows)
		s.rows++
		s.store(key, shopRow)
		s.read(key)
		s.read(key)

		if i%200 == 0 {
			pass(300 * time.Millisecond)
		}
	}
}

func (s *shop) lost(from int) (lost int) {
	for i := from; i < s.sessions; i++ {
		if !s.has(s.session(i)) {
			lost++
		}
	}

	return lost
}

func (s *shop) check(after string) {
	s.t.Helper()
	s.Settled(everySlot()...)
	s.flood()

	if lost := s.lost(0); lost > 0 {
		s.t.Fatalf("%d of %d sessions are lost after %s", lost, s.sessions, after)
	}
}

// awaitReplicas returns once `cluster wait --replicated` would.
func (s *shop) awaitReplicas() {
	s.t.Helper()

	why := ""
	for range 120 {
		why = controlapi.Unreplicated(shopAnswer[[]controlapi.Node](s, "NODES"))
		if why == "" {
			return
		}
		pass(500 * time.Millisecond)
	}
	s.t.Fatal(why)
}

func shopAnswer[T any](s *shop, words ...string) (out T) {
	s.t.Helper()
	if err := controlapi.Read(s.Do(s.living()[0].Name, append([]string{"RING"}, words...)...), &out); err != nil {
		s.t.Fatal(err)
	}

	return out
}

func (s *shop) wantNote(text string, want bool) {
	s.t.Helper()
	if notes := fmt.Sprint(shopAnswer[controlapi.Status](s, "STATUS").Notes); strings.Contains(notes, text) != want {
		s.t.Errorf("%q is noted: %v; the notes are %s", text, !want, notes)
	}
}

func (s *shop) wantUsualQuotas(after string) {
	s.t.Helper()
	s.awaitReplicas()
	pass(15 * time.Second)

	// A full node retains the few slots that the survivors of a drain have exchanged.
	for _, n := range s.living() {
		if use := s.use(n.Name); use.Quota > use.UsualQuota*21/20 || use.ReplicaQuota > use.UsualReplicaQuota*21/20 {
			s.t.Errorf("after %s, %s has %+v", after, n.Name, use)
		}
	}
}

func (s *shop) crash(name string) {
	s.Get(name).Node.ForgetEntries()
	dieRefusing(s.Sim, name)
	s.check("the crash of " + name)
}

func (s *shop) back(name string) {
	s.join(name, s.living()[0].Name)
	s.check("the start of " + name)
}

func eachShop(t *testing.T, story func(s *shop)) {
	plans := map[string]shopPlan{
		"two":      {weights: equalWeights(2)},
		"three":    {weights: equalWeights(3)},
		"weighted": {weights: []float64{2, 1, 1}},
	}

	fills := []float64{0.95}
	if os.Getenv("RINGCACHE_LONG") == "1" {
		plans["five"] = shopPlan{weights: equalWeights(5)}
		plans["sized"] = shopPlan{weights: []float64{2, 1, 1.5, 1.5}, sized: true}
		fills = append(fills, 0.8)
	}

	for name, plan := range plans {
		for _, plan.fill = range fills {
			t.Run(fmt.Sprint(name, "/", plan.fill), func(t *testing.T) { plan.play(t, story) })
		}
	}
}

func TestSessionsWithinTheirQuotaWereLostInACrash(t *testing.T) {
	eachShop(t, func(s *shop) {
		s.crash("a")
		s.back("a")

		// The replicas must have outlasted the return, and then the absence.
		s.awaitReplicas()
		s.crash("b")
		if len(s.weights) > 2 {
			s.awaitReplicas()
			s.crash("a")
			s.back("a")
		}
		s.back("b")
		s.wantUsualQuotas("the returns")
	})
}

func TestSessionsWithinTheirQuotaWereLostInARollingRestart(t *testing.T) {
	eachShop(t, func(s *shop) {
		s.drain("a")
		s.check("SIGTERM")
		s.back("a")

		for _, n := range s.living() {
			s.awaitReplicas()
			s.drain(n.Name)
			s.join(n.Name, s.living()[0].Name)
		}
		s.check("a rolling restart")
		s.wantUsualQuotas("a rolling restart")
		s.crash("b")
	})
}

func TestSessionsWithFewHashTagsWereLostInACrash(t *testing.T) {
	shopPlan{weights: equalWeights(5), fill: 0.95, name: "sess:{one}%d"}.play(t, func(s *shop) {
		first, slot := s.owner(s.session(0))
		heir := first.Node.View().Member(first.Node.View().Successor(slot)).Host

		// The heir gets a full quota of its own, also in one slot.
		own := keyOf(ownedBy(s.t, first, heir, nil))
		for i := 0; s.use(heir).Bytes < s.use(heir).Quota*9/10; i++ {
			s.store(fmt.Sprintf("sess:{%s}%d", own, i), shopSession)
		}
		before := s.use(heir).Bytes

		s.crash(first.Name)
		if use := s.use(heir); use.Evicted > 0 || use.Bytes < 2*before {
			s.t.Errorf("the heir had %d bytes, and has %+v", before, use)
		}
	})
}

func TestNodeThatStartsWhileAMemberIsAwayLostSessions(t *testing.T) {
	plan := shopPlan{weights: equalWeights(4), fill: 0.95}

	t.Run("a new node in the place of one of two", func(t *testing.T) {
		plan.play(t, func(s *shop) {
			s.crash("a")
			s.awaitReplicas()
			s.drain("b")
			s.back("x")
		})
	})

	t.Run("all stop and start", func(t *testing.T) {
		plan.play(t, func(s *shop) {
			s.crash("a")
			pass(15 * time.Second)
			for _, n := range s.living() {
				n.Node.Stay()
			}
			die(s.Sim, "b", "c", "d")

			for _, name := range []string{"b", "c", "d"} {
				s.Add(name, "b")
			}
			s.Settled(everySlot()...)
			pass(15 * time.Second)
			s.check("a start of all")
		})
	})
}

func TestSessionsWereLostWhileAMemberHadWeightZero(t *testing.T) {
	shopPlan{weights: equalWeights(3), fill: 0.95}.play(t, func(s *shop) {
		for _, weight := range []string{"0", "1"} {
			wantText(s.t, s.Do("a", "RING", "WEIGHT", "c:7001", weight), "OK")
			pass(10 * time.Second)
			s.awaitReplicas()
			s.check("weight " + weight)
		}
	})
}

func TestQuotaSetDuringAnAbsenceKeepsItsGrowth(t *testing.T) {
	shopPlan{weights: equalWeights(3), fill: 0.95}.play(t, func(s *shop) {
		s.crash("c")
		wantText(s.t, s.Do("a", "RING", "CLASS", "SET", "locks high lock:* quota=1%"), "OK")
		s.check("a new class")
	})
}

// Crawlers keep a class beyond any quota. It then takes exactly what it may, and rows pay.
func TestRowsPayForAGrownQuotaNoMoreThanTheAbsentShare(t *testing.T) {
	shopPlan{weights: equalWeights(3), fill: 0.5}.play(t, func(s *shop) {
		crawl := func() {
			for range 8 {
				s.logIn(200)
				pass(2 * time.Second)
			}
			s.flood()
			pass(11 * time.Second)
			s.flood()
		}
		wantShare := func(when string, times float64) {
			for _, n := range s.living() {
				use := s.use(n.Name)
				st := n.Node.Engine().Stats()
				if math.Abs(float64(use.Quota)/float64(use.UsualQuota)-times) > 0.15 || use.Bytes > use.Quota*4/3 || st.ReplicaBytes > shopMemory*26/100 {
					s.t.Errorf("%s, %s has %+v and %d bytes of replicas", when, n.Name, use, st.ReplicaBytes)
				}
			}
		}

		crawl()
		wantShare("with all members", 1)

		dieRefusing(s.Sim, "c")
		s.Settled(everySlot()...)
		crawl()
		wantShare("without one", 1.5)
		if lost := s.lost(s.sessions - 750); lost > 0 {
			s.t.Errorf("%d of the latest sessions are lost", lost)
		}

		s.join("c", "a")
		s.awaitReplicas()
		crawl()
		wantShare("after its return", 1)
	})
}

func TestQuotaThatCannotGrowEnoughWasNotAnnounced(t *testing.T) {
	shopPlan{weights: equalWeights(2), fill: 0.8, class: "sessions high sess:* quota=45%"}.play(t, func(s *shop) {
		s.wantNote("the quota of the class sessions would not hold while", true)

		plan := shopAnswer[controlapi.Plan](s, "PLAN", "ADD")
		if warnings := fmt.Sprint(plan.Warnings); strings.Contains(warnings, "to its keys") {
			s.t.Errorf("a third node would not do: %s", warnings)
		}

		// Writes go on, and rows keep a part of the memory.
		dieRefusing(s.Sim, "b")
		s.Settled(everySlot()...)
		s.flood()
		if use := s.use("a"); use.Quota > shopMemory*60/100 || !s.has(fmt.Sprint("row:", s.rows-30)) {
			s.t.Errorf("%+v", use)
		}
	})
}

func TestRemovalForGoodWasNotAnnounced(t *testing.T) {
	for fill, warns := range map[float64]bool{0.5: false, 0.8: true} {
		shopPlan{weights: equalWeights(3), fill: fill}.play(t, func(s *shop) {
			s.wantNote("class", false)

			plan := shopAnswer[controlapi.Plan](s, "PLAN", "REMOVE", "c:7001")
			if warnings := fmt.Sprint(plan.Warnings); strings.Contains(warnings, "of its quota for keys") != warns {
				s.t.Errorf("at a fill of %g, the warnings are %s", fill, warnings)
			}

			s.drain("c")
			s.wantNote("if that one leaves for good", warns)
			s.back("c")

			wantText(s.t, s.Do("a", "RING", "DRAIN", "c:7001"), "OK")
			s.drain("c")
			s.wantUsualQuotas("a removal")
		})
	}
}
