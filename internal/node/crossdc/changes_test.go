package crossdc_test

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/respclient"
	"github.com/ringcache/ringcache/lua"
)

// session returns a function that sends commands, separated by semicolons, on one connection.
func session(t *testing.T, addr string, o respclient.Options) func(lines string) resp.Value {
	conn, err := respclient.Dial(context.Background(), addr, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return func(lines string) (v resp.Value) {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		for line := range strings.SplitSeq(lines, ";") {
			if v, err = conn.Do(ctx, resp.AppendCommandStrings(nil, strings.Fields(line)...)); err != nil {
				t.Fatal(line, err)
			}
		}
		return v
	}
}

func TestWhichCommandsDrop(t *testing.T) {
	// $ holds 1 for 100 s if it is present; $x always holds 7.
	cases := map[[2]bool][]string{ // whether they invalidate a present key, and an absent one
		{true, true}: {"DEL $", "UNLINK $x $", "GETDEL $", "DELEX $", "DELEX $ IFEQ 1", "DELIFEQ $ 1", "SET $ 2 XX", "MSETEX 1 $ 2 XX",
			"SET $ 2 PXAT 1", "EXPIRE $ 10", "PEXPIRE $ 0", "EXPIRE $ 10 LT", "EXPIREAT $ 1", "RENAME $x $",
			"RING META $ md -", "RING META $ md - I", "RING META $ ms 2 MR", "RING META $ ms 2 MA", "RING META $ ma -",
			"MULTI;DEL $;SET $ 1;EXEC", "EVAL redis.call('DEL',KEYS[1]) 1 $",
			"SET $ 2", "SETEX $ 500 2", "GETSET $ 2", "MSET $x 1 $ 2", "SET $ 2 KEEPTTL", "DECRBY $ 3", "INCRBYFLOAT $ 0.5", "APPEND $ x",
			"SETRANGE $ 0 x", "SETBIT $ 0 1", "BITFIELD $ SET u8 0 9", "RING META $ ms 2", "BITOP NOT $ $x", "COPY $x $ REPLACE",
			"EVAL redis.call('SET',KEYS[1],2) 1 $"},
		{true, false}: {"SET $ 1 EX 10", "SET $ 2 IFEQ 1", "INCR $", "RENAME $ $x", "GETEX $ EX 10", "MULTI;INCR $;EXEC", "EVAL redis.call('INCR',KEYS[1]) 1 $"},
		{false, true}: {"EXPIRE $ 500"},
		{false, false}: {"GET $", "SET $ 1", "SET $ 1 EX 500", "SET $ 2 NX", "SETNX $ 2", "MSETNX $ 2", "RING META $ ms 2 ME", "RING META $ mg - N30", "EVAL redis.call('SET',KEYS[1],2,'NX') 1 $", "SET $ 2 IFEQ 5", "PERSIST $",
			"RING META $ mg - v", "RING META $ mg - T500", "EXPIRE $ 500 GT", "GETEX $ EX 500", "TOUCH $", "COPY $ $x REPLACE", "MULTI;DEL $;DISCARD"},
	}
	for _, single := range []bool{false, true} {
		story(t, func(w *world) {
			east, west := w.pair(1, 1, invalidationsOnly, func(o *node.Options) { o.Single, o.Scripts = single, lua.New(slog.Default()) })
			send, n := session(w.T, "east1:7001", respclient.Options{Dialer: w.net.Dialer("client")}), 0
			for invalidations, lines := range cases {
				for i := range 2 * len(lines) {
					n++
					line, absent, key := lines[i/2], i%2, fmt.Sprintf(map[bool]string{true: "k%d", false: "{k%d}"}[single], n)
					west.set("1", 0, key)
					east.set("7", 0, key+"x")
					if absent == 0 {
						east.set("1", 100*time.Second, key)
					}
					if err := send(strings.ReplaceAll(line, "$", key)).Err(); err != nil && absent == 0 {
						w.Errorf("%s: %v", line, err)
					}
					pass(soon)
					if (west.read(key) == 0) != invalidations[absent] {
						w.Errorf("single %v, absent %d: %s drops: %v", single, absent, line, !invalidations[absent])
					}
				}
			}
		})
	}
}

func TestADropReachesTrackingClientsAndCopies(t *testing.T) {
	story(t, func(w *world) {
		east, west := w.pair(1, 2, func(o *node.Options) { o.Replicas = 1 })
		shared(east, west, "k", 1)
		held := func() int64 {
			return west.Get("west1").Node.Engine().Stats().Keys + west.Get("west2").Node.Engine().Stats().Keys
		}
		var pushes atomic.Int64
		_, path := west.Follow(1, "west1", "GET", "k0")
		session(w.T, path[len(path)-1]+":7001", respclient.Options{Dialer: w.net.Dialer("client"), OnPush: func(string, resp.Value) { pushes.Add(1) }})("CLIENT TRACKING ON;GET k0")
		before := held()
		east.del("k0")
		pass(2 * soon)
		if pushes.Load() != 1 || before != 2 || held() != 0 {
			w.Errorf("%d invalidations; %d entries before, %d after", pushes.Load(), before, held())
		}
	})
}

// origin is a slow database whose rows all have one value.
type origin struct {
	row   atomic.Value
	loads atomic.Int64
}

func (o *origin) Load(_ context.Context, key string) (string, error) {
	o.loads.Add(1)
	pass(1500 * time.Millisecond)
	if key == "bad" { // the lease is renewed, and a question comes meanwhile
		return "", context.Canceled
	}
	return o.row.Load().(string), nil
}

func typed(s *site, o client.CacheOptions[string, string]) *client.Cache[string, string] {
	o.Name, o.TTL = "c", time.Hour
	c, err := client.NewCache(s.client(client.Options{}), o)
	if err != nil {
		s.t.Fatal(err)
	}
	return c
}

func TestTypedCachesEmptyEachOther(t *testing.T) {
	story(t, func(w *world) {
		ctx, db := w.Context(), new(origin)
		db.row.Store("old")
		east, west := w.pair(1, 1)
		o := client.CacheOptions[string, string]{Loader: db, SoftTTL: 3 * time.Second}
		here, there := typed(east, o), typed(west, o)
		if _, err := here.Get(ctx, "bad"); err == nil || west.status().Total.ValuesReceived > 0 {
			w.Fatalf("a lease has travelled, or the load did not fail: %v", err)
		}
		for range 20 {
			_, _ = here.Get(ctx, "k")
			_, _ = there.Get(ctx, "k")
			pass(time.Second)
		}
		if f := east.status().Total; f.DropsSent+f.DropsReceived > 0 || db.loads.Load() < 6 {
			w.Fatalf("%d loads: %+v", db.loads.Load(), f)
		}
		pass(warm)
		for _, change := range []func() error{
			func() error { return here.Set(ctx, "k", "set") },
			func() error {
				_, err := here.Refresh(ctx, "k")
				return err
			},
			func() error { return here.Invalidate(ctx, "k") },
		} {
			before := west.do("GET c:k")
			if err := change(); err != nil {
				w.Fatal(err)
			}
			pass(warm)
			if west.do("GET c:k") == before || west.do("GET c:k") != east.do("GET c:k") {
				w.Errorf("the twin has %q, and had %q", west.do("GET c:k"), before)
			}
		}
	})
}

func TestAValueInPartsTravels(t *testing.T) {
	story(t, func(w *world) {
		east, west := w.pair(1, 2)
		o := client.CacheOptions[string, string]{Chunk: true, MaxValue: 200 << 10, Compression: client.NoCompression}
		here, there := typed(east, o), typed(west, o)
		for _, letter := range []string{"a", "b"} {
			large := strings.Repeat(letter, 2<<20)
			if err := here.Set(w.Context(), "k", large); err != nil {
				w.Fatal(err)
			}
			pass(2 * warm)
			if got, err := there.Get(w.Context(), "k"); got != large {
				w.Fatalf("%.10q, %v", got, err)
			}
		}
	})
}

func TestFlushEmptiesOneClusterNotTwo(t *testing.T) {
	story(t, func(w *world) {
		east, west := w.pair(1, 1)
		all := shared(east, west, "k", 500)
		east.want("OK", "FLUSHALL")
		pass(time.Second)
		if now, late := west.outliving(0, all), west.outliving(10*time.Minute, all); now < 480 || late > 0 {
			w.Errorf("%d entries are left, %d for more than ten minutes", now, late)
		}
		west.start(2)
		pass(calm)
		west.read(all...)
		shared(west, east, "since", 20)
		east.wantHolding(0, "old", all)
	})
}

func TestOnlyANodeThatDiesUnheardAgesItsSlots(t *testing.T) {
	for _, unheard := range []bool{false, true} {
		story(t, func(w *world) {
			east, west := w.pair(2, 1, func(o *node.Options) { o.Replicas = setting.NoReplicas })
			var dying, others []string
			for _, k := range shared(east, west, "k", 400) {
				if east.owner(k) == east.Get("east2").Node {
					dying = append(dying, k)
				} else {
					others = append(others, k)
				}
			}
			west.read("k0")
			w.cut(east, west, unheard)
			east.del(dying[:10]...)
			pass(5 * time.Second)
			east.kill(2)
			pass(calm)
			w.cut(east, west, false)
			pass(10 * time.Second)
			west.wantState(controlapi.LinkUp)
			want := map[bool]int{false: len(dying) - 10}[unheard]
			if got := west.outliving(10*time.Minute, dying); got != want || west.outliving(time.Hour, others) != len(others) {
				w.Errorf("unheard %v: %d of its keys are not aged, want %d", unheard, got, want)
			}
			east.wantHolding(want, "old", dying)
		})
	}
}

func TestInvalidationsWhileSlotsMoveOnBothSides(t *testing.T) {
	story(t, func(w *world) {
		east, west := w.pair(2, 2)
		all := shared(east, west, "k", 1500)
		writer, done := east.Get("east1").Node, make(chan struct{})
		go func() {
			defer close(done)
			for _, k := range all {
				if _, err := writer.Delete(w.Context(), k); err != nil {
					w.Error(err)
				}
				pass(4 * time.Millisecond)
			}
		}()
		west.start(3)
		east.start(3)
		west.drain(2)
		east.drain(2)
		<-done
		for _, wait := range []time.Duration{warm, calm} {
			pass(wait)
			west.wantHolding(0, "old", all)
			east.wantHolding(0, "old", all)
		}
		if f := west.status().Total; f.AgedSlots > 0 || f.State != controlapi.LinkUp {
			w.Errorf("%+v", f)
		}
	})
}

func TestOverwriteOfAKeyOnTheMoveLookedLikeAFill(t *testing.T) {
	story(t, func(w *world) {
		east, west := w.pair(1, 1, func(o *node.Options) { o.WarmRate = 50 })
		all := shared(east, west, "k", 2000)
		east.start(2)
		if moved := east.holding("old", all); moved == len(all) {
			w.Fatal("all keys are at their owner already")
		}
		east.set("new", 0, all...)
		pass(warm)
		west.wantHolding(0, "old", all)
	})
}

func TestEntriesOfAnAbsentNodeEscapedAgeing(t *testing.T) {
	story(t, func(w *world) {
		east, west := w.site("east", 1), w.site("west", 2, w.withDisk())
		w.linkAll()
		pass(calm)
		all := shared(east, west, "k", 300)
		east.want("OK", "RING LINK PAUSE west") // or the other node would be filled
		west.shutDown(2)
		pass(calm)
		east.want("OK", "FLUSHALL")
		pass(calm)
		if f := west.status().Total; f.AgedSlots != 16384 || west.holding("old", all) == len(all) {
			w.Fatalf("the other node has not taken over: %+v", f)
		}
		west.start(2)
		pass(calm)
		if n := west.outliving(ageWithin, all) + east.outliving(ageWithin, all); n > 0 {
			w.Errorf("%d flushed values outlive their ten minutes", n)
		}
	})
}

func TestFormerTwinKeptTakingTheInvalidations(t *testing.T) {
	story(t, func(w *world) {
		east, _ := w.pair(1, 1)
		north, all := w.site("north", 1), keys("k", 100)
		north.set("old", 0, all...)
		east.want("OK", "RING LINK ADD west none north1:7001")
		east.del(all...)
		pass(warm)
		north.want("OK", "RING LINK ADD east none east1:7001")
		pass(warm)
		north.wantHolding(0, "old", all)
	})
}

func TestAgeingReloadedWhatTheTwinStillHad(t *testing.T) {
	story(t, func(w *world) {
		east, west := w.pair(1, 1, func(o *node.Options) { o.LinkBacklog = 1 << 10 })
		gone, changed, kept := added(east, west, "{a}gone", 500), added(east, west, "{a}changed", 100), added(east, west, "{a}kept", 100)
		w.cut(east, west, true)
		east.del(gone...)
		east.set("new", 0, changed...)
		pass(calm)
		west.read(kept...)
		w.cut(east, west, false)
		pass(calm + warm)
		west.wantHolding(len(changed), "new", changed)
		if fresh, old := west.outliving(time.Hour, kept), west.outliving(ageWithin, gone); fresh != len(kept) || old > 0 {
			w.Errorf("%d of %d unchanged keys stay, and %d deleted ones", fresh, len(kept), old)
		}
	})
}
