package protect_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

func TestHoldoff(t *testing.T) {
	simulate(t, "row:* holdoff=2s", func(t *testing.T, c cluster) {
		r, n := c.dial(), 0
		for _, remove := range []string{"DEL K", "UNLINK K", "GETDEL K", "EXPIRE K 0", "MULTI; DEL K; EXEC", "EVAL redis.call('del',KEYS[1]) 1 K", "RING META K md x", "SET K v; PEXPIREAT K 1"} {
			for _, store := range []string{"SET K old", "SET K old EX 100", "MSET K old", "APPEND K old; EXPIRE K 100", "SET K old; PERSIST K", "SET K old; GETEX K EX 100",
				"MULTI; SET K old; EXPIRE K 100; EXEC", "EVAL redis.call('set',KEYS[1],1) 1 K", "RING META K ms old"} {
				n++
				key := fmt.Sprint(" row:", n)
				r.do(strings.ReplaceAll(remove, " K", key))
				pass(500 * ms)
				r.do(strings.ReplaceAll(store, " K", key))
				if left := r.do("PTTL" + key); left != "1499" {
					t.Fatalf("%s, then %s: PTTL %s", remove, store, left)
				}
			}
		}
		r.want("DEL row:a row:a; SET row:a v PX 100; PTTL row:a; DEL other; SET other v; PTTL other", "0; OK; 100; 0; OK; -1")
		r.want("MULTI; DEL row:b; SET row:b v; PTTL row:b; EXEC; PTTL row:b", "OK; QUEUED; QUEUED; QUEUED; [0 OK -1]; -1")
		pass(2 * time.Second)
		r.want("SET row:a v; PTTL row:a", "OK; -1")
		pass(2 * time.Second)
		if info := r.do("INFO protect"); !strings.Contains(info, "ringcache_protect_deletes:0\r\n") {
			t.Error(info)
		}
	})
}

func TestOldValueCameBackAfterItsSlotHadMoved(t *testing.T) {
	simulate(t, "row:* holdoff=20s", func(t *testing.T, c cluster) {
		c.dial().want("DEL row:1", "0")
		c.Add("b", "a")
		slot := ring.SlotString("row:1")
		c.Do("a", "RING", "PIN", fmt.Sprint(slot), "b:7001")
		c.Settled(slot)
		r := c.dialAs("b", "")
		r.want("SET row:1 old; EXPIRE row:1 1000", "OK; 1")
		pass(20 * time.Second)
		r.want("GET row:1", "nil")
	})
}

// A loader reads the old row, an update and its DEL overtake it, and it stores what it has read.
func TestNoOldValueOutlivesHoldoff(t *testing.T) {
	long(t)
	const holdoff, perRound = 100, 5000
	races := 50_000
	if os.Getenv("RINGCACHE_LONG") != "" {
		races = 1_000_000
	}
	simulate(t, fmt.Sprintf("row:* holdoff=%dms jitter=10%%", holdoff), func(t *testing.T, c cluster) {
		var w resp.Writer
		do := func(line string) string {
			args := bytes.Fields([]byte(line))
			w.Buf = w.Buf[:0]
			c.Get("a").Node.Exec(nil, command.Lookup(args[0]), args, &w, true)
			return string(w.Buf)
		}
		random := rand.New(rand.NewPCG(1, 2))
		run := func(prefix string, races int) (served, outlived int) {
			for round := range races / perRound {
				var due [3 * holdoff][]func()
				for i := range perRound {
					key := prefix + strconv.Itoa(round%4*perRound+i)
					deleted := random.IntN(holdoff)
					stored := max(deleted+random.IntN(holdoff+10)-10, 0)
					store := []string{"SET " + key + " old", "SETEX " + key + " 600 old", "MSET " + key + " old", "SET " + key + " old NX EX 60"}[random.IntN(4)]
					due[deleted] = append(due[deleted], func() { do("DEL " + key) })
					due[stored] = append(due[stored], func() {
						do(store)
						served += strings.Count(do("GET "+key), "old")
					})
					due[deleted+holdoff] = append(due[deleted+holdoff], func() { outlived += strings.Count(do("GET "+key), "old") })
				}
				for _, acts := range due {
					for _, act := range acts {
						act()
					}
					pass(ms)
				}
			}
			return served, outlived
		}
		served, outlived := run("row:", races)
		_, unruled := run("other:", perRound)
		t.Logf("%d races: %d old values were served at first, %d outlived holdoff; without a rule %d of %d", races, served, outlived, unruled, perRound)
		if served != races || outlived > 0 || unruled < perRound/2 || c.counts().OverLimit > 0 {
			t.Fail()
		}
	})
}

func TestJitterShortensEachTTLOnce(t *testing.T) {
	simulate(t, "row:* jitter=20%", func(t *testing.T, c cluster) {
		r := c.dial()
		for _, store := range []string{"SET K 1 EX 100", "SET K 1; EXPIRE K 100", "MULTI; SETEX K 100 1; INCR K; INCR K; EXEC"} {
			least, most := 100_000, 0
			for i := range 100 {
				key := fmt.Sprint(" row:", i)
				r.do(strings.ReplaceAll(store, " K", key))
				left := r.do("PTTL" + key)
				r.do("INCR" + key + "; SET" + key + " 1 KEEPTTL")
				r.want("PTTL"+key, left)
				n, _ := strconv.Atoi(left)
				least, most = min(least, n), max(most, n)
			}
			if least < 80_000 || least > 84_000 || most < 96_000 || most > 100_000 {
				t.Errorf("%s: TTLs from %d to %d ms", store, least, most)
			}
		}
		r.want("SET row:a v; PTTL row:a; SET other v EX 100; PTTL other", "OK; -1; OK; 100000")
	})
}

func TestLeasesOfTheSDKKeepTheirTTL(t *testing.T) {
	simulate(t, "row:* holdoff=1s jitter=90% early=on", func(t *testing.T, c cluster) {
		const lease = "\xc1l\x00version1\x01\x00"
		c.Do("a", "DEL", "row:1")
		c.Do("a", "SET", "row:1", lease, "PX", "3000")
		pass(2900 * ms)
		equal(t, c.apart(9, "GET row:1"), times(lease, 9))
		c.dial().want("PTTL row:1", "100")
	})
}
