package hotspot_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/hotkey"
	"github.com/ringcache/ringcache/internal/protocol/keypattern"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/testkit/clustertest"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// cluster is the nodes a and b in virtual time.
type cluster struct {
	*clustertest.Sim
	t *testing.T
}

func simulate(t *testing.T, test func(t *testing.T, c cluster)) {
	if testing.Short() && !regexp.MustCompile("Found|Copy|Centre").MatchString(t.Name()) {
		t.Skip("the short tests are those with most concurrency")
	}
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		c := cluster{clustertest.NewSim(t), t}
		defer c.Close()
		c.Change = func(o *node.Options) {
			o.MaxValue, o.HotKeyRules, o.DataDir = 64<<10, []string{"configured:* never"}, filepath.Join(dir, o.Host)
			_ = os.MkdirAll(o.DataDir, 0o700)
		}
		c.Add("a")
		c.Add("b", "a")
		c.Settled(0, 1, 2, 3, 4, 5, 6, 7)
		test(t, c)
	})
}

// key returns a key of node a.
func (c cluster) key(prefix string) string {
	for ; !c.Get("a").Node.Serving(ring.SlotString(prefix)); prefix += "x" {
	}
	return prefix
}

// heat reads a key by embedded calls, and lets the window end.
func (c cluster) heat(key string, reads int) {
	for range reads {
		_, _ = c.Get("a").Node.Get(c.t.Context(), key)
	}
	<-time.After(hotkey.Window)
}

func (c cluster) expect(want, at string, args ...string) {
	c.t.Helper()
	if got := flat(c.Do(at, args...)); !regexp.MustCompile(want).MatchString(got) {
		c.t.Fatalf("%q: %s, want %s", args, got, want)
	}
}

func flat(v resp.Value) string {
	if len(v.Elems) == 0 {
		return v.Text()
	}
	var all []string
	for _, e := range v.Elems {
		all = append(all, flat(e))
	}
	return fmt.Sprint(all)
}

func ask[T any](c cluster, args ...string) (out T) {
	c.t.Helper()
	if err := controlapi.Read(c.Do("b", append([]string{"RING"}, args...)...), &out); err != nil {
		c.t.Fatal(err)
	}
	return out
}

func equal(t *testing.T, got any, format string, args ...any) {
	t.Helper()
	if want := fmt.Sprintf(format, args...); fmt.Sprint(got) != want {
		t.Fatalf("got %v, want %s", got, want)
	}
}

// client is a connection to node a that collects notices.
type client struct {
	*respclient.Conn
	t      *testing.T
	pushes chan hotkey.Notice
}

func (c cluster) connect(user string) client {
	pushes := make(chan hotkey.Notice, 100)
	conn, err := respclient.Dial(c.t.Context(), "a:7001", respclient.Options{Dialer: c.Net.Dialer("client"), Username: user, Password: user, ClientName: "shop", Proto: 3,
		OnPush: func(_ string, v resp.Value) {
			n, _ := hotkey.ParsePush(v)
			pushes <- n
		}})
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { _ = conn.Close() })
	return client{conn, c.t, pushes}
}

func (c client) do(args ...string) string {
	v, err := c.Do(c.t.Context(), resp.AppendCommandStrings(nil, args...))
	if err != nil {
		c.t.Fatal(err)
	}
	return flat(v)
}

// told is a notice as the tests spell it: {key level spread}.
type told hotkey.Notice

func (n told) String() string { return fmt.Sprintf("{%s %s %d}", n.Key, n.Level, n.Spread) }

func (c client) report(source, key string, reads int64) (all []told) {
	v, sendErr := c.Do(c.t.Context(), hotkey.Report{Source: source, Keys: []hotkey.Count{{Key: key, Rates: hotkey.Rates{Reads: reads}}}}.Append(nil))
	notices, err := hotkey.ParseNotices(v)
	if err != nil || sendErr != nil {
		c.t.Fatal(err, sendErr)
	}
	for _, n := range notices {
		all = append(all, told(n))
	}
	return all
}

func (c client) pushed() (notices []told) {
	c.do("PING")
	for len(c.pushes) > 0 {
		notices = append(notices, told(<-c.pushes))
	}
	return notices
}

func TestKeyIsFoundRelievedAndCooled(t *testing.T) {
	simulate(t, func(t *testing.T, c cluster) {
		key, app := c.key("sku"), c.connect("")
		equal(t, app.report("", key, 0), "[]")
		c.heat(key, 6000)
		equal(t, app.pushed(), "[{%s 1 0}]", key)
		for range 20 {
			equal(t, app.report("", key, 6000), "[{%s 1 0}]", key)
			c.heat(key, 10)
		}
		k, then := ask[controlapi.Hot](c, "HOT").Keys[0], fmt.Sprint(time.Now().UnixMilli())
		equal(t, []any{k.Key, k.Addr, k.WantedReads / 1000, k.OwnerReads < 200, k.State, k.Rule}, "[%s a:7001 6 true relieved 2]", key)
		c.expect(`(?s)hot_keys_relieved:1.*absorbed_reads:6000.*clients:1.*level_changes:1`, "a", "INFO", "hotkeys")
		<-time.After(16 * time.Second)
		equal(t, app.pushed(), "[{%s none 0}]", key)
		equal(t, ask[controlapi.Hot](c, "HOTKEYS").Keys, "[]")
		equal(t, ask[controlapi.Hot](c, "HOTKEYS", "AT", then).Keys[0].Level, "1")
		equal(t, ask[controlapi.HotTrial](c, "HOTKEYS", "TRY", "sku* ask reads=5000").Keys[0].State, "proposed")
		equal(t, ask[controlapi.HotTrial](c, "HOTKEYS", "TRY", "sku* ask reads=9000").Keys, "[]")
	})
}

func TestClientsHearAtOnceWhetherARuleCoversTheKey(t *testing.T) {
	simulate(t, func(t *testing.T, c cluster) {
		key, app := c.key("sku"), c.connect("")
		equal(t, app.report("", key, 6000)[0].Ruled, "false")
		app.pushed()
		c.expect("OK", "b", "RING", "HOT", "RULE", "SET", "* auto")
		equal(t, []bool{app.pushed()[0].Ruled, app.report("", key, 6000)[0].Ruled}, "[true true]")
		c.expect("OK", "b", "RING", "HOT", "RULE", "REMOVE", "*")
		equal(t, []bool{app.pushed()[0].Ruled, app.report("", key, 6000)[0].Ruled}, "[false false]")
		c.expect("level_changes:1", "a", "INFO", "hotkeys")
	})
}

func TestKeyIsNotCalledRelievedWhileItsReadsReachTheOwner(t *testing.T) {
	simulate(t, func(t *testing.T, c cluster) {
		key, app := c.key("sku"), c.connect("")
		second := func(atOwner int, inMemory int64) []any {
			for range 3 {
				if inMemory > 0 {
					app.report("", key, inMemory)
				} else {
					app.report("", "an unrelated key", 0)
				}
				c.heat(key, atOwner)
			}
			k := ask[controlapi.Hot](c, "HOTKEYS").Keys[0]
			return []any{k.State, k.Relieved, k.Remedy.Processes, k.Remedy.OwnerReads == k.WantedReads}
		}
		equal(t, second(6000, 0), "[announced false 0 true]")
		c.expect(`(?s)hot_keys_announced:1.*hot_keys_relieved:0`, "a", "INFO", "hotkeys")
		equal(t, second(6000, 1000), "[announced false 1 false]")
		equal(t, second(1000, 6000), "[relieved true 1 false]")
		c.expect(`(?s)hot_keys_announced:1.*hot_keys_relieved:1`, "a", "INFO", "hotkeys")
		equal(t, second(6000, 0), "[announced false 0 true]")

		c.expect("OK", "a", "RING", "HOT", "PIN", key)
		equal(t, second(6000, 0), "[pinned false 0 true]")
		equal(t, second(1000, 6000), "[pinned true 1 false]")
		c.expect("OK", "a", "CONFIG", "SET", "hotkey-sample", "0")
		equal(t, second(6000, 1000), "[pinned false 1 false]")
	})
}

func TestPersonDecides(t *testing.T) {
	simulate(t, func(t *testing.T, c cluster) {
		key, app := c.key("a key\n"), c.connect("")
		app.report("", key, 0)
		c.expect("is not hot", "b", "RING", "HOT", "APPROVE", keypattern.Quote(key))
		c.expect("OK", "b", "RING", "HOT", "RULE", "SET", "* ask")
		c.heat(key, 6000)
		k := ask[controlapi.Hot](c, "HOTKEYS").Keys[0]
		equal(t, []any{k.State, k.Remedy.Level, k.Remedy.OwnerReads, k.Remedy.StalenessMS, app.pushed()}, "[proposed 1 1 600 []]")
		for _, step := range [][2]string{{"approve", "1"}, {"cool", "none"}, {"pin", "1"}, {"never", "none"}} {
			c.expect("OK", "b", "RING", "HOT", step[0], k.Key)
			equal(t, app.pushed(), "[{%s %s 0}]", key, step[1])
		}
		c.expect("does not allow", "b", "RING", "HOT", "APPROVE", keypattern.Quote(key))
		c.expect("no pin was set", "b", "RING", "HOT", "UNPIN", k.Key)
		c.expect("would never apply", "b", "RING", "HOT", "RULE", "SET", "* auto", "1")
		hot := ask[controlapi.Hot](c, "HOTKEYS")
		equal(t, []any{hot.Rules[0].Mode, hot.Rules[2].Proposals, hot.Rules[2].Approved, hot.Rules[1].Origin}, "[never 1 1 configuration]")
		equal(t, len(slices.DeleteFunc(hot.Log, func(a controlapi.HotAction) bool { return a.User != "default" })), "5")
	})
}

// redis#15371
func TestSubscriberDoesNotLearnKeysThatItMayNotRead(t *testing.T) {
	simulate(t, func(t *testing.T, c cluster) {
		open, secret := c.key("open"), c.key("secret")
		c.expect("OK", "a", "ACL", "SETUSER", "app", "on", ">app", "~open*", "%W~secret*", "+@all", "-@dangerous")
		app := c.connect("app")
		app.report("", secret, 1e6)
		equal(t, ask[controlapi.Hot](c, "HOTKEYS").Keys, "[]")
		c.heat(open, 6000)
		c.Do("a", "SET", secret, "v")
		c.Do("a", "SET", secret, strings.Repeat("v", 70_000))
		c.expect("OK", "a", "RING", "HOT", "RULE", "SET", secret+" pin level=2")
		c.heat(secret, 6000)
		equal(t, append(app.pushed(), app.report("", open, 0)...), "[{%s 1 0} {%[1]s 1 0}]", open)
		c.expect("OK", "a", "ACL", "SETUSER", "app", "+@all")
		for _, args := range [][]string{{"RING", "HOTKEYS"}, {"RING", "BIGKEYS"}, {"HOTKEYS", "GET"}} {
			c.expect("secret", "a", args...)
			if strings.Contains(app.do(args...), "secret") {
				t.Errorf("%v names the key", args)
			}
		}
		for _, args := range [][]string{{"HOTKEYS", "COPY", secret}, {"RING", "HOT", "NEVER", "*"}, {"RING", "HOT", "RULE", "LOAD", ""}} {
			equal(t, strings.Contains(app.do(args...), "no permissions"), "true")
		}
		for _, rule := range []string{"* ask", "sec* ask"} {
			if reply := app.do("RING", "HOTKEYS", "TRY", rule, "1"); strings.Contains(reply, "secret") || !strings.Contains(reply, "this user") {
				t.Errorf("a trial of %s: %s", rule, reply)
			}
		}
		c.expect("OK", "a", "ACL", "SETUSER", "app", "resetkeys")
		c.expect("OK", "a", "RING", "HOT", "COOL", open)
		equal(t, app.pushed(), "[]")
	})
}

// valkey#4143, hazelcast PR#9177
func TestGoneClientIsForgottenAndDisturbsNobody(t *testing.T) {
	simulate(t, func(t *testing.T, c cluster) {
		key, stays, goes := c.key("k"), c.connect(""), c.connect("")
		goes.report("", key, 5000)
		stays.report("", key, 4000)
		_ = goes.Close()
		<-time.After(hotkey.Window)
		c.expect(`(?s)absorbed_reads:4000.*clients:1`, "a", "INFO", "hotkeys")
		equal(t, stays.pushed(), "[]")
	})
}

func TestAggregatorAddsUpReports(t *testing.T) {
	simulate(t, func(t *testing.T, c cluster) {
		source, first, second, native := c.key("redis"), c.connect(""), c.connect(""), c.connect("")
		native.report("", "k", 0)
		c.expect("^MOVED .* a:7001", "b", "HOTKEYS", "REPORT", source)
		c.expect("not a whole number", "a", "HOTKEYS", "REPORT", source, "k", "-1", "0", "0")
		for range 3 { // a report replaces the last
			equal(t, first.report(source, "k", 2000), "[]")
		}
		equal(t, second.report(source, "k", 2000), "[{k 1 0}]")
		equal(t, ask[controlapi.Hot](c, "HOTKEYS").Keys[0].Source, "%s", source)
		c.expect("OK", "b", "RING", "HOT", "NEVER", "k")
		equal(t, []any{first.pushed(), native.pushed()}, "[[{k 1 0} {k none 0}] []]")
	})
}

func TestCopyIsNeverOlderThanItSays(t *testing.T) {
	simulate(t, func(t *testing.T, c cluster) {
		key := c.key("k")
		c.expect("OK", "a", "RING", "HOT", "RULE", "SET", key+" pin level=2")
		var written []time.Time
		answers := func() (n int) {
			for range 20 {
				c.expect("OK", "a", "SET", key, fmt.Sprint(len(written)))
				written = append(written, time.Now())
				<-time.After(90 * time.Millisecond)
				sent := time.Now()
				if got, err := hotkey.ParseCopy(c.Do("b", "HOTKEYS", "COPY", key)); err == nil && got.Found {
					i, _ := strconv.Atoi(string(got.Value))
					n++
					if got.Age > hotkey.MaxCopyAge || i+1 < len(written) && written[i+1].Before(sent.Add(-got.Age)) {
						t.Fatalf("write %d of %d is said to be %v old", i+1, len(written), got.Age)
					}
				}
			}
			return n
		}
		equal(t, answers(), "19")
		c.Net.Delay("a", "b", 300*time.Millisecond)
		equal(t, answers() > 10, "true")
		c.Net.Delay("a", "b", 0)
		c.Net.Block("a", "b", true)
		equal(t, answers() < 9, "true")
		c.Net.Block("a", "b", false)
		answers()

		c.expect("OK", "a", "SET", key, "brief", "PX", "400")
		<-time.After(250 * time.Millisecond)
		c.Do("b", "HOTKEYS", "COPY", key)
		<-time.After(10 * time.Millisecond)
		c.expect("brief 1.. ", "b", "HOTKEYS", "COPY", key)
		<-time.After(150 * time.Millisecond)
		c.expect(replycode.NoCopy, "b", "HOTKEYS", "COPY", key) // it has expired
		c.expect("OK", "a", "RING", "HOT", "UNPIN", key)
		equal(t, answers() < 5, "true")
		c.expect("copy_bytes:0", "b", "INFO", "hotkeys")
	})
}

func TestRulesSurviveASplitAndARestart(t *testing.T) {
	simulate(t, func(t *testing.T, c cluster) {
		c.expect("OK", "a", "RING", "HOT", "RULE", "LOAD", "\ufeffold* pin\r\n* ask\r\n")
		c.Net.Block("a", "b", true)
		c.expect("OK", "a", "RING", "HOT", "RULE", "REMOVE", "old*")
		c.expect("OK", "b", "RING", "HOT", "NEVER", "pay*")
		equal(t, ask[controlapi.Hot](c, "HOTKEYS").Silent, "[a:7001]")
		c.Net.Block("a", "b", false)
		<-time.After(15 * time.Second)
		const rules = `position 1 text pay\* never .*position 2 text configured.*position 3 text \* ask `
		c.Add("c", "a")
		for _, name := range []string{"a", "b", "c"} {
			c.expect(rules, name, "RING", "HOTKEYS")
			c.Kill(name)
		}
		c.Open("c", nil)
		c.expect(rules, "c", "RING", "HOTKEYS")
	})
}

func TestLargeValues(t *testing.T) {
	simulate(t, func(t *testing.T, c cluster) {
		for i := range 300 {
			_ = c.Get("a").Node.Set(t.Context(), fmt.Sprint(i), make([]byte, 100*i), 0)
			_, _ = c.Get("a").Node.Get(t.Context(), fmt.Sprint(i))
		}
		read, app := c.key("read"), c.connect("")
		app.do("SET", read, strings.Repeat("v", 500))
		for range 2 {
			app.do("SET", read, strings.Repeat("v", 70_000))
		}
		c.heat(read, 2000)
		big := ask[controlapi.Big](c, "BIGKEYS")
		equal(t, []any{big.Scanned, big.BySize[0].Key, big.BySize[99].Size, big.ByTraffic[0].Key, big.ByTraffic[0].Size}, "[301 299 20000 %s 500]", read)
		for _, k := range big.ByTraffic[1:] {
			equal(t, k.Reads, "1") // not one sample times 16
		}
		r := big.Refused[0]
		equal(t, []any{len(big.Refused), r.Key, r.Size, r.Count, r.ClientName, r.User}, "[1 %s 70000 2 shop default]", read)
		for i := range 200 {
			c.Get("a").Node.ValueRefused(nil, fmt.Sprint(i), 1e6)
		}
		big = ask[controlapi.Big](c, "BIGKEYS")
		equal(t, []any{len(big.Refused), big.Refused[0].Key}, "[128 199]")
	})
}

func TestEveryKindOfAccessIsCounted(t *testing.T) {
	simulate(t, func(t *testing.T, c cluster) {
		key, app, ctx := c.key("k"), c.connect(""), t.Context()
		c.expect("OK", "a", "CONFIG", "SET", "hotkey-sample", "1")
		c.expect("OK", "a", "RING", "HOT", "PIN", key)
		for line := range strings.SplitSeq("GET k,SET k 1,MGET {k}2 k,MULTI,INCR k,GET k,EXEC,OBJECT ENCODING k,CLIENT NO-TOUCH ON,GET k", ",") {
			app.do(strings.Fields(strings.ReplaceAll(line, "k", key))...)
		}
		for _, n := range []*node.Node{c.Get("a").Node, c.Get("b").Node} {
			_, _ = n.Get(ctx, key)
			_, _ = n.GetMany(ctx, key)
			_, _ = n.Incr(ctx, key, 1)
			_, _ = n.Delete(ctx, key)
			_ = n.Set(ctx, key, nil, 0)
		}
		<-time.After(hotkey.Window)
		c.expect("owner_reads 8 writes 8 ", "b", "RING", "HOTKEYS")
		c.expect(`^\[\[key `+key+` db 0 qps 16\] \[key {`, "a", "HOTKEYS", "GET")
		c.expect("OK", "a", "CONFIG", "SET", "hotkey-sample", "0")
		c.heat(key, 1000)
		equal(t, c.Do("a", "HOTKEYS", "GET").IsNull(), "true")
	})
}

// The names and errors are those of Redis 8.8.
func TestRedisTools(t *testing.T) {
	simulate(t, func(t *testing.T, c cluster) {
		key := c.key("k")
		slot := fmt.Sprint(ring.SlotString(key))
		for _, step := range [][2]string{
			{"START", "METRICS parameter is required"},
			{"START METRICS 2 CPU cpu", "CPU defined more than once"},
			{"START METRICS 1 NET COUNT 65", "between 1 and 64"},
			{"START METRICS 1 NET SLOTS 2 " + slot + " " + slot, "duplicate slot"},
			{"START METRICS 2 CPU NET DURATION 5 SLOTS 1 " + slot, "OK"},
			{"START METRICS 1 NET", "already in progress"},
			{"RESET", "stop tracking first"},
		} {
			c.expect(step[1], "a", strings.Fields("HOTKEYS "+step[0])...)
		}
		c.heat(key, 2000)
		c.heat(c.key("other"), 5)
		c.expect(fmt.Sprintf(`^\[\[tracking-active 1 sample-ratio 1 selected-slots \[\[%s\]\] .* by-cpu-time-us \[%s \d+\] by-net-bytes \[%[2]s %d\]`,
			slot, key, 2000*len(key)), "a", "HOTKEYS", "GET")
		<-time.After(5 * time.Second)
		c.expect("tracking-active 0 .* collection-duration-ms 5000 ", "a", "HOTKEYS", "GET")
		c.expect("hot_key_sample:16", "a", "INFO", "hotkeys")
		c.expect("OK", "a", "HOTKEYS", "RESET")

		c.expect("OK", "a", "CONFIG", "SET", "maxmemory-policy", "allkeys-lfu")
		c.expect("OK", "a", "SET", key, "v")
		c.expect("^25$", "a", "OBJECT", "FREQ", key)
	})
}

func TestIdleNodeFinishesItsChores(t *testing.T) {
	simulate(t, func(t *testing.T, c cluster) {
		key, rest := c.key("k"), func() { <-time.After(12 * time.Second) }
		c.expect("OK", "a", "RING", "HOT", "RULE", "SET", key+" pin level=2")
		c.expect("OK", "a", "SET", key, "value")
		rest()
		c.Do("b", "HOTKEYS", "COPY", key)
		<-time.After(time.Second)
		c.expect("copy_bytes:5", "b", "INFO", "hotkeys")
		rest()
		c.expect("copy_bytes:0", "b", "INFO", "hotkeys")

		c.expect("OK", "a", "HOTKEYS", "START", "METRICS", "1", "CPU", "DURATION", "5")
		rest()
		c.expect("sample:16", "a", "INFO", "hotkeys")

		c.Get("a").Node.ValueRefused(nil, key, 7e6)
		<-time.After(2 * time.Second)
		c.Get("a").Node.ValueRefused(nil, key, 7654321)
		rest()
		c.expect("7654321", "a", "RING", "EVENTS")
	})
}

func TestCollectionIsNamedLongBeforeItsLimit(t *testing.T) {
	simulate(t, func(t *testing.T, c cluster) {
		key, app := c.key("tags"), c.connect("")
		c.Do("a", "CONFIG", "SET", "max-collection", "1mb")
		for i := range 140 {
			app.do("HSET", key, fmt.Sprint(i), strings.Repeat("v", 1000))
		}
		for range 20 {
			for range 200 {
				app.do("HEXISTS", key, "7")
			}
			<-time.After(100 * time.Millisecond)
		}
		big := ask[controlapi.Big](c, "BIGKEYS")
		k, read := big.BySize[0], big.ByTraffic[0]
		equal(t, []any{k.Key, k.Type, k.Elements, k.Limit, strings.Contains(k.Warning, "13% of max-collection")}, "[%s hash 140 1048576 true]", key)
		// With the round trips that makes 1,000 reads a second, which samples show to within a tenth.
		if read.Key != key || read.Reads < 400 || read.Traffic > 100*read.Reads {
			t.Errorf("a read of one field counts as one of all: %+v", read)
		}
		if why := ask[controlapi.Why](c, "WHY", key); why.Type != "hash" || !strings.Contains(why.Text, "with a hash of 14") {
			t.Errorf("%+v", why)
		}
	})
}
