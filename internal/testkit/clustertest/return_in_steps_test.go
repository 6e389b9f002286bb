package clustertest

import (
	"errors"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// awayWithFile is a cluster whose named nodes have stopped with their warm files. Some keys have changed since.
func awayWithFile(t *testing.T, s *Sim, dir string, change func(*node.Options), away ...string) *ledger {
	s.Change = func(o *node.Options) {
		o.WarmDir = dir
		o.JoinSteps = 8
		change(o)
	}
	for _, name := range []string{"a", "b", "c", "d"}[:2+len(away)] {
		s.Add(name, "a")
	}
	s.Settled(everySlot()...)
	keys := newLedger(t, s)
	keys.write("large", strings.Repeat("v", 1000)) // so that the file is a share of a small node's memory

	for _, name := range away {
		stopWithFile(t, s, name)
	}
	keys.write("changed", "new")
	keys.write("deleted", "")

	return keys
}

func stopWithFile(t *testing.T, s *Sim, name string) {
	if err := s.Get(name).Node.Drain(t.Context()); err != nil {
		t.Error(err)
	}
	s.Kill(name)
	s.Settled(everySlot()...)
}

// comeBack starts a node, and returns the most slots for which clients came to it before it served them.
func comeBack(t *testing.T, n *SimNode) (waiting int) {
	var starting sync.WaitGroup
	defer starting.Wait()
	starting.Go(func() {
		if err := n.Node.Start(t.Context()); err != nil {
			t.Error(err)
		}
	})

	for {
		changed := n.Node.Barrier().Changed()
		view := n.Node.View()
		self, _ := view.Index(n.Node.ID())
		unserved := view.OwnedBy(self) - n.Node.Engine().Stats().ServedSlots
		waiting = max(waiting, unserved)
		if view.Member(self).State == topology.Active && unserved == 0 {
			return waiting
		}

		await.Within(t.Context(), time.Millisecond, changed)
	}
}

const slotsOfAStep = ring.Slots / 3 / 8

func TestRestartedNodeTookAllItsClientsBeforeItServedThem(t *testing.T) {
	for _, c := range []struct {
		name    string
		change  func(*node.Options)
		inSteps bool
	}{
		{"by default", func(*node.Options) {}, true},
		{"with replicas", func(o *node.Options) { o.Replicas = 1 }, true},
		{"join-steps: 1", func(o *node.Options) { o.JoinSteps = 1 }, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			simulate(t, func(t *testing.T, s *Sim) {
				keys := awayWithFile(t, s, dir, c.change, "b")
				s.Net.Latency(time.Millisecond)

				b := s.Open("b", nil, "a:7001")
				if waiting := comeBack(t, b); (waiting < 2*slotsOfAStep) != c.inSteps {
					t.Errorf("%d slots have waited at once", waiting)
				}
				if given := b.Node.Transfer().Figures().Given; given > 0 {
					t.Errorf("%d entries of the file have gone to the stand-ins", given)
				}

				keys.check()
				wantNoFading(t, s)
			})
		})
	}
}

// Stand-ins of release 0.1.0 list changes for half a minute after the first step.
func TestLowWarmRateDoesNotStretchAReturn(t *testing.T) {
	dir := t.TempDir()
	simulate(t, func(t *testing.T, s *Sim) {
		keys := awayWithFile(t, s, dir, func(*node.Options) {}, "b")
		b := s.Open("b", func(o *node.Options) { o.WarmRate = 1 }, "a:7001")

		began := time.Now()
		comeBack(t, b)
		if took := time.Since(began); took < 10*time.Second || took > 22*time.Second {
			t.Errorf("the return took %v", took)
		}

		hurry(s)
		keys.check()
		wantNoFading(t, s)
	})
}

// A supervisor stops the next node as soon as this one is ready, which is after its first step.
func TestReturnDoesNotWaitForTheNextNodeToStop(t *testing.T) {
	dir := t.TempDir()
	simulate(t, func(t *testing.T, s *Sim) {
		keys := awayWithFile(t, s, dir, func(*node.Options) {}, "b")
		s.Net.Latency(5 * time.Millisecond)

		b := s.Add("b", "a")
		if err := b.Node.Ready(); err != nil || b.Node.Stepper().Status().Progress == 0 {
			t.Fatalf("the node is not in the middle of its return: %v", err)
		}

		var stopping sync.WaitGroup
		stopping.Go(func() { stopWithFile(t, s, "c") })
		pass(500 * time.Millisecond)
		if status := b.Node.Stepper().Status(); status.Progress != 0 {
			t.Errorf("the return stands at %+v", status)
		}
		stopping.Wait()

		comeBack(t, s.Open("c", nil, "a:7001"))
		keys.check()
		wantNoFading(t, s)
	})
}

func TestTwoNodesReturnAtOnce(t *testing.T) {
	dir := t.TempDir()
	simulate(t, func(t *testing.T, s *Sim) {
		keys := awayWithFile(t, s, dir, func(*node.Options) {}, "b", "c")
		s.Net.Latency(time.Millisecond)

		var returning sync.WaitGroup
		for _, name := range []string{"b", "c"} {
			n := s.Open(name, nil, "a:7001")
			returning.Go(func() { comeBack(t, n) })
		}
		returning.Wait()

		keys.check()
		wantNoFading(t, s)
	})
}

// b has handed its slots over, but its stand-ins have stopped since. Steps would keep all files withheld.
func TestStartOfAllNodesTakesNoSteps(t *testing.T) {
	dir := t.TempDir()
	simulate(t, func(t *testing.T, s *Sim) {
		keys := awayWithFile(t, s, dir, func(o *node.Options) { o.MaxMemory = 2 << 20 }, "b")
		for _, name := range []string{"a", "c"} {
			s.Get(name).Node.Stay()
			s.Kill(name)
		}

		s.Add("a", "a")
		s.Add("c", "a")
		s.Net.Latency(time.Millisecond)
		if waiting := comeBack(t, s.Open("b", nil, "a:7001")); waiting < 2*slotsOfAStep {
			t.Errorf("only %d slots have waited at once", waiting)
		}

		keys.check()
	})
}

// The node has stood still for long, and takes its slots back in steps. Its stand-ins are 20 ms away.
func TestForwardedRequestsHeldUpTheOtherSlotsOfTheirConnection(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		clocks := NewClocks()
		s.Clock = clocks.Of
		s.Change = func(o *node.Options) { o.JoinSteps = 1 }
		for _, name := range []string{"a", "b", "c"} {
			s.Add(name, "a")
		}
		s.Settled(everySlot()...)
		c := s.Get("c")
		own := slotsOf(c, "c")

		s.Rumours.Deaf(s.ID("c"), true)
		s.Rumours.Bury(s.ID("a"), s.ID("c"))
		s.Rumours.Bury(s.ID("b"), s.ID("c"))
		pass(5 * time.Second)
		clocks.Away("c", 20*time.Second)

		proxy, err := respclient.Dial(t.Context(), dataAddr("c"), respclient.Options{Dialer: s.Net.Dialer(clientName)})
		if err != nil {
			t.Fatal(err)
		}
		defer proxy.Close()
		do := func(args ...string) string {
			reply, err := proxy.Do(t.Context(), resp.AppendCommandStrings(nil, args...))
			if err != nil && !errors.As(err, new(resp.ReplyError)) {
				t.Fatal(err)
			}
			return reply.Text()
		}

		s.Net.Latency(10 * time.Millisecond)
		do("CLIENT", "CAPA", "tryagain", "ordered")
		s.Do("c", "GET", "k")
		s.Rumours.Deaf(s.ID("c"), false)
		back(s, "c")

		last := uint16(ring.Slots - 1)
		for !own[last] {
			last--
		}
		for end := time.Now().Add(5 * time.Second); ; pass(time.Millisecond) {
			if _, known := c.Node.Barrier().StandInFor(last); known {
				break
			}
			if time.Now().After(end) {
				t.Fatal("no stand-in has named the slot")
			}
		}

		slot := strconv.Itoa(int(last))
		standIn := s.Servers(last)[0]
		if got, want := do("SET", keyOf(last), "first"), "ASK "+slot+" "+dataAddr(standIn); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		if got := do("SET", keyOf(last), "second"); !strings.Contains(got, "repeat them in order") {
			t.Errorf("a later command of the slot got %q", got)
		}
		if got := s.Do("c", "SET", keyOf(last), "of a stock client").Text(); got != "OK" {
			t.Errorf("a client that repeats nothing got %q", got)
		}

		s.Settled(everySlot()...)
		s.quiet(t)
		do("CLIENT", "CAPA", "resume="+slot)
		if got := do("GET", keyOf(last)); got != "of a stock client" {
			t.Errorf("after the steps: %q", got)
		}
	})
}
