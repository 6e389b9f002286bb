package protect_test

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

const collapse = "page:* collapse=500ms"

// crowd lets readers use one key as an application does, each once and then every 5 ms for a time.
// It returns the loads, and the longest wait for a reply.
func (c cluster) crowd(readers int, key string, load, lasts time.Duration) (loads int64, longest time.Duration) {
	var count atomic.Int64
	var mu sync.Mutex
	var wg sync.WaitGroup
	end := time.Now().Add(lasts)
	for range readers {
		r := c.dial()
		wg.Go(func() {
			defer r.Close()
			for first := true; first || time.Now().Before(end); first = false {
				began := time.Now()
				value := r.do("GET " + key)
				mu.Lock()
				longest = max(longest, time.Since(began))
				mu.Unlock()
				if value == "nil" {
					count.Add(1)
					pass(load)
					r.do("SET " + key + " v PX 1000")
				}
				pass(5 * ms)
			}
		})
	}
	wg.Wait()
	return count.Load(), longest
}

func TestColdKeyIsLoadedOnce(t *testing.T) {
	simulate(t, collapse, func(t *testing.T, c cluster) {
		equal(t, fmt.Sprint(c.crowd(200, "page:1", 50*ms, 0)), "1 50ms")
		equal(t, c.counts(), "{Misses:1 Waited:199 Saved:199 InVain:0 Early:0 HeldOff:0 Jittered:0 OverLimit:0}")
		if info := c.dial().do("INFO stats"); !strings.Contains(info, "keyspace_hits:199\r\nkeyspace_misses:1\r\n") {
			t.Error(info)
		}
		equal(t, fmt.Sprint(c.crowd(200, "session:1", 50*ms, 0)), "200 0s")
		equal(t, fmt.Sprint(c.crowd(20, "page:2", 50*ms, 6*time.Second)), "6 50ms")
	})
}

func TestSharedConnectionGoesOnBehindWaitingReads(t *testing.T) {
	simulate(t, collapse, func(t *testing.T, c cluster) {
		shared, other := c.dial(), c.dial()
		shared.send(strings.Repeat("GET page:1;", 3000) + "INCR n; PING")
		shared.expect("nil", 0)
		other.want("GET n", "1")
		pass(50 * ms)
		shared.write("SET page:1 v; GET page:1")
		shared.expect(times("v", 2999)+"; 1; PONG; OK; v", 0)
	})
}

func TestWaitsEndWhenTheirConnectionHoldsTooMuch(t *testing.T) {
	simulate(t, collapse, func(t *testing.T, c cluster) {
		shared, value := c.dial(), strings.Repeat("x", 250<<10)
		shared.want("SET {b}1 "+value+"; GET page:1", "OK; nil")
		shared.write("GET page:1;" + strings.Repeat("GET {b}1;", 20) + "MGET" + strings.Repeat(" {b}1", 5))
		shared.expect("nil; "+times(value, 20)+"; ["+strings.TrimSpace(strings.Repeat(value+" ", 5))+"]", 0)
	})
}

func TestLoaderDies(t *testing.T) {
	simulate(t, collapse, func(t *testing.T, c cluster) {
		dead, second, third := c.dial(), c.dial(), c.dial()
		dead.want("GET page:1", "nil")
		second.send("GET page:1")
		third.send("GET page:1")
		second.expect("nil", 250*ms)
		pass(50 * ms)
		second.want("SET page:1 v", "OK")
		third.expect("v", 0)
	})
}

func TestMissingRowStopsCausingWaits(t *testing.T) {
	simulate(t, collapse, func(t *testing.T, c cluster) {
		r := c.dial()
		r.write("GET page:1; GET page:1; GET page:1; GET page:1")
		r.expect("nil", 0)
		r.expect("nil", 250*ms)
		r.expect("nil; nil", 250*ms)
		for range 20 {
			r.want("GET page:1; GET page:1", "nil; nil")
			pass(10 * time.Second)
		}
		r.want("DEL page:1", "0") // the row has been inserted
		equal(t, fmt.Sprint(c.crowd(10, "page:1", 50*ms, 0)), "1 50ms")
		r.want("GET page:2", "nil") // one reader who gave up proves nothing
		pass(time.Second)
		equal(t, fmt.Sprint(c.crowd(10, "page:2", 50*ms, 0)), "1 50ms")
	})
}

func TestLoaderThatReadsBehindItsWaiters(t *testing.T) {
	simulate(t, collapse, func(t *testing.T, c cluster) {
		shared := c.dial()
		for i, took := range []time.Duration{500 * ms, 500 * ms, 500 * ms, 0, 0} {
			key := fmt.Sprint("page:", i)
			shared.write(strings.Repeat("GET "+key+";", 5) + "GET user")
			shared.expect(times("nil", 6), took)
			shared.want("SET "+key+" v", "OK")
		}
		equal(t, fmt.Sprint(c.crowd(10, "page:x", 50*ms, 0)), "1 50ms")
	})
}

func TestReadsOfSeveralKeysNeverWaitForEachOther(t *testing.T) {
	for _, single := range []bool{false, true} {
		simulateWith(t, func(o *node.Options) { o.Single, o.Standalone = single, single }, collapse, func(t *testing.T, c cluster) {
			keys := strings.NewReplacer("A", "page:{t}a", "B", "page:{t}b", "S", "session:{t}")
			if single {
				keys = strings.NewReplacer("A", "page:a", "B", "page:b", "S", "session")
			}
			one, two, three := c.dial(), c.dial(), c.dial()
			one.want(keys.Replace("set S s; mget A A S"), "OK; [nil nil s]")
			two.send(keys.Replace("mget B A S"))
			three.want(keys.Replace("get B"), "nil")
			one.want(keys.Replace("set A 1"), "OK")
			pass(20 * ms)
			three.want(keys.Replace("mset B 2 S t"), "OK")
			two.expect("[2 1 t]", 0)
		})
	}
}

func TestEveryKindOfStoreEndsTheWait(t *testing.T) {
	simulate(t, collapse, func(t *testing.T, c cluster) {
		for i, store := range []string{"SETEX K 9 1", "INCR K", "SET K 1 NX", "MULTI; DEL K; APPEND K 1; EXEC", "EVAL redis.call('set',KEYS[1],1) 1 K", "RING META K ms 1", ""} {
			key, loader, reader := fmt.Sprint("page:", i), c.dial(), c.dial()
			loader.want("GETEX "+key+" EX 5", "nil")
			reader.send("GET " + key + "; GETEX " + key + " PX 700; RING META " + key + " mg x v")
			if store != "" {
				loader.do(strings.ReplaceAll(store, " K", " "+key))
			} else if err := c.Get("a").Node.Set(t.Context(), key, []byte("1"), 0); err != nil {
				t.Fatal(err)
			}
			reader.expect("1; 1; VA 1\r\n1\r\n", 0)
			reader.want("PTTL "+key, "700")
		}
	})
}

func TestWhoNeverWaits(t *testing.T) {
	simulate(t, collapse, func(t *testing.T, c cluster) {
		c.order("SET", "page:lock:* off")
		c.dial().want("GET page:1; GET page:lock:1; GET page:lock:1; GET pag; GET pag", times("nil", 5))
		for commands, replies := range map[string]string{
			"MULTI; GET page:1; EXEC":                                        "OK; QUEUED; [nil]",
			"WATCH page:1; GET page:1":                                       "OK; nil",
			"EVAL return(redis.call('get',KEYS[1])) 1 page:1":                "nil",
			"CLIENT CAPA tryagain; GET page:1":                               "OK; nil",
			"CLIENT CAPA norules; MGET page:1":                               "OK; [nil]",
			"EXISTS page:1; TTL page:1; RING META page:1 mg x":               "0; -2; EN\r\n",
			"CLIENT CAPA poll; CLIENT CAPA next=norules; GET page:1; DBSIZE": "OK; OK; nil; 0",
		} {
			c.dial().want(commands, replies)
		}
		equal(t, c.report().Rules[1].Counts.Misses, "1")
	})
}

func TestDatabasesWaitApart(t *testing.T) {
	simulate(t, collapse, func(t *testing.T, c cluster) {
		zero, one := c.dial(), c.dial()
		zero.want("GET page:1", "nil")
		one.want("SELECT 1; GET page:1", "OK; nil")
		one.send("GET page:1; SELECT 2")
		zero.want("SET page:1 zero; SELECT 1; SET page:1 one", "OK; OK; OK")
		one.expect("one; OK", 0)
	})
}

func TestTrackingClientDoesNotKeepWhatItWaitedFor(t *testing.T) {
	simulate(t, collapse, func(t *testing.T, c cluster) {
		loader, reader := c.dial(), c.dial()
		loader.want("GET page:1", "nil")
		reader.do("HELLO 3; CLIENT TRACKING ON")
		reader.send("GET page:1")
		loader.want("SET page:1 v", "OK")
		reader.expect("v; [invalidate [page:1]]", 0)
	})
}

func TestClientThatLeavesStopsWaiting(t *testing.T) {
	simulate(t, collapse, func(t *testing.T, c cluster) {
		loader, gone, polite := c.dial(), c.dial(), c.dial()
		loader.want("GET page:1", "nil")
		gone.send("GET page:1")
		gone.Close()
		polite.want("GET page:1; QUIT", "nil; OK")
		pass(ms)
		if info := loader.do("INFO protect"); !strings.Contains(info, "ringcache_protect_waiting:0\r\n") {
			t.Error(info)
		}
	})
}

func TestSlotThatMovesReleasesItsWaiters(t *testing.T) {
	simulate(t, "page:* collapse=30s", func(t *testing.T, c cluster) {
		c.Add("b", "a")
		c.Settled(0, 1, 2, 3)
		key := "page:1"
		for !c.Get("a").Node.Serving(ring.SlotString(key)) {
			key += "1"
		}
		slot, reader := fmt.Sprint(ring.SlotString(key)), c.dial()
		reader.want("GET "+key, "nil")
		reader.send("GET " + key + "; GET " + key)
		began := time.Now()
		equal(t, c.Do("a", "RING", "PIN", slot, "b:7001").Err(), "<nil>")
		equal(t, reader.read(2), times("MOVED "+slot+" b:7001", 2))
		if time.Since(began) > time.Second {
			t.Errorf("they were released after %v", time.Since(began))
		}
	})
}

func TestEarlyRefillMakesNobodyWait(t *testing.T) {
	long(t)
	simulate(t, collapse+" early=on", func(t *testing.T, c cluster) {
		for i, load := range []time.Duration{50 * ms, 2 * ms, 120 * ms} {
			key := fmt.Sprint("page:", i)
			c.crowd(10, key, load, 0)
			if loads, longest := c.crowd(10, key, load, 10*time.Second); loads < 10 || loads > 12 || longest > 0 {
				t.Errorf("with loads of %v: %d in ten expiries, and a wait of %v", load, loads, longest)
			}
		}
	})
}

func TestWhatMissesEarly(t *testing.T) {
	simulate(t, "page:* early=on", func(t *testing.T, c cluster) {
		r := c.dial()
		r.want("SET page:{t}1 v PX 1000; SET page:{t}2 w PX 1000; SET page:3 v PX 1000; SET page:4 v PX 1000; SET {t}lock l PX 1000", times("OK", 5))
		pass(900 * ms)
		const read = "MGET page:{t}1 {t}lock page:{t}2 {t}none;"
		equal(t, c.apart(5, read), times("[v l w nil]", 3)+"; [nil l nil nil]; [v l w nil]")
		r.want("SET page:{t}1 v NX", "nil")
		equal(t, c.apart(5, read), times("[v l w nil]", 5))
		equal(t, c.apart(4, "RING META page:3 mg x v k;"), times("VA 1 kpage:3\r\nv\r\n", 3)+"; EN kpage:3\r\n")
		r.want(strings.Repeat("MULTI; GET page:4; EXEC;", 5)+"GET page:4", times("OK; QUEUED; [v]", 5)+"; v")
	})
}

func TestReadsOfAHash(t *testing.T) {
	simulate(t, collapse+" early=on holdoff=5s", func(t *testing.T, c cluster) {
		const reads = "HGETALL K; HGET K f; HMGET K none f; HKEYS K; HVALS K"
		loader, reader := c.dial(), c.dial()
		loader.want("HGETALL page:1", "[]")
		reader.send(strings.ReplaceAll(reads, " K", " page:1"))
		loader.want("MULTI; DEL page:1; HSET page:1 f v; PEXPIRE page:1 60000; EXEC", "OK; QUEUED; QUEUED; QUEUED; [0 1 1]")
		reader.expect("[f v]; v; [nil v]; [f]; [v]", 0)
		reader.want("HGET page:1 none; HGET page:1 none; PTTL page:1", "nil; nil; 60000")
		for i, replies := range [][2]string{{"[f v]", "[]"}, {"v", "nil"}, {"[v]", "[nil]"}, {"[f]", "[]"}, {"[v]", "[]"}} {
			key := fmt.Sprint(" page:early", i)
			read := strings.Replace(strings.Split(strings.Replace(reads, "none ", "", 1), ";")[i], " K", key, 1)
			loader.want("HSET"+key+" f v; PEXPIRE"+key+" 50", "1; 1")
			equal(t, c.apart(5, read+";"), times(replies[0], 3)+"; "+replies[1]+"; "+replies[0])
		}
		loader.want("DEL page:1; HSET page:1 f old; EXPIRE page:1 60; PTTL page:1", "1; 1; 1; 4999")
	})
}
