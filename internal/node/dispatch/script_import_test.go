package dispatch_test

import (
	"bytes"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node/dispatch"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

const (
	pages     = 1000
	roundTrip = 2 * time.Millisecond

	// countRun begins each script here. $kruns is its only declared key.
	countRun = "redis.call('incr', KEYS[1]) "
	// flushTag deletes the pages of a tag, and returns how many there were.
	flushTag = countRun + `local n = 0
		for _, page in ipairs(redis.call('smembers', ARGV[1] .. 'tag')) do n = n + redis.call('del', page) end
		redis.call('del', ARGV[1] .. 'tag')
		return n`
)

// withPages leaves the set $ktag and its pages at a. Each page names the next one.
func withPages(t *testing.T, log *slog.Logger, test func(*scene)) {
	fill := func(_ *scene, at client) {
		mset := []string{"MSET"}
		sadd := []string{"SADD", "$ktag"}
		for i := range pages {
			mset = append(mset, fmt.Sprint("$k", i), fmt.Sprint("$k", i+1))
			sadd = append(sadd, fmt.Sprint("$k", i))
		}
		at.send(mset...)
		at.send(sadd...)
	}

	play(t, setup{importing: true, fill: fill, log: log}, func(s *scene) {
		s.Net.Distance("a", "b", roundTrip/2)
		s.dial().want("SET $kruns 0; INCR $kwarm", "1") // b learns how far away a is

		test(s)
	})
}

// sender sends a script that has $k for its argument.
type sender func(c client, script string) string

func alone(c client, script string) string { return c.send("EVAL", script, "1", "$kruns", "$k") }

func inTransaction(c client, script string) string {
	c.do("MULTI")
	alone(c, script)

	return c.do("EXEC")
}

// asProxy is never kept waiting, and repeats the script for a second.
func asProxy(c client, script string) (reply string) {
	c.do("CLIENT CAPA tryagain")

	for end := time.Now().Add(time.Second); time.Now().Before(end); time.Sleep(time.Millisecond) {
		reply = alone(c, script)
		if !strings.HasPrefix(reply, "-TRYAGAIN") {
			break
		}
	}

	return reply
}

var senders = map[string]sender{"alone": alone, "in a transaction": inTransaction, "by a proxy": asProxy}

// eachSender runs a test for each, on a scene of its own.
func eachSender(t *testing.T, test func(*scene, sender)) {
	for name, send := range senders {
		t.Run(name, func(t *testing.T) { withPages(t, nil, func(s *scene) { test(s, send) }) })
	}
}

// wantOnce sends a script, which must give a reply within some round trips and take effect once.
func (s *scene) wantOnce(send sender, script, reply string, trips int) {
	s.t.Helper()
	c := s.dial()
	c.want("SET $kruns 0", "OK")

	began := time.Now()
	got := send(c, script)
	if took, most := time.Since(began), time.Duration(trips)*roundTrip; got != reply || took > most {
		s.t.Errorf("%.200s: got %.200q after %v, want %q within %v", script, got, took, reply, most)
	}

	c.want("GET $kruns", "1")
}

func TestScriptFetchesItsUndeclaredKeysTogether(t *testing.T) {
	eachSender(t, func(s *scene, send sender) {
		s.wantOnce(send, flushTag, strconv.Itoa(pages), 10)

		if pulled := s.b.Transfer().Figures().Pulled; pulled != pages+1 {
			s.t.Errorf("b has fetched %d keys, want the tag and its %d pages, and not the whole slot", pulled, pages)
		}

		s.stored() // the import ends
		s.dial().want("EXISTS $ktag $k0 $k999", "0")
	})
}

// Each key tells the next, so each takes a round trip. What one wait has fetched stays for the next.
func TestScriptThatFollowsAChainOfKeysEndsWhenItIsRepeated(t *testing.T) {
	const follow = countRun + `local n, key = -1, ARGV[1] .. '900'
		while key do n, key = n + 1, redis.call('get', key) end
		return n`

	withPages(t, nil, func(s *scene) {
		s.Net.Distance("a", "b", 8*time.Millisecond)
		c := s.dial()

		began := time.Now()
		if reply, took := alone(c, follow), time.Since(began); !strings.HasPrefix(reply, "-TRYAGAIN slot") || took > dispatch.ServeWait+time.Millisecond {
			t.Errorf("got %q after %v, want TRYAGAIN after %v", reply, took, dispatch.ServeWait)
		}
		c.want("GET $kruns", "0")

		s.wantOnce(alone, follow, "100", 400)
	})
}

func TestScriptThatNamesItsKeysByTheClockOrByChanceEnds(t *testing.T) {
	for name, script := range map[string]string{
		"TIME":        "local now = redis.call('time') return redis.call('incr', ARGV[1] .. now[1] .. now[2])",
		"math.random": "return redis.call('incr', ARGV[1] .. 'r' .. math.random(1e9))",
		"SPOP":        "return redis.call('exists', redis.call('spop', ARGV[1] .. 'tag'))",
		"SRANDMEMBER": "return redis.call('exists', unpack(redis.call('srandmember', ARGV[1] .. 'tag', 5))) - 4",
	} {
		t.Run(name, func(t *testing.T) {
			eachSender(t, func(s *scene, send sender) { s.wantOnce(send, countRun+script, "1", 6) })
		})
	}
}

func TestScriptThatHasWaitedOnceIsToldThePresentTime(t *testing.T) {
	const age = "local now = redis.call('time') redis.call('get', ARGV[1]) return now[1] * 1000 + now[2] / 1000"

	withPages(t, nil, func(s *scene) {
		if told, now := alone(s.dial(), age), fmt.Sprint(time.Now().UnixMilli()); told != now {
			t.Errorf("the script is told %s, want %s", told, now)
		}
	})
}

func TestScriptHasNoEffectWhileThePreviousOwnerIsFrozen(t *testing.T) {
	eachSender(t, func(s *scene, send sender) {
		s.Net.Pause("a", true)
		reply := make(chan string)
		began := time.Now()
		go func() { reply <- send(s.dial(), flushTag) }()

		// It holds no lock meanwhile, and has left nothing.
		time.Sleep(dispatch.ServeWait / 2)
		s.dial().want("SET $kbeside v; GET $kruns", "0")

		if got, took := <-reply, time.Since(began); !strings.HasPrefix(got, "-TRYAGAIN slot") || took > dispatch.ServeWait+roundTrip {
			s.t.Errorf("got %q after %v, want TRYAGAIN after %v", got, took, dispatch.ServeWait)
		}
		s.dial().want("GET $kruns", "0")

		s.Net.Pause("a", false)
		time.Sleep(time.Second)
		s.wantOnce(send, flushTag, strconv.Itoa(pages), 10)
	})
}

func TestTransactionAroundAWaitingScriptRunsOnceAndInOrder(t *testing.T) {
	withPages(t, nil, func(s *scene) {
		c := s.dial()
		c.do("WATCH $kruns; MULTI; INCR $kruns; SET $knext $k7; PUBLISH channel message")
		alone(c, countRun+"return redis.call('get', redis.call('get', ARGV[1] .. 'next'))")
		c.do("SELECT 1; SET $kother v; SELECT 0; DEL $k8")
		alone(c, countRun+"return redis.call('exists', ARGV[1] .. 8, ARGV[1] .. 9)")

		c.want("INCR $kruns; EXEC", "1 OK 0 "+s.key+"8 OK OK OK 1 1 4")
	})
}

func TestTransactionDrawsWhatItsDryRunHasDrawn(t *testing.T) {
	const countLeft = "return redis.call('exists', unpack(redis.call('smembers', ARGV[1] .. 'tag')))"

	withPages(t, nil, func(s *scene) {
		c := s.dial()
		c.do("MULTI; SRANDMEMBER $ktag; SPOP $ktag 990")
		alone(c, countLeft)

		if reply := c.do("EXEC"); !strings.HasSuffix(reply, " 10") {
			t.Errorf("the reply ends in %q, want the 10 pages that are left", reply[max(len(reply)-150, 0):])
		}
	})
}

// A dry run cannot foresee everything. It touches the keys that it reads, and this script names a key by that.
func TestQueuedScriptThatLacksAKeyAfterAllIsUndoneAndRefused(t *testing.T) {
	const script = countRun + `local page = ARGV[1] .. (redis.call('object', 'idletime', ARGV[1] .. 'warm') > 5 and 1 or 2)
		if redis.call('exists', ARGV[1] .. 1) == 1 then redis.call('get', ARGV[1] .. 'warm') end
		return redis.call('get', page)`

	withPages(t, nil, func(s *scene) {
		time.Sleep(10 * time.Second)
		c := s.dial()
		c.do("MULTI; INCR $kbeside")
		alone(c, script)

		if reply := c.do("EXEC"); !strings.HasPrefix(reply, "1 -ERR the script needs a key") {
			t.Errorf("got %q, want the INCR to have run, and an error that no client repeats", reply)
		}
		c.want("GET $kruns", "0")
	})
}

func TestTransactionThatWillNotRunDoesNotWaitForTheKeysOfItsScript(t *testing.T) {
	for name, spoilt := range map[string]struct{ begin, reply string }{
		"a watched key has changed": {"WATCH $kruns; INCR $kruns; MULTI", "nil"},
		"a command was refused":     {"MULTI; GET", "-EXECABORT"},
	} {
		t.Run(name, func(t *testing.T) {
			withPages(t, nil, func(s *scene) {
				c := s.dial()
				c.do(spoilt.begin)
				alone(c, flushTag)

				began := time.Now()
				if got, took := c.do("EXEC"), time.Since(began); !strings.Contains(got, spoilt.reply) || took > 0 {
					t.Errorf("got %q after %v, want %s at once", got, took, spoilt.reply)
				}
			})
		})
	}
}

// operations is an engine.Listener that lists what it hears.
type operations struct{ heard []string }

func (*operations) Wants(engine.Operation) bool { return true }

func (o *operations) Hear(op engine.Operation, _ engine.DB, key []byte) {
	o.heard = append(o.heard, string(op)+" "+string(key))
}

func TestAttemptThatIsUndoneLeavesNoTrace(t *testing.T) {
	const script = `redis.log(redis.LOG_WARNING, 'before') redis.call('publish', 'channel', 'before')
		local value = redis.call('get', ARGV[1])
		redis.log(redis.LOG_WARNING, 'after') redis.call('publish', 'channel', tostring(value))
		if not value then redis.call('set', ARGV[1] .. 'second', 'spoilt') end ` + countRun + "return value"

	for name, send := range senders {
		t.Run(name, func(t *testing.T) {
			var log bytes.Buffer

			withPages(t, slog.New(slog.NewTextHandler(&log, nil)), func(s *scene) {
				subscriber := s.dial()
				subscriber.do("SUBSCRIBE channel")
				var told operations
				s.b.Engine().Listen(&told)
				before := s.b.Engine().Stats()

				if got := send(s.dial(), script); got != "old" {
					t.Errorf("got %q, want old", got)
				}

				after := s.b.Engine().Stats()
				if hits, misses := after.Hits-before.Hits, after.Misses-before.Misses; hits != 1 || misses != 0 {
					t.Errorf("%d hits and %d misses are counted, want one hit", hits, misses)
				}
				if got, want := fmt.Sprint(told.heard), "[incrby "+s.key+"runs]"; got != want {
					t.Errorf("the keyspace events are %s, want %s", got, want)
				}
				if lines := strings.Count(log.String(), "\n"); lines != 2 {
					t.Errorf("the log has %d lines, want 2:\n%s", lines, &log)
				}
				subscriber.want("PING", "message channel before")
				subscriber.want("PING", "message channel old")
				subscriber.want("PING", "pong ")
				s.dial().want("GET $ksecond", "old")
			})
		})
	}
}

func TestScriptDoesNotWaitForAKeyThatItHasWrittenItself(t *testing.T) {
	eachSender(t, func(s *scene, send sender) {
		s.wantOnce(send, countRun+"redis.call('set', ARGV[1], 'new') redis.call('del', ARGV[1]) return redis.call('exists', ARGV[1])", "0", 0)
		s.wantOnce(send, countRun+"redis.call('del', ARGV[1] .. 1) return redis.call('exists', ARGV[1] .. 1)", "0", 2)

		// This write fails, so the key is still to come.
		s.wantOnce(send, countRun+"redis.pcall('set', ARGV[1] .. 2, 'new', 'ex', 0) return redis.call('exists', ARGV[1] .. 2)", "1", 2)
	})
}

func TestErrorFromAKeyThatOnlySeemedAbsentIsNotTheReply(t *testing.T) {
	eachSender(t, func(s *scene, send sender) {
		s.wantOnce(send, countRun+"return #redis.call('get', ARGV[1])", "3", 2)
	})
}
