package clustertest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/testkit/memnet"
	"github.com/ringcache/ringcache/internal/transport/respclient"
	"github.com/ringcache/ringcache/lua"
)

// frozenClock is that of a process which freezes at an exact point of its work. The test lets the clock stand while
// the world goes on, then starts the work, and the clock jumps after so many readings.
type frozenClock struct {
	standsAt atomic.Int64 // in Unix nanoseconds; 0: it runs
	readings atomic.Int64 // until it jumps
	slowBy   atomic.Int64 // how long the goroutine of the last reading then waits for a processor
}

func (c *frozenClock) now() time.Time {
	at := c.standsAt.Load()
	if at == 0 {
		return time.Now()
	}

	if c.readings.Add(-1) == 0 {
		c.standsAt.Store(0)
		if slowBy := c.slowBy.Load(); slowBy > 0 {
			pass(time.Duration(slowBy))
		}
	}

	return time.Unix(0, at)
}

// freezer is a cluster of a, b and c, of which b freezes.
type freezer struct {
	*Sim
	t     *testing.T
	clock frozenClock
	used  int // keys
}

func newFreezer(t *testing.T, s *Sim) *freezer {
	f := &freezer{Sim: s, t: t}
	s.Clock = func(string) func() time.Time { return time.Now } // the deadlines of a server's connections need one that runs
	s.Change = func(o *node.Options) {
		o.JoinSteps = 1
		o.SteadyAfter = -1 // b freezes again and again, and must get its slots back each time
		o.Scripts = lua.New(nil)
		if o.Host == "b" {
			o.Now = f.clock.now
		}
	}

	for _, name := range []string{"a", "b", "c", "d"} {
		s.Add(name, "a")
	}
	pass(time.Second)

	// Only a listed write can count as the later one, and keys are listed while a member is missing.
	s.Kill("d")
	for _, name := range []string{"a", "b", "c"} {
		s.Rumours.Bury(s.ID(name), s.ID("d"))
	}
	pass(5 * time.Second)

	return f
}

// newKeys returns unused keys of one of b's slots.
func (f *freezer) newKeys(count int) (keys []string) {
	tag := keyOf(placedAt(f.t, f.Sim, "b"))
	for range count {
		f.used++
		keys = append(keys, fmt.Sprintf("{%s}%d", tag, f.used))
	}

	return keys
}

// freeze stops b's clock for a time. If there are commands, b is replaced and its stand-in runs them.
func (f *freezer) freeze(meanwhile ...[]string) {
	f.clock.readings.Store(0)
	f.clock.standsAt.Store(time.Now().UnixNano())
	f.Rumours.Deaf(f.ID("b"), true)

	if len(meanwhile) > 0 {
		f.Rumours.Bury(f.ID("a"), f.ID("b"))
		f.Rumours.Bury(f.ID("c"), f.ID("b"))
		pass(time.Second)
	}
	for _, command := range meanwhile {
		if v, path := f.Follow(2, "a", command...); v.Kind == resp.Error || slices.Contains(path, "b") {
			f.t.Fatalf("%q by way of %v: %s", command, path, v.Text())
		}
	}

	pass(8*time.Second + 50*time.Millisecond)
	synctest.Wait()
}

// wakeWithin runs work, in which b wakes after so many readings of its clock, and waits until b is back.
func (f *freezer) wakeWithin(readings int, work func()) {
	f.clock.readings.Store(int64(readings))
	back := make(chan struct{})
	go func() {
		defer close(back)

		pass(time.Second)
		f.Rumours.Deaf(f.ID("b"), false)
		f.Rumours.Tell(f.ID("a"), f.ID("b"))
		f.Rumours.Tell(f.ID("c"), f.ID("b"))
	}()

	work()
	f.clock.standsAt.Store(0)
	<-back
	pass(3 * time.Second)
	f.Settled(watched()...)
}

func (f *freezer) value(key string) string {
	v, _ := f.Follow(2, "a", "GET", key)

	return v.Text()
}

// pipelines write "late" to three keys, and take several readings of the clock for that.
var pipelines = map[string]func(keys []string) [][]string{
	"SET": func(k []string) [][]string {
		return [][]string{{"SET", k[0], "late"}, {"SET", k[1], "late", "EX", "3600"}, {"SETEX", k[2], "3600", "late"}}
	},
	"MSET": func(k []string) [][]string { return [][]string{{"MSET", k[0], "late", k[1], "late", k[2], "late"}} },
	"EXEC": func(k []string) [][]string {
		return [][]string{{"MULTI"}, {"SET", k[0], "late"}, {"SET", k[1], "late"}, {"SET", k[2], "late"}, {"EXEC"}}
	},
	"EVAL": func(k []string) [][]string {
		return [][]string{{"EVAL", "for _, k in ipairs(KEYS) do redis.call('SET', k, 'late') end", "3", k[0], k[1], k[2]}}
	},
}

// arriveAtOnce takes the latency from a link. If a timer of b fired while a command is on the wire, that timer would
// take the last reading of the clock. Then b would wake before the command, which is another test. And a timer that
// waits for a processor may hold a lock, behind which virtual time stands still for good.
func (f *freezer) arriveAtOnce(from, to string) {
	f.Net.Delay(from, to, time.Nanosecond-memnet.DefaultLatency)
}

// sender opens a connection to b now, and returns the function that sends a pipeline on it and gives it up.
func (f *freezer) sender(commands [][]string) (send func()) {
	f.arriveAtOnce("client", "b")

	conn, err := f.Net.Dialer("client")(f.t.Context(), "b:7001")
	if err != nil {
		f.t.Fatal(err)
	}
	pass(time.Millisecond)

	var request []byte
	for _, command := range commands {
		request = resp.AppendCommandStrings(request, command...)
	}

	return func() {
		defer conn.Close()

		if _, err := conn.Write(request); err != nil {
			f.t.Error(err)
		}
		pass(10 * time.Millisecond)
	}
}

func TestPipelineThatFrozeUndidLaterChanges(t *testing.T) {
	for name, pipeline := range pipelines {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, s *Sim) {
				f := newFreezer(t, s)

				for _, readings := range []int{1, 2, 4} {
					keys := f.newKeys(3)
					untouched, deleted, rewritten := keys[0], keys[1], keys[2]
					send := f.sender(pipeline(keys))

					f.freeze([]string{"DEL", deleted}, []string{"SET", rewritten, "newer"})
					f.wakeWithin(readings, send)

					if f.value(deleted) != "" || f.value(rewritten) == "late" {
						t.Errorf("frozen at reading %d: the keys have %q and %q", readings, f.value(deleted), f.value(rewritten))
					}
					if f.value(untouched) != "late" {
						t.Errorf("frozen at reading %d: a key is gone that nobody else has changed", readings)
					}
				}
			})
		})
	}
}

// The TTL runs out on the frozen node. At its stand-in, the key lives on.
func TestRenewalThatFrozeLeavesTheKeyOfTheStandIn(t *testing.T) {
	renewals := map[string]func(key string) []string{
		"GETEX":   func(key string) []string { return []string{"GETEX", key, "EX", "5"} },
		"PEXPIRE": func(key string) []string { return []string{"PEXPIRE", key, "5000"} },
		"EVAL": func(key string) []string {
			return []string{"EVAL", "if redis.call('GET', KEYS[1]) then redis.call('EXPIRE', KEYS[1], 5) end", "1", key}
		},
	}

	for name, renewal := range renewals {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, s *Sim) {
				f := newFreezer(t, s)

				for readings := 1; readings <= 4; readings++ {
					key := f.newKeys(1)[0]
					s.Do("b", "SET", key, "old", "EX", "5")
					send := f.sender([][]string{renewal(key)})

					f.freeze([]string{"SET", key, "newer", "EX", "3600"})
					f.wakeWithin(readings, send)

					if v := f.value(key); v != "newer" {
						t.Errorf("frozen at reading %d: the key has %q", readings, v)
					}
				}
			})
		})
	}
}

func TestPipelineThatFrozeUndidAFlush(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		f := newFreezer(t, s)
		keys := f.newKeys(3)
		send := f.sender(pipelines["SET"](keys))

		f.freeze([]string{"DEL", keys[0]})
		s.Do("a", "FLUSHALL")
		s.Do("c", "FLUSHALL")
		pass(6 * time.Second)
		f.wakeWithin(1, send)

		if v := f.value(keys[2]); v != "" {
			t.Errorf("the key has %q", v)
		}
	})
}

func TestPipelineThatFrozeLosesNothingWithoutAReplacement(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		f := newFreezer(t, s)
		keys := f.newKeys(3)
		send := f.sender(pipelines["SET"](keys))

		f.freeze()
		f.wakeWithin(1, send)
		if ttl := s.Do("b", "TTL", keys[2]).Int; ttl < 3595 {
			t.Errorf("the TTL has begun before the write ran: %d s are left", ttl)
		}

		pass(11 * time.Minute) // anything that fades is gone by then
		for _, key := range keys {
			if v := f.value(key); v != "late" {
				t.Errorf("%s has %q", key, v)
			}
		}
	})
}

func TestEmbeddedCallThatFrozeUndidALaterDelete(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		f := newFreezer(t, s)
		b := s.Get("b").Node

		calls := map[string]func(key string) error{
			"Set": func(key string) error { return b.Set(t.Context(), key, []byte("1"), 0) },
			"Incr": func(key string) error {
				_, err := b.Incr(t.Context(), key, 1)
				return err
			},
		}
		for name, call := range calls {
			for _, c := range []struct {
				replaced bool
				slowBy   time.Duration // long enough for the merge
			}{{true, 0}, {true, 3 * time.Second}, {false, 3 * time.Second}} {
				key := f.newKeys(1)[0]
				want := ""
				if c.replaced {
					f.freeze([]string{"DEL", key})
				} else {
					f.freeze()
					want = "1"
				}

				var err error
				f.clock.slowBy.Store(int64(c.slowBy))
				f.wakeWithin(1, func() { err = call(key) }) // that reading is the gate's

				refused := c.replaced && c.slowBy > 0
				if v := f.value(key); v != want || errors.Is(err, errs.ErrUnavailable) != refused {
					t.Errorf("%s, %+v: the key has %q, and the call says %v", name, c, v, err)
				}
			}
		}
	})
}

// member opens a connection from one node to another, and returns the function that forwards a command on it.
func (f *freezer) member(from, to string) (forward func(command ...string) string) {
	f.arriveAtOnce(from, to)

	auth := &respclient.PeerAuth{Cluster: "test", Self: f.ID(from)}
	conn, err := respclient.Dial(f.t.Context(), to+":7001", respclient.Options{Dialer: f.Net.Dialer(from), Peer: auth})
	if err != nil {
		f.t.Fatal(err)
	}
	f.t.Cleanup(func() { conn.Close() })

	return func(command ...string) string {
		v, err := conn.Do(f.t.Context(), resp.AppendCommandStrings(nil, append([]string{"RC.FORWARD", "0"}, command...)...))
		if err != nil {
			return err.Error()
		}
		return v.Text()
	}
}

func TestForwardedWriteRanAfterItsReceiverFroze(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		f := newFreezer(t, s)
		key := f.newKeys(1)[0]
		forward := f.member("a", "b")

		f.freeze([]string{"DEL", key})
		f.clock.slowBy.Store(int64(3 * time.Second))
		f.wakeWithin(2, func() { forward("SET", key, "late") }) // the server and the node each look at the gate

		if v := f.value(key); v != "" {
			t.Errorf("the key has %q", v)
		}
	})
}

func TestForwardedWriteRanAfterItsSenderFroze(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		f := newFreezer(t, s)
		key := keyOf(placedAt(t, s, "a"))
		forward := f.member("b", "a")

		f.freeze([]string{"DEL", key})
		if reply := forward("SET", key, "late"); !strings.HasPrefix(reply, replycode.NotServing) {
			t.Errorf("a member that was replaced gets %q", reply)
		}

		f.wakeWithin(0, func() {})
		if reply := forward("SET", key, "new"); reply != "OK" {
			t.Errorf("a member that is back gets %q", reply)
		}
	})
}
