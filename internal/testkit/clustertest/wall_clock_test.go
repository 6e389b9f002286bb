package clustertest

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// startWrong starts a node whose wall clock is ahead until it is set.
func startWrong(t *testing.T, s *Sim, name string, ahead time.Duration, seeds ...string) (set func(ahead time.Duration)) {
	t.Helper()
	var wall atomic.Int64
	wall.Store(int64(ahead))

	n := s.Open(name, func(o *node.Options) {
		o.Now = func() time.Time { return time.Now().Add(ahead) }
		o.Wall = func() time.Time { return time.Now().Add(time.Duration(wall.Load())) }
	}, seeds...)
	if err := n.Node.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.Settled(watched()...)

	return func(ahead time.Duration) { wall.Store(int64(ahead)) }
}

// sendLine sends the words of a line, and unwraps a reply of one element.
func sendLine(t *testing.T, s *Sim, at string, words ...any) resp.Value {
	t.Helper()
	v, _ := s.Follow(2, at, strings.Fields(fmt.Sprintln(words...))...)
	if v.Kind == resp.Error {
		t.Fatalf("%.60v: %s", words, v.Str)
	}

	if len(v.Elems) == 1 {
		return v.Elems[0]
	}
	return v
}

// aboutMillis allows for the virtual time that requests take.
func aboutMillis(got, want int64) bool { return max(got-want, want-got) < 100 }

func TestCorrectedClockWasNeverFollowed(t *testing.T) {
	for _, ahead := range []time.Duration{time.Hour, -10 * time.Minute} {
		dir := t.TempDir()
		simulate(t, func(t *testing.T, s *Sim) {
			memory := int64(64 << 20)
			s.Change = func(o *node.Options) {
				o.WarmDir = dir
				o.MaxMemory = memory
			}

			set := startWrong(t, s, "a", ahead)
			end := time.Now().UnixMilli() + 300_000
			sendLine(t, s, "a", "SET row v EX 300")
			sendLine(t, s, "a", "HSETEX cart EX 300 FIELDS 1 f v")
			set(0)

			for _, memory = range []int64{64 << 20, 2 << 20, 0} { // the second file is converted
				followsWallClock(t, s)
				for _, question := range []string{"PTTL row", "HPTTL cart FIELDS 1 f"} {
					if got, want := sendLine(t, s, "a", question).Int, end-time.Now().UnixMilli(); !aboutMillis(got, want) {
						t.Errorf("it was %v ahead: %s is %d, want %d", ahead, question, got, want)
					}
				}

				if memory > 0 {
					s.Kill("a")
					pass(20 * time.Second)
					startWrong(t, s, "a", 0)
				}
			}
		})
	}
}

// followsWallClock tries each command that takes or gives a point in time.
func followsWallClock(t *testing.T, s *Sim) {
	t.Helper()
	at := time.Now().Unix() + 60
	expires := func(after, prefix, what string) {
		t.Helper()
		for question, want := range map[string]int64{"PTTL": 1000*at - time.Now().UnixMilli(), "EXPIRETIME": at, "PEXPIRETIME": 1000 * at} {
			if got := sendLine(t, s, "a", prefix+question, what).Int; got != want && (question != "PTTL" || !aboutMillis(got, want)) {
				t.Errorf("after %s, %s is %d, want %d", after, prefix+question, got, want)
			}
		}
	}

	for _, line := range []string{"EXPIREAT k %d", "PEXPIREAT k %d000", "SET k v EXAT %d", "GETEX k PXAT %d000", "MSETEX 1 k v EXAT %d",
		"INCREX k EXAT %d", "RING META k ms v T%d"} {
		sendLine(t, s, "a", "SET k 1")
		sendLine(t, s, "a", fmt.Sprintf(line, at))
		expires(line, "", "k")
	}
	for _, line := range []string{"HEXPIREAT h %d FIELDS 1 f", "HPEXPIREAT h %d000 FIELDS 1 f", "HGETEX h EXAT %d FIELDS 1 f", "HSETEX h EXAT %d FIELDS 1 f v"} {
		sendLine(t, s, "a", "HSET h f v")
		sendLine(t, s, "a", fmt.Sprintf(line, at))
		expires(line, "H", "h FIELDS 1 f")
	}

	wantText(t, s.Do("a", "RESTORE", "copy", fmt.Sprint(1000*at), s.Do("a", "DUMP", "h").Text(), "ABSTTL", "REPLACE"), "OK")
	expires("RESTORE", "", "copy")
	expires("RESTORE", "H", "copy FIELDS 1 f")

	pass(time.Until(time.Now().Truncate(time.Second).Add(time.Second)))
	now := fmt.Sprint(time.Now().Unix())
	wantText(t, s.Do("a", "TIME").Elems[0], now)
	if info := s.Do("a", "INFO", "server").Text(); !strings.Contains(info, "server_time_usec:"+now) {
		t.Errorf("it is %s: %s", now, info)
	}
}

func TestFieldsExpiredOnANodeWithAnotherClock(t *testing.T) {
	for _, ahead := range []time.Duration{time.Hour, -time.Hour} {
		simulate(t, func(t *testing.T, s *Sim) {
			const hashes, many = 24, 600
			s.Change = func(o *node.Options) {
				o.JoinSteps = 1
				o.Replicas = 1
			}
			startWrong(t, s, "a", 0)

			var pairs, names strings.Builder
			for i := range many {
				fmt.Fprintf(&pairs, " n%d %040d", i, i)
				fmt.Fprintf(&names, " n%d", i)
			}

			ends := map[string]int64{}
			write := func(field string) {
				ends[field] = time.Now().UnixMilli() + 300_000
				for h := range hashes {
					sendLine(t, s, "a", "HSETEX", h, "EX 300 FIELDS 1", field, "v")
				}
			}
			check := func(when string) {
				for field, end := range ends {
					for h := range hashes {
						if got, want := sendLine(t, s, "a", "HPTTL", h, "FIELDS 1", field).Int, end-time.Now().UnixMilli(); !aboutMillis(got, want) {
							t.Fatalf("b is %v ahead; %s, %s of %d has %d ms, want %d", ahead, when, field, h, got, want)
						}
					}
				}
			}

			write("first")
			for h := range hashes * 2 / 3 {
				sendLine(t, s, "a", "HSET", h, pairs.String())
			}
			wantText(t, s.Do("a", "OBJECT", "ENCODING", "0"), "hashtable")

			startWrong(t, s, "b", ahead, "a:7001")
			pass(10 * time.Second)
			write("second")
			check("after its join")

			for h := range hashes / 3 {
				sendLine(t, s, "a", "HDEL", h, names.String())
			}
			check("after shrinking")

			pass(time.Second)
			s.Kill("b")
			s.Rumours.Bury(s.ID("a"), s.ID("b"))
			s.Settled(watched()...)
			check("after its crash")
		})
	}
}
