package clustertest

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
)

func underFade(o *node.Options) {
	o.Replicas = setting.NoReplicas
	o.AfterCrash = "fade"
}

func TestSessionsReadAsAbsentWhileAllNodesStart(t *testing.T) {
	termAll := func(c *rebooted) { c.term("a", "b", "c") }

	for name, story := range map[string]struct {
		change func(*node.Options)
		stop   func(*rebooted)
		gap    time.Duration
	}{
		"SIGTERM":              {nil, termAll, 5 * time.Second},
		"SIGTERM, all at once": {nil, termAll, 0},
		"cluster stop --keep":  {nil, func(c *rebooted) { c.stopAndKeep("a", "b", "c") }, 5 * time.Second},
		"without replicas":     {underFade, termAll, 3 * time.Second},
		"the first to stop is the first to start": {nil, func(c *rebooted) {
			c.term("a")
			c.term("b")
			c.term("c")
		}, 5 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			withSessions(t, story.change, func(c *rebooted) {
				story.stop(c)
				c.Net.Latency(time.Millisecond) // so that visits fall between the steps of a merge

				end := c.visit("sess:%d", "a", "b", "c")
				began := time.Now()
				c.startApart(story.gap, "a", "b", "c")
				c.rest()
				seen := end()

				if seen["nil"]+seen["0"] > 0 || seen["v"] == 0 || (story.gap > 0 && seen[refused] == 0) {
					c.t.Errorf("the visits got %v", seen)
				}
				c.wantOrdinaryMisses("a")
				if took := time.Since(began); took >= awaitMembers {
					c.t.Errorf("the start took %v, so the time has ended the refusals, and not the last node", took)
				}
				c.wantAllSessions("a")
			})
		})
	}
}

// This is the control of the test above, and what earlier releases do.
func TestSessionsMissInAStartOfAllByDefault(t *testing.T) {
	withSessions(t, func(o *node.Options) { o.AwaitMembers = -1 }, func(c *rebooted) {
		c.term("a", "b", "c")

		end := c.visit("sess:%d", "a")
		c.startApart(5*time.Second, "a", "b", "c")
		if seen := end(); seen["nil"] == 0 || seen[refused] > 0 {
			c.t.Errorf("the visits got %v", seen)
		}
	})
}

func TestRefusedReadsAndRenewalsLeaveNoTrace(t *testing.T) {
	withSessions(t, nil, func(c *rebooted) {
		c.term("a", "b", "c")
		c.startApart(0, "a")
		first := c.Get("a").Node
		_, _, logged := first.Engine().Listed()
		later := fmt.Sprint(time.Now().Add(time.Hour).Unix())

		for i := range savedSessions { // a third are withheld here, and the others are in files
			words := strings.NewReplacer("$s", fmt.Sprint("sess:", i), "$h", fmt.Sprint("sess:h", i), "$later", later)
			for _, command := range []string{
				"GET $s", "MGET {$s}page $s", "EXISTS $s", "TYPE $s", "TTL $s", "STRLEN $s", "DUMP $s", "TOUCH $s", "OBJECT ENCODING $s",
				"EXPIRE $s 60", "PEXPIRE $s 60000 GT", "EXPIREAT $s $later", "PEXPIREAT $s $later000", "PERSIST $s",
				"GETEX $s", "GETEX $s EX 60", "GETEX $s PERSIST", "RING META $s mg - v T60", "RING META $s me -",
				"HGETALL $h", "HGET $h f", "HEXISTS $h f", "HEXPIRE $h 60 FIELDS 1 f", "HPERSIST $h FIELDS 1 f", "HGETEX $h EX 60 FIELDS 1 f",
				"SMEMBERS $h", "LRANGE $h 0 -1", "ZSCORE $h f",
				"SET lock:$s me NX", "INCR count:$s", "EXISTS lock:$s", "PEXPIRE lock:$s 5000", "HSET $h g v", "RING META lock:$s ms me ME",
				"EVAL return(redis.call('incr',KEYS[1])) 1 count:$s",
			} {
				c.want("a", words.Replace(command), refused)
			}

			key := words.Replace("$s")
			if got := c.transact("a", "SET {"+key+"}other v", "EXPIRE "+key+" 60", "GET "+key); got != refused {
				c.t.Errorf("a transaction has answered %q", got)
			}

			_, readErr := first.Get(c.t.Context(), key)
			_, batchErr := first.GetMany(c.t.Context(), key)
			for _, err := range []error{readErr, batchErr, first.Touch(c.t.Context(), key, time.Minute), first.Touch(c.t.Context(), key, 0)} {
				if !errors.Is(err, errs.ErrUnavailable) {
					c.t.Errorf("an embedded call has returned %v", err)
				}
			}
		}

		if _, _, now := first.Engine().Listed(); now != logged {
			c.t.Errorf("the refusals have logged %d changes", now-logged)
		}

		c.startApart(0, "b", "c")
		c.rest()
		c.wantAllSessions("a")
	})
}

func TestKeysThatWereChangedInAStartOfAllAnswerNormally(t *testing.T) {
	withSessions(t, nil, func(c *rebooted) {
		c.term("a", "b", "c")
		c.startApart(0, "a")

		gone := []string{"DEL %s", "EXPIRE %s 0", "PEXPIREAT %s 1", "DELIFEQ %s v", "GETDEL %s", "RING META %s md -", "SET %s v PX 1"}
		var ended []string
		for i := range 5 * len(gone) {
			key := fmt.Sprint("sess:", i)
			ended = append(ended, key)
			if reply := c.do("a", fmt.Sprintf(gone[i%len(gone)], key)); reply[0] == '-' {
				c.t.Errorf("%s has answered %s", gone[i%len(gone)], reply)
			}
		}
		pass(10 * time.Millisecond)

		c.want("a", "GET page:1", "nil")
		c.want("a", "GETEX page:1 EX 60", "nil")
		c.want("a", "SET sess:50 new", "OK")
		c.want("a", "SET sess:50 me NX", "nil")
		c.want("a", "DEL lock", "0")
		c.want("a", "SET lock me NX", "OK")
		c.want("a", "EVAL return(redis.call('exists',KEYS[1])) 1 sess:0", "0")
		c.want("a", "RING META page:lease mg - N30", "HD W")
		if got := c.transact("a", "DEL sess:login", "HSET sess:login f v", "EXPIRE sess:login 60", "HGET sess:login f"); got != "[0 1 1 v]" {
			c.t.Errorf("a login in a transaction has answered %q", got)
		}

		// The record of those changes moves with the slots.
		for _, next := range []string{"b", "c"} {
			for _, key := range ended {
				c.want("a", "GET "+key, "nil")
			}
			c.want("a", "GETEX sess:50 EX 60", "new")
			c.want("a", "GET sess:never", refused)

			c.startApart(0, next)
			c.rest()
		}

		for _, key := range ended {
			c.want("a", "GET "+key, "nil")
		}
	})
}

func TestFlushedKeysAnswerNormallyInAStartOfAll(t *testing.T) {
	withSessions(t, nil, func(c *rebooted) {
		c.term("a", "b", "c")
		c.startApart(0, "a")

		c.do("a", "DELPREFIX sess:h")
		c.want("a", "HGET sess:h1 f", "nil")
		c.want("a", "GET sess:1", refused)

		c.want("a", "FLUSHDB", "OK")
		c.want("a", "GET sess:1", "nil")
	})
}

func TestHotSessionIsNotCopiedAsAbsentInAStartOfAll(t *testing.T) {
	withSessions(t, nil, func(c *rebooted) {
		c.term("a", "b", "c")
		c.startApart(0, "a")

		for key, copied := range map[string]bool{"page": true, "sess:1": false} {
			wantText(c.t, c.Do("a", "RING", "HOT", "RULE", "SET", key+" pin level=2"), "OK")
			pass(time.Second)
			if reply := c.do("a", "HOTKEYS COPY "+key); (reply != "-"+replycode.NoCopy) != copied {
				c.t.Errorf("the copy of %s is %q", key, reply)
			}
		}
	})
}

func TestNodeThatNeverReturnsIsAwaitedOnceFromTheFirstStart(t *testing.T) {
	withSessions(t, nil, func(c *rebooted) {
		c.term("a", "b", "c")
		c.startApart(0, "a")
		end := time.Now().Add(awaitMembers)

		pass(8 * time.Second)
		c.startApart(0, "b")
		c.startApart(0, "d") // it has no file, and hears of the stop from the others

		pass(time.Until(end) - 200*time.Millisecond)
		for i := range 12 {
			c.want("a", fmt.Sprint("GET sess:never", i), refused)
		}
		pass(250 * time.Millisecond)
		c.wantOrdinaryMisses("a")

		// The stop stays on record for hours. Neither a restart nor the next stop of all waits for c again.
		waits := c.log.waits()
		c.term("b")
		c.startApart(0, "b")
		c.rest()
		if c.log.waits() != waits {
			c.t.Error("a restart has begun to refuse again")
		}

		c.term("a", "b", "d")
		c.startApart(0, "a")
		c.want("a", "GET sess:never", refused)
		c.startApart(0, "b", "d")
		c.rest()
		c.wantOrdinaryMisses("a")
	})
}

func TestNodeThatIsBackWithoutItsFileIsAwaitedNoLonger(t *testing.T) {
	withSessions(t, nil, func(c *rebooted) {
		c.crash("c")
		c.Kill("a") // both save before they have noticed that
		c.Kill("b")
		pass(time.Second)
		c.startApart(0, "a", "b")
		c.want("a", "GET sess:never", refused)

		c.startApart(0, "c")
		c.rest()
		c.wantOrdinaryMisses("a")
	})
}

func TestFirstNodeThatRestartsAloneGoesOnRefusing(t *testing.T) {
	withSessions(t, nil, func(c *rebooted) {
		c.term("a", "b", "c")
		c.startApart(0, "a")
		pass(3 * time.Second)
		c.term("a")

		end := c.visit("sess:%d", "a")
		c.startApart(3*time.Second, "a", "b", "c")
		c.rest()
		if seen := end(); seen["nil"]+seen["0"] > 0 {
			c.t.Errorf("the visits got %v", seen)
		}
		c.wantAllSessions("a")
	})
}

func TestSlowImportAfterAStartOfAllIsNoMiss(t *testing.T) {
	withSessions(t, underFade, func(c *rebooted) {
		c.term("a", "b", "c")
		c.startApart(0, "a", "b", "c")
		c.rest()

		c.Net.Delay("a", "b", 100*time.Millisecond)
		c.Get("b").Node.Transfer().SetPaused(true)
		end := c.visit("sess:%d", "b")
		c.want("a", "RING WEIGHT "+c.ID("b").String()+" 5", "OK")
		pass(8 * time.Second)

		if seen := end(); seen["nil"] > 0 || seen[refused] > 0 || seen["v"] == 0 {
			c.t.Errorf("the visits got %v", seen)
		}
	})
}

// Each story happens within await-members of the first start, so that the time excuses nothing.
func TestOnlyAStopOfAllRefusesReads(t *testing.T) {
	for name, story := range map[string]func(*rebooted){
		"a first start": func(*rebooted) {},
		"a restart": func(c *rebooted) {
			c.term("b")
			c.startApart(0, "b")
		},
		"a restart that the others do not notice": func(c *rebooted) {
			c.Kill("b")
			c.startApart(0, "b")
		},
		"a rolling restart": func(c *rebooted) {
			for _, name := range []string{"a", "b", "c"} {
				c.term(name)
				c.startApart(0, name)
				c.rest()
			}
		},
		"a return after the others have restarted": func(c *rebooted) {
			c.term("a")
			for _, name := range []string{"b", "c"} {
				c.term(name)
				c.startApart(0, name)
				c.rest()
			}
			c.startApart(0, "a")
		},
		"a crash of all": func(c *rebooted) {
			c.crash("a", "b", "c")
			c.startApart(3*time.Second, "a", "b", "c")
		},
	} {
		t.Run(name, func(t *testing.T) {
			withSessions(t, func(o *node.Options) { o.AwaitMembers = 10 * time.Minute }, func(c *rebooted) {
				end := c.visit("sess:never%d", "a", "b", "c")
				story(c)
				c.rest()

				if seen := end(); seen[refused] > 0 || seen["nil"] == 0 || c.log.waits() > 0 {
					c.t.Errorf("the visits got %v, and nodes began to refuse %d times", seen, c.log.waits())
				}
			})
		})
	}
}

func TestRemovedMemberIsNotAwaited(t *testing.T) {
	for _, ago := range []time.Duration{0, time.Minute} {
		t.Run(ago.String(), func(t *testing.T) {
			withSessions(t, nil, func(c *rebooted) {
				c.term("c")
				pass(ago)
				c.term("a", "b")

				c.startApart(time.Second, "a", "b")
				c.rest()
				c.wantOrdinaryMisses("a")
				c.wantAllSessions("a")
			})
		})
	}
}
