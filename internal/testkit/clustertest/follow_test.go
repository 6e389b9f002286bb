package clustertest

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// withKeyOnB runs a test on the nodes a and b, and gives it a key that b holds.
func withKeyOnB(t *testing.T, change func(*node.Options), test func(t *testing.T, s *Sim, key string)) {
	synctest.Test(t, func(t *testing.T) {
		s := NewSim(t)
		defer s.Close()
		s.Change = change
		s.Add("a", "a")
		s.Clock = func(string) func() time.Time { return time.Now } // so that b knows its server
		b := s.Add("b", "a")
		s.Settled(everySlot()...)

		slot := uint16(0)
		for !b.Node.Serving(slot) {
			slot++
		}
		key := keyOf(slot)
		s.Do("b", "SET", key, "v")

		test(t, s, key)
	})
}

// askStubbornly is a client that reads a key from one node for some time, whatever it is told.
func askStubbornly(t *testing.T, s *Sim, at, key string, every, span time.Duration) {
	ctx, cancel := context.WithTimeout(t.Context(), span)
	defer cancel()
	c, err := respclient.Dial(t.Context(), at+":7001", respclient.Options{Dialer: s.Net.Dialer("client")})
	if err != nil {
		return // the node has gone
	}
	defer c.Close()

	_, err = c.Do(ctx, resp.AppendCommandStrings(nil, "CLIENT", "SETINFO", "LIB-NAME", "Lettuce"))
	for err == nil && ctx.Err() == nil {
		_, err = c.Do(ctx, resp.AppendCommandStrings(nil, "GET", key))
		await.Sleep(ctx, every)
	}
}

func TestClientStartedDuringARestartLearnsTheNode(t *testing.T) {
	withKeyOnB(t, func(o *node.Options) { o.OnShutdown = func(string) {} }, func(t *testing.T, s *Sim, _ string) {
		expect := func(after time.Duration, listed, failed int) {
			t.Helper()
			await.Sleep(t.Context(), after)
			text := s.Do("a", "CLUSTER", "NODES").Text()
			if strings.Count(text, " b:7001@") != listed || strings.Count(text, "master,fail ") != failed {
				t.Fatalf("want b listed %d times and %d failed:\n%s", listed, failed, text)
			}
		}
		stop := func() {
			if err := s.Get("b").Node.Drain(t.Context()); err != nil {
				t.Fatal(err)
			}
			s.Kill("b")
		}

		stop()
		expect(time.Second, 1, 1)
		expect(9*time.Minute, 1, 1)
		expect(time.Minute, 0, 0)

		s.Add("b", "a")
		stop()
		expect(time.Second, 1, 1)
		s.Add("b", "a")
		expect(time.Minute, 1, 0)

		if v := s.Do("b", "RING", "DRAIN", "b:7001"); v.Err() != nil {
			t.Fatal(v.Err())
		}
		stop()
		expect(time.Second, 0, 0)
	})
}

func TestDrainedNodeRedirectsWhileClientsCome(t *testing.T) {
	const second, never = time.Second, time.Hour
	for name, c := range map[string]struct {
		asks, drainTimeout, deadline, takes time.Duration
		saves                               bool
	}{
		"nobody comes":           {0, never, never, 0, false},
		"the client catches up":  {20 * second, never, never, 25 * second, false},
		"it never does":          {never, never, never, 60 * second, false},
		"drain-timeout":          {never, 15 * second, never, 15 * second, false},
		"the caller's deadline":  {never, never, 20 * second, 15 * second, false},
		"a warm file is waiting": {never, never, never, 2 * second, true},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			change := func(o *node.Options) {
				o.DrainTimeout = c.drainTimeout
				if c.saves {
					o.WarmDir = dir
				}
			}
			withKeyOnB(t, change, func(t *testing.T, s *Sim, key string) {
				go askStubbornly(t, s, "b", key, 300*time.Millisecond, c.asks) // ends with the test
				await.Sleep(t.Context(), 100*time.Millisecond)

				ctx, cancel := context.WithTimeout(t.Context(), c.deadline)
				defer cancel()
				began := time.Now()
				err := s.Get("b").Node.Drain(ctx)
				if took := time.Since(began); err != nil || (took-c.takes).Abs() > second/2 {
					t.Errorf("the drain took %v, want %v: %v", took, c.takes, err)
				}
			})
		})
	}
}

func TestStopTakesAMinuteForClientsThatNeverLearn(t *testing.T) {
	const second = time.Second
	for name, c := range map[string]struct {
		lives    time.Duration // each connection
		departed time.Duration // so long ago another node has left; 0: none has
		takes    time.Duration
	}{
		"a script":                      {lives: second / 2, takes: 2 * second},
		"a script in a rollout":         {lives: second / 2, departed: 30 * second, takes: 2 * second},
		"short jobs":                    {lives: 3 * second, takes: 5 * second},
		"a client that ignores MOVED":   {lives: time.Hour, takes: 5 * second},
		"a reload that may hang":        {lives: time.Hour, departed: 30 * second, takes: time.Minute},
		"the address is long forgotten": {lives: time.Hour, departed: 4 * time.Minute, takes: 5 * second},
	} {
		t.Run(name, func(t *testing.T) {
			withKeyOnB(t, func(o *node.Options) { o.DrainTimeout = 0 }, func(t *testing.T, s *Sim, key string) {
				drain := func(name string) {
					if err := s.Get(name).Node.Drain(t.Context()); err != nil {
						t.Fatal(err)
					}
				}
				if c.departed > 0 {
					s.Add("c", "a")
					await.Sleep(t.Context(), 5*second)
					drain("c")
					s.Kill("c")
					await.Sleep(t.Context(), c.departed)
				}

				go func() { // ends with the test
					for await.Sleep(t.Context(), time.Millisecond) {
						askStubbornly(t, s, "b", key, 300*time.Millisecond, c.lives)
					}
				}()
				await.Sleep(t.Context(), 400*time.Millisecond)

				began := time.Now()
				drain("b")
				if took := time.Since(began); (took - c.takes).Abs() > second/2 {
					t.Errorf("the drain took %v, want %v", took, c.takes)
				}
			})
		})
	}
}

func TestKillOfARedirectingNodeLosesNothing(t *testing.T) {
	withKeyOnB(t, nil, func(t *testing.T, s *Sim, key string) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		b := s.Get("b").Node
		time.AfterFunc(time.Second, func() { _ = b.Drain(ctx) }) // it is cut short
		askStubbornly(t, s, "b", key, 300*time.Millisecond, 20*time.Second)
		if s.Get("a").Node.View().Len() != 2 {
			t.Fatal("b has left already")
		}

		s.Rumours.Mute(s.ID("b"), true)
		s.Kill("b")
		s.Rumours.Bury(s.ID("a"), s.ID("b"))
		await.Sleep(ctx, 11*time.Minute)
		if v := s.Do("a", "GET", key); v.Text() != "v" {
			t.Errorf("once all fading would be over, the key is %q", v.Text())
		}
	})
}

func TestClientThatKeepsGettingMovedIsReported(t *testing.T) {
	withKeyOnB(t, nil, func(t *testing.T, s *Sim, key string) {
		expect := func(want int) {
			t.Helper()
			var w resp.Writer
			w.Value(s.Do("a", "RING", "EVENTS", "1000"))
			text := string(w.Buf)
			if got := strings.Count(text, string(event.Redirected)); got != want || (want > 0 && !strings.Contains(text, "Lettuce")) {
				t.Fatalf("%d reports, want %d that name the library", got, want)
			}
		}

		askStubbornly(t, s, "a", key, 100*time.Millisecond, 50*time.Second) // a slow reload
		askStubbornly(t, s, "a", key, 30*time.Second, 3*time.Minute)        // learns slot by slot
		expect(0)

		askStubbornly(t, s, "a", key, time.Second, 4*time.Minute)
		expect(1)
	})
}

func TestNodeWithAFileLingeredThoughAllClientsKnew(t *testing.T) {
	const second = time.Second
	for name, c := range map[string]struct {
		slowEvery time.Duration // a second client asks so seldom; 0: there is none
		least     time.Duration
		most      time.Duration
	}{
		"the only client has learnt": {0, second, 3 * second / 2},
		"a slow one has yet to come": {1900 * time.Millisecond, 1700 * time.Millisecond, 2*second + second/4},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			change := func(o *node.Options) {
				o.WarmDir = dir
				o.JoinSteps = 1 // so the first MOVED is under the last View
			}
			withKeyOnB(t, change, func(t *testing.T, s *Sim, key string) {
				quick, err := respclient.Dial(t.Context(), "b:7001", respclient.Options{Dialer: s.Net.Dialer("client")})
				if err != nil {
					t.Fatal(err)
				}
				defer quick.Close()
				go func() { // ends with the first MOVED
					for v := (resp.Value{}); v.Kind != resp.Error && await.Sleep(t.Context(), 10*time.Millisecond); {
						v, _ = quick.Do(t.Context(), resp.AppendCommandStrings(nil, "GET", key))
					}
				}()
				if c.slowEvery > 0 {
					go askStubbornly(t, s, "b", key, c.slowEvery, time.Hour) // ends with the test
				}
				await.Sleep(t.Context(), 100*time.Millisecond)

				began := time.Now()
				err = s.Get("b").Node.Drain(t.Context())
				if took := time.Since(began); err != nil || took < c.least || took > c.most {
					t.Errorf("the drain took %v, want %v to %v: %v", took, c.least, c.most, err)
				}
			})
		})
	}
}
