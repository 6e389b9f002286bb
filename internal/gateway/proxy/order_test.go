package proxy

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/command"
)

func TestMessageDoesNotOvertakeAnEarlierWrite(t *testing.T) {
	for name, c := range map[string]struct{ subscribe, commands string }{
		"PUBLISH":             {"SUBSCRIBE $near", "SET $far new; PUBLISH $near m"},
		"SPUBLISH":            {"SSUBSCRIBE $near", "SET $far new; SPUBLISH $near m"},
		"after a read":        {"SUBSCRIBE $near", "SET $far new; GET $near; PUBLISH $near m"},
		"after MSET":          {"SUBSCRIBE $near", "MSET $near new $far new; PUBLISH $near m"},
		"after a script":      {"SUBSCRIBE $near", "EVAL return(redis.call('set',KEYS[1],'new')) 1 $far; PUBLISH $near m"},
		"after EXEC":          {"SUBSCRIBE $near", "MULTI; SET $far new; EXEC; PUBLISH $near m"},
		"in a transaction":    {"SUBSCRIBE $near", "SET $far new; MULTI; SET $near v; PUBLISH $near m; EXEC"},
		"by a script":         {"SUBSCRIBE $near", "SET $far new; EVAL return(redis.call('Publish',KEYS[1],'m')) 1 $near"},
		"by a queued script":  {"SUBSCRIBE $near", "SET $far new; MULTI; EVAL return(redis.call('publish',KEYS[1],'m')) 1 $near; EXEC"},
		"by a keyless script": {"SUBSCRIBE $near", "SET $far new; EVAL return(redis.call('publish',ARGV[1],'m')) 0 $near"},
	} {
		t.Run(name, func(t *testing.T) {
			withSite(t, nil, func(t *testing.T, s *site) {
				p := s.proxy("publishing", Options{})
				near, others := publishingNode(p)
				keys := strings.NewReplacer("$near", keyAt(p, near), "$far", keyAt(p, others[0]))
				s.Net.Distance("publishing", others[0], 100*time.Millisecond)

				beside := s.proxy("listening", Options{})
				subscriber := s.dial(beside.Addr())
				subscriber.do(keys.Replace(c.subscribe))

				s.dial(p.Addr()).send(keys.Replace(c.commands))
				subscriber.expect(1, "...message...")
				s.dial(beside.Addr()).want(keys.Replace("GET $far"), "new")
			})
		})
	}
}

func TestScriptCalledByItsDigestDoesNotPublishBeforeAnEarlierWrite(t *testing.T) {
	const source = "return(redis.call('publish',KEYS[1],'m'))"

	for name, c := range map[string]struct{ shows, calls string }{
		"loaded":                  {"SCRIPT LOAD $source", "EVALSHA $digest 1 $near"},
		"sent by EVAL":            {"EVAL $source 1 $near", "EVALSHA $digest 1 $near"},
		"loaded in a transaction": {"MULTI; SCRIPT LOAD $source; EXEC", "EVALSHA $digest 1 $near"},
		"sent after WATCH":        {"WATCH $near; MULTI; EVAL $source 1 $near; EXEC", "EVALSHA $digest 1 $near"},
		"called in a transaction": {"SCRIPT LOAD $source", "MULTI; EVALSHA $digest 1 $near; EXEC"},
	} {
		t.Run(name, func(t *testing.T) {
			withSite(t, nil, func(t *testing.T, s *site) {
				p := s.proxy("publishing", Options{})
				near, others := publishingNode(p)
				words := strings.NewReplacer("$near", keyAt(p, near), "$far", keyAt(p, others[0]),
					"$source", source, "$digest", digestOf([]byte(source)).String())
				s.dial(p.Addr()).do(words.Replace(c.shows))
				s.Net.Distance("publishing", others[0], 100*time.Millisecond)

				beside := s.proxy("listening", Options{})
				subscriber := s.dial(beside.Addr())
				subscriber.do(words.Replace("SUBSCRIBE $near"))

				s.dial(p.Addr()).send(words.Replace("SET $far new; " + c.calls))
				subscriber.expect(1, "...message...")
				s.dial(beside.Addr()).want(words.Replace("GET $far"), "new")
			})
		})
	}
}

func TestDigestsStayPipelinedUnlessTheyPublish(t *testing.T) {
	const distance = 20 * time.Millisecond
	const source = "return(redis.call('incr',KEYS[1]))"

	withSite(t, nil, func(t *testing.T, s *site) {
		loading := s.dial(s.proxy("proxy", Options{}).Addr())
		loading.do("SCRIPT LOAD " + source + "; SCRIPT LOAD return(redis.call('publish',KEYS[1],'m'))")
		unaware := s.dial(s.proxy("proxy", Options{}).Addr())

		for _, name := range []string{"a", "b", "c"} {
			s.Net.Distance("proxy", name, distance)
		}

		calls := numbered("EVALSHA "+digestOf([]byte(source)).String()+" 1 k%d;", 30)
		for _, c := range []*conn{loading, unaware} {
			c.do(calls) // opens the connections

			began := time.Now()
			replies := c.do(calls)
			if took := time.Since(began); (took > 3*distance) || strings.Contains(replies, "-") {
				t.Errorf("30 scripts took %v, want one round trip: %s", took, replies)
			}
		}
	})
}

func TestRecordOfPublishingScriptsForgetsNoneAndAllocatesNothing(t *testing.T) {
	var record publishingScripts
	load := func(source string) *Command {
		return &Command{Spec: command.ByID(command.ScriptLoad), Args: [][]byte{nil, nil, []byte(source)}}
	}
	call := func(source string) *Command {
		return &Command{Spec: command.ByID(command.EvalSHA), Args: [][]byte{nil, []byte(digestOf([]byte(source)).String())}}
	}

	first := load("publish")
	record.note(first)
	for i := range 10_000 {
		record.note(load(fmt.Sprint("publish ", i)))
	}

	publishing := call("publish")
	silent := call("incr")
	allocations := testing.AllocsPerRun(100, func() {
		record.note(first)
		if !record.runBy(publishing) || record.runBy(silent) {
			t.Fatal("the record does not tell the script that publishes from the other")
		}
	})
	if allocations > 0 {
		t.Errorf("%v allocations, want none", allocations)
	}
}

func TestMessagesWaitNeitherForEachOtherNorForReads(t *testing.T) {
	const distance = 20 * time.Millisecond

	withSite(t, nil, func(t *testing.T, s *site) {
		p := s.proxy("publishing", Options{})
		near, others := publishingNode(p)
		c := s.dial(p.Addr())
		c.do("PUBLISH news first; GET " + keyAt(p, others[0]))
		l := s.dial(s.proxy("listening", Options{}).Addr())
		l.do("SUBSCRIBE news")

		s.Net.Distance("publishing", near, distance)
		s.Net.Distance("publishing", others[0], 20*distance)

		began := time.Now()
		c.send("GET " + keyAt(p, others[0]) + "; SET " + keyAt(p, near) + " v;" + numbered("PUBLISH news %d;", 8))
		l.read(8)
		if took := time.Since(began); took > 5*distance {
			t.Errorf("8 messages took %v, want two round trips", took)
		}
	})
}

func TestScriptsStayPipelinedUnlessTheyPublish(t *testing.T) {
	const distance = 20 * time.Millisecond

	withSite(t, nil, func(t *testing.T, s *site) {
		p := s.proxy("proxy", Options{})
		c := s.dial(p.Addr())
		scripts := numbered("EVAL return(redis.call('incr',KEYS[1])) 1 k%d;", 30)
		c.do(scripts)

		for _, name := range []string{"a", "b", "c"} {
			s.Net.Distance("proxy", name, distance)
		}

		began := time.Now()
		c.do(scripts)
		if took := time.Since(began); took > 3*distance {
			t.Errorf("30 scripts took %v, want one round trip", took)
		}
	})
}

// Each pair takes a round trip, so the pipeline as a whole takes several timeouts.
func TestWritesDoNotTimeOutBehindTheMessagesOfTheirOwnPipeline(t *testing.T) {
	const pairs = 100

	withSite(t, nil, func(t *testing.T, s *site) {
		p := s.proxy("proxy", Options{Timeout: time.Second})
		for _, name := range []string{"a", "b", "c"} {
			s.Net.Distance("proxy", name, 20*time.Millisecond)
		}

		replies := s.dial(p.Addr()).do(numbered("SET k%d v; PUBLISH news m;", pairs))
		if stored := strings.Count(replies, "OK; 0"); stored != pairs {
			t.Errorf("%d of %d pairs have succeeded: %.900s", stored, pairs, replies)
		}
	})
}

func TestWritesBetweenMessagesShareOneTimeoutAtASilentNode(t *testing.T) {
	const timeout = 250 * time.Millisecond

	withSite(t, nil, func(t *testing.T, s *site) {
		p := s.proxy("proxy", Options{Timeout: timeout})
		_, others := publishingNode(p)
		pair := "SET " + keyAt(p, others[0]) + " v; PUBLISH news m;"
		c := s.dial(p.Addr())
		c.want(pair, "OK; 0")

		s.Net.Distance("proxy", others[0], 20*timeout)

		began := time.Now()
		c.do(strings.Repeat(pair, 8))
		if took := time.Since(began); took > 4*timeout {
			t.Errorf("8 writes took %v to fail, with a timeout of %v", took, timeout)
		}
	})
}

// Each connection counts in a slot of its own, with commands that take different ways through the proxy.
// If two of them changed places, a reply would have another number.
func TestCommandsOfOneSlotKeepTheirOrderWhileTheClusterChanges(t *testing.T) {
	const round = "INCR $k; GET $k; EVAL return(redis.call('incr',KEYS[1])) 1 $k; MGET $k other; MULTI; INCR $k; EXEC; PUBLISH news m; GET $k;"

	withSite(t, func(o *node.Options) { o.Replicas = 1 }, func(t *testing.T, s *site) {
		p := s.proxy("proxy", Options{Timeout: unstated})
		s.Net.Distance("proxy", "b", 30*time.Millisecond)
		stop := make(chan struct{})

		count := func(c *conn, key string) {
			for n := 0; ; n += 3 {
				got := c.do(strings.ReplaceAll(round, "$k", key))
				want := fmt.Sprintf("%d; %[1]d; %d; [%[2]d nil]; OK; QUEUED; [%d]; 0; %[3]d", n+1, n+2, n+3)
				if got != want {
					t.Errorf("%s: got %s, want %s", key, got, want)
					return
				}

				select {
				case <-stop:
					return
				case <-time.After(20 * time.Millisecond):
				}
			}
		}

		var wg sync.WaitGroup
		for i := range 12 {
			c := s.dial(p.Addr())
			wg.Go(func() { count(c, "k"+strconv.Itoa(i)) })
		}

		s.Add("d", "a")
		s.Settled()
		s.Net.Pause("c", true)
		<-time.After(time.Second)
		s.Net.Pause("c", false)
		s.replace("a", "b")
		s.Stop("d")
		<-time.After(time.Second)
		close(stop)
		wg.Wait()
	})
}
