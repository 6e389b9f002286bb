package clustertest

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/node"
)

// noticedWithin is how long an isolated node may take to notice its network: the time between two dials, and some more.
const noticedWithin = 150 * time.Millisecond

// healthCheck reads a key on the machine of z, as a load balancer makes an application do.
type healthCheck struct {
	mu     sync.Mutex
	upsets []time.Time // the starts of the reads that failed or waited
}

func (u *unplugged) checkHealth(every time.Duration) (h *healthCheck, stop func()) {
	h = new(healthCheck)
	z := u.Get("z").Node
	ctx, cancel := context.WithCancel(u.t.Context())

	var running sync.WaitGroup
	running.Go(func() { // ends with ctx
		await.Every(ctx, every, func() {
			began := time.Now()
			if _, err := text(z.Get(ctx, u.ofZ)); (err != nil) || (time.Since(began) > noticedWithin) {
				h.mu.Lock()
				defer h.mu.Unlock()
				h.upsets = append(h.upsets, began)
			}
		})
	})

	return h, func() {
		cancel()
		running.Wait()
	}
}

func (h *healthCheck) upsetsSince(since time.Time) (n int) {
	h.mu.Lock()
	defer h.mu.Unlock()

	for _, at := range h.upsets {
		if !at.Before(since) {
			n++
		}
	}

	return n
}

func TestNodeWithAHealthCheckGivesNoOldValuesOnceItsNetworkIsBack(t *testing.T) {
	for _, c := range []struct {
		members      int
		lasts, every time.Duration
	}{
		{3, 20 * time.Second, time.Second},
		{3, 71300 * time.Millisecond, time.Second}, // it has dropped its members
		{3, 45 * time.Second, 10 * time.Second},    // it is secluded between two reads, and its check finds nobody
		{5, 45700 * time.Millisecond, time.Second},
	} {
		t.Run(fmt.Sprintf("%d members, %v, a read each %v", c.members, c.lasts, c.every), func(t *testing.T) {
			simulate(t, func(t *testing.T, s *Sim) {
				u := newUnplugged(t, s, c.members)
				_, stop := u.checkHealth(c.every)
				defer stop()

				u.replaceZ(c.lasts)
				for _, other := range u.others { // their dials stay silent too, or they would tell z at once
					s.Net.LoseDials(other, "z")
				}
				u.plugIn()
				pass(noticedWithin)

				// A renewal that misses here would remove the live session in the merge.
				reads := map[string]func() (string, error){}
				for _, key := range u.keys {
					reads["GETEX "+key] = u.reader("z:7001", "GETEX|"+key+"|EX|3600")
				}
				u.keepReading(reads)

				for _, key := range u.keys {
					reply, _ := s.Follow(2, "a", "GET", key)
					wantText(t, reply, "new")
				}
			})
		})
	}
}

// Starved machines need seconds for the handover, long after membership has found the others.
func TestIsolatedNodeThatHasRejoinedWaitsForSlowMembers(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		questions := slowQuestions{quickTenure: true, delay: 6 * time.Second}
		u := newUnplugged(t, s, 3, questions.install)
		_, stop := u.checkHealth(time.Second)
		defer stop()

		u.replaceZ(20 * time.Second)
		questions.slowFor(6 * time.Second)
		u.unblock()
		pass(4 * time.Second)

		u.keepReading(map[string]func() (string, error){"GET": u.reader("z:7001", "GET|"+u.ofZ)})
	})
}

func TestBothSidesOfAPartitionServeWithoutAPause(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		u := newUnplugged(t, s, 3)
		began := time.Now()
		health, stop := u.checkHealth(100 * time.Millisecond)
		defer stop()

		u.replaceZ(90 * time.Second)
		u.store("newer")
		if upsets := health.upsetsSince(began); upsets > 0 {
			t.Errorf("%d reads on the side of z have failed or waited, want none", upsets)
		}
	})
}

func TestIsolatedNodeServesAgainAfterFiveSecondsIfGossipStaysCut(t *testing.T) {
	for _, lasts := range []time.Duration{20 * time.Second, 42 * time.Second, 70 * time.Second} {
		t.Run(lasts.String(), func(t *testing.T) {
			simulate(t, func(t *testing.T, s *Sim) {
				const gossipOfZ = "gossip of z"
				u := newUnplugged(t, s, 3, func(o *node.Options) {
					if o.Host == "z" {
						o.StartMembership = s.Gossip.Start(gossipOfZ)
					}
				})
				blockGossip := func(on bool) {
					for _, other := range u.others {
						s.Net.Block(gossipOfZ, other, on)
					}
				}
				health, stop := u.checkHealth(100 * time.Millisecond)
				defer stop()

				blockGossip(true)
				u.replaceZ(lasts)
				u.plugIn()
				pass(5*time.Second + 2*noticedWithin)

				since := time.Now()
				pass(time.Minute)
				if upsets := health.upsetsSince(since); upsets > 0 {
					t.Errorf("%d reads have failed or waited after the first five seconds, want none", upsets)
				}

				blockGossip(false)
				pass(30 * time.Second)
				s.Settled(watched()...)
				reply, _ := s.Follow(2, "z", "GET", u.ofZ)
				wantText(t, reply, "new")
			})
		})
	}
}

func TestLastSurvivorServesWithoutAPauseAndDialsLittle(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		u := newUnplugged(t, s, 5)
		began := time.Now()
		health, stop := u.checkHealth(100 * time.Millisecond)
		defer stop()

		dials := func() (n int) {
			for _, other := range u.others {
				n += s.Net.Dials(other + ":7001")
			}
			return n
		}

		for _, other := range u.others {
			s.Net.Blackhole(other+":7001", true)
			s.Kill(other)
		}
		pass(90 * time.Second)

		before := dials()
		pass(time.Minute)
		if each := (dials() - before) / 60; each > 25 {
			t.Errorf("z dials %d times a second, want 20 and the few of membership", each)
		}
		if upsets := health.upsetsSince(began); upsets > 0 {
			t.Errorf("%d reads have failed or waited, want none", upsets)
		}
	})
}

// On a starved machine, a member's probe gets through long before the node's own question is answered.
func TestIsolatedNodeThatIsProbedWaitsForSlowWitnesses(t *testing.T) {
	for _, lasts := range []time.Duration{20 * time.Second, 44 * time.Second, 71300 * time.Millisecond} {
		t.Run(lasts.String(), func(t *testing.T) {
			simulate(t, func(t *testing.T, s *Sim) {
				questions := slowQuestions{delay: 3 * time.Second}
				u := newUnplugged(t, s, 3, questions.install)
				_, stop := u.checkHealth(time.Second)
				defer stop()

				u.replaceZ(lasts)
				questions.slowFor(12 * time.Second)
				u.unblock()

				// The members send their clients to z only once they have taken it back.
				for began := time.Now(); s.Get("a").Node.View().Len() < 3; time.Sleep(10 * time.Millisecond) {
					if time.Since(began) > time.Minute {
						t.Fatal("want the members to take z back")
					}
				}

				u.keepReading(map[string]func() (string, error){"GET": u.reader("z:7001", "GET|"+u.ofZ)})
			})
		})
	}
}
