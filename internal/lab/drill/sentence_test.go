package drill

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/ops/diagnose"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

const (
	sentenceAtOnce = 14 // drills
	sentenceKeys   = 3000
	sentenceCalm   = 12 * time.Second // before the fault
	sentenceLimit  = 10 * time.Second
)

// trial is three processes under a light cache-aside load, one of which is about to suffer.
type trial struct {
	*ringSystem
	ctx            context.Context
	loads          sync.WaitGroup
	cache          Driver
	victim, viewer *node
	tag            string // of keys that the victim owns
	dir            string // for files of the drill
	gauge          atomic.Int64
}

// trouble is a fault, with the cause that the top finding must give.
type trouble struct {
	name, cause string
	cluster     bool   // no node is to blame
	first       string // what the cluster report must say came first
	rule        string // must be the top finding's, where there is no cause to name
	gauge       bool
	also        bool               // the rule is listed beside the top finding; these drills have no readers
	after       time.Duration      // the rule needs so long, so the drill runs only if it is named
	setup       func(*trial) error // before the nodes start
	inject      func(*trial)
}

var troubles = []trouble{
	{name: "kill", cause: "process_ended", inject: func(t *trial) { t.kill(t.victim) }},
	{name: "freeze", cause: "unresponsive", inject: func(t *trial) { _, _ = t.victim.proc.Freeze() }},
	{name: "crash-restart", cause: "process_ended", inject: func(t *trial) {
		t.kill(t.victim)
		_ = t.restart(t.ctx, t.victim)
	}},
	{name: "load-then-kill", cause: "process_ended", first: "database", gauge: true, inject: func(t *trial) {
		t.gauge.Store(3000)
		_ = proc.Pause(t.ctx, 3*time.Second)
		t.kill(t.victim)
	}},
	{name: "kill-then-load", cause: "process_ended", first: "node", gauge: true, inject: func(t *trial) {
		t.kill(t.victim)
		_ = proc.Pause(t.ctx, 2*time.Second)
		t.gauge.Store(3000)
	}},
	{name: "starve", cause: "cpu_starved", inject: func(t *trial) {
		t.every(480, func() {
			if resume, err := t.victim.proc.Freeze(); err == nil {
				_ = proc.Pause(t.ctx, 400*time.Millisecond)
				resume()
			}
		})
	}},
	{name: "flush", cause: "flush", inject: func(t *trial) { t.send("FLUSHALL") }},
	{name: "shrink", cause: "limit_lowered", inject: func(t *trial) { t.send("CONFIG", "SET", "maxmemory", "512kb") }},
	{name: "fill", cause: "memory_full", inject: func(t *trial) { t.fill(10) }},
	{name: "slow-script", cause: "slow_commands", inject: func(t *trial) {
		t.every(700, func() { t.send("EVAL", "local n = 0 for i = 1, 4e6 do n = n + i % 7 end return n", "1", t.tag) })
	}},
	{name: "hot-key", cause: "hot_key", inject: func(t *trial) {
		t.send("SET", t.tag, "v")
		t.flood(strings.Repeat("GET "+t.tag+"\r\n", 2000))
	}},
	{name: "large-values", cause: "max_value", inject: func(t *trial) {
		t.every(300, func() { t.send("SET", t.tag, strings.Repeat("x", 300<<10)) })
	}},
	{name: "wrong-password", cause: "wrong_password", inject: func(t *trial) { t.every(200, func() { t.dial("AUTH app old\r\n") }) }},
	{name: "client-limit", cause: "max_clients", inject: func(t *trial) {
		t.send("CONFIG", "SET", "maxclients", "1")
		t.every(200, func() { t.dial("PING\r\n") })
	}},
	{name: "surge", cause: "traffic", cluster: true, inject: func(t *trial) {
		t.read()
		t.read()
		t.read()
	}},
	{name: "expiry", cause: "expiry", cluster: true, inject: func(t *trial) { t.preload(time.Second) }},
	{name: "database", cause: "outside", cluster: true, gauge: true, inject: func(t *trial) { t.gauge.Store(3000) }},
	{name: "isolate", rule: "isolated", setup: (*trial).behindNetwork, inject: func(t *trial) { t.net.isolate(t.victim.front.index) }},
	{name: "slow-network", rule: "late", setup: (*trial).behindNetwork, inject: func(t *trial) { t.net.slow.Store(t.victim.front) }},
	{name: "machine-memory", cause: "machine_memory", setup: (*trial).withOwnMeminfo, inject: func(t *trial) {
		_ = os.WriteFile(filepath.Join(t.dir, t.victim.listen), []byte(meminfo(100<<10)), 0o600)
	}},
	{name: "full-buffers", rule: "degraded", setup: withArgs("--buffer-limit", "1mb"), inject: func(t *trial) {
		large := string(resp.AppendCommandStrings(nil, append([]string{"MSET"}, slices.Repeat([]string{t.tag, strings.Repeat("x", 100<<10)}, 12)...)...))
		t.every(400, func() { t.dial(large) })
	}},
	{name: "bad-commands", rule: "errors", cluster: true, inject: func(t *trial) { t.flood(strings.Repeat("INCRBY "+t.tag+" x\r\n", 5)) }},
	{name: "weight", rule: "changing", inject: func(t *trial) { t.send("RING", "WEIGHT", t.victim.addr, "2") }},
	{name: "short-lived-keys", rule: "unusual", cluster: true, inject: func(t *trial) {
		t.every(10, func() { t.send("SET", fmt.Sprint(t.tag, rand.Int()), "v", "PX", "1") })
	}},
	{name: "twin-frozen", rule: "twin_unheard", cluster: true, setup: withArgs("--link-secret", "between-the-two-clusters"), inject: (*trial).freezeTwin},
	{name: "one-large-value", rule: "refusals", also: true, cluster: true, inject: func(t *trial) { t.send("SET", t.tag, strings.Repeat("x", 300<<10)) }},
	{name: "one-full", rule: "full", also: true, inject: func(t *trial) { t.fill(10) }},
	{name: "growth", rule: "capacity", also: true, cluster: true, after: 10 * time.Minute, setup: withArgs("--max-memory", "256mb"), inject: func(t *trial) { t.fill(500) }},
	{name: "still-out", rule: "lost", also: true, after: time.Hour, inject: func(t *trial) { t.kill(t.victim) }},
}

func withArgs(args ...string) func(*trial) error {
	return func(t *trial) error {
		t.o.Args = slices.Concat(t.o.Args, args)
		return nil
	}
}

// freezeTwin links the cluster with one of a single node, and stops that.
func (t *trial) freezeTwin() {
	f, err := newNodeSet(t.o)
	if err != nil {
		return
	}
	defer f.close()
	if (&ringSystem{nodeSet: f, host: ownHost(), binary: t.binary}).start(t.ctx, 1) == nil {
		twin := f.nodes()[0]
		_, _ = t.ask.Do(t.ctx, twin.addr, "RING", "LINK", "ADD", "east", "none", t.victim.addr)
		t.send("RING", "LINK", "ADD", "west", "none", twin.addr)
		_ = proc.Pause(t.ctx, time.Second)
		_, _ = twin.proc.Freeze()
		<-t.ctx.Done()
	}
}

// fill gives the victim a new value of 60 KB every so many ms.
func (t *trial) fill(ms time.Duration) {
	t.every(ms, func() { t.send("SET", fmt.Sprint(t.tag, rand.Int()), strings.Repeat("x", 60_000)) })
}

func (t *trial) behindNetwork() error {
	t.net = newNetwork(fmt.Sprintf("127.%d.", 1+rand.IntN(250)))
	if err := checkHost(t.net.prefix + "0.1"); err != nil {
		return errors.Join(errors.ErrUnsupported, err)
	}
	return nil
}

func meminfo(freeKiB int) string {
	return fmt.Sprintf("MemTotal: 8388608 kB\nMemAvailable: %d kB\n", freeKiB)
}

// withOwnMeminfo shows each node a file named after its address as /proc/meminfo, so that the
// machine need not really run out of memory.
func (t *trial) withOwnMeminfo() error {
	if err := exec.Command("unshare", "-Urm", "true").Run(); err != nil {
		return fmt.Errorf("%w: needs user namespaces: %w", errors.ErrUnsupported, err)
	}
	script := fmt.Sprintf(`#!/bin/sh
file="$(dirname "$0")/$3"
printf '%s' > "$file"
exec unshare -Urm sh -c 'mount --bind "$0" /proc/meminfo && exec "$@"' "$file" '%s' "$@"
`, meminfo(4<<20), t.binary)
	t.binary = filepath.Join(t.dir, "node")
	return os.WriteFile(t.binary, []byte(script), 0o700)
}

func (t *trial) every(ms time.Duration, do func()) {
	t.loads.Go(func() { proc.Every(t.ctx, ms*time.Millisecond, do) })
}

func (t *trial) send(args ...string) { _, _ = t.ask.Do(t.ctx, t.victim.addr, args...) }

// dial sends text on a connection of its own, and reads until the node is done with it.
func (t *trial) dial(text string) {
	t.loads.Go(func() {
		c, err := net.Dial("tcp", t.victim.addr)
		if err != nil {
			return
		}
		defer c.Close()
		_ = c.SetDeadline(time.Now().Add(time.Second))
		buf := make([]byte, 32<<10)
		for _, err = c.Write([]byte(text + "QUIT\r\n")); err == nil; {
			_, err = c.Read(buf)
		}
	})
}

func (t *trial) flood(text string) { t.every(100, func() { t.dial(text) }) }

var sentenceValue = make([]byte, 1000)

func (t *trial) preload(ttl time.Duration) {
	_ = together(rand.Perm(sentenceKeys/100), func(part int) error {
		for i := range 100 {
			_ = t.cache.Set(t.ctx, strconv.Itoa(100*part+i), sentenceValue, ttl)
		}
		return nil
	})
}

// read adds 300 reads a second, a tenth of them for keys that are not cached.
func (t *trial) read() {
	t.every(200, func() {
		for range 60 {
			t.loads.Go(func() {
				n := rand.IntN(sentenceKeys * 10 / 9)
				if _, found, err := t.cache.Get(t.ctx, strconv.Itoa(n)); err == nil && !found && n < sentenceKeys {
					_ = t.cache.Set(t.ctx, strconv.Itoa(n), sentenceValue, 0)
				}
			})
		}
	})
}

func (t *trial) prepare(tr *trouble) (err error) {
	if err := t.start(t.ctx, 3); err != nil {
		return err
	}
	order := rand.Perm(3)
	t.victim, t.viewer = t.nodes()[order[0]], t.nodes()[order[1]]
	owners, err := t.owners(t.ctx)
	if err != nil {
		return err
	}
	for i := 0; t.tag == "" || owners[ring.Slot([]byte(t.tag))] != t.victim.addr; i++ {
		t.tag = fmt.Sprint("{", i, "}")
	}
	if t.cache, err = t.open(t.ctx, 0); err != nil {
		return err
	}
	t.preload(0)
	if !tr.also {
		t.read()
	}
	t.gauge.Store(1000)
	if tr.gauge {
		t.every(500, func() {
			_, _ = t.ask.Do(t.ctx, t.viewer.addr, "RING", "GAUGE", "db_qps", fmt.Sprint(t.gauge.Load()+rand.Int64N(100)))
		})
	}
	return nil
}

// watch reads the cluster report twice a second for a time.
func (t *trial) watch(d time.Duration, see func(*diagnose.ClusterReport)) error {
	for end := time.Now().Add(d); time.Now().Before(end); _ = proc.Pause(t.ctx, 500*time.Millisecond) {
		var p diagnose.ClusterReport
		v, err := t.ask.Do(t.ctx, t.viewer.listen, "RING", "HISTORY", "PICTURE")
		if err = cmp.Or(err, json.Unmarshal(v.Str, &p)); err != nil {
			return err
		}
		see(&p)
	}
	return nil
}

// verdict is the result of one drill. A sentence is wrong if it tells of an incident before the
// fault, or at any time after it names another node, cause or order.
type verdict struct {
	right       time.Duration // until node and cause were named; 0: never
	wrong, last string
}

func (tr *trouble) drill(ctx context.Context, o Options, dir string) (v verdict, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	f, err := newNodeSet(&o)
	if err != nil {
		return v, err
	}
	defer f.close()
	t := &trial{ctx: ctx, dir: dir, ringSystem: &ringSystem{nodeSet: f, host: ownHost(), binary: o.Binary}}
	if tr.setup != nil {
		if err := tr.setup(t); err != nil {
			return v, err
		}
	}
	if err := t.prepare(tr); err != nil {
		return v, err
	}
	defer func() {
		cancel()
		t.loads.Wait()
		t.cache.Close()
	}()
	if tr.rule == "isolated" {
		t.viewer = t.victim
	}
	err = t.watch(sentenceCalm, func(p *diagnose.ClusterReport) {
		if p.TopFinding.Incident() {
			v.wrong = "before the fault: " + p.TopFinding.Title.EN
		}
	})
	_ = proc.Pause(ctx, rand.N(time.Second))
	began, addr := time.Now().Add(tr.after), t.victim.addr
	if tr.cluster {
		addr = ""
	}
	t.loads.Go(func() { tr.inject(t) })
	_ = proc.Pause(ctx, tr.after)
	err = cmp.Or(err, t.watch(sentenceLimit, func(p *diagnose.ClusterReport) {
		s := &p.TopFinding
		if tr.also {
			i := slices.IndexFunc(p.Also, func(f diagnose.Finding) bool { return f.Rule == tr.rule })
			if i < 0 {
				return
			}
			s = &p.Also[i]
		}
		v.last = fmt.Sprintf("%s [%s, %s, first: %s]", strings.ReplaceAll(s.Title.EN, t.victim.addr, "VICTIM"), s.Rule, s.Cause, p.First)
		if tr.first == "database" && s.Cause == "outside" && v.right == 0 {
			return // true, until the second fault shows
		}
		disorder := p.First != "" && p.First != "same_time" && p.First != cmp.Or(tr.first, "node")
		if s.Addr != "" && s.Addr != addr || s.Cause != "" && s.Cause != tr.cause || disorder {
			v.wrong = v.last
		} else if v.right == 0 && s.Addr == addr && s.Cause == tr.cause && s.Rule == cmp.Or(tr.rule, s.Rule) && (tr.first == "" || tr.first == p.First) {
			v.right = time.Since(began)
		}
	}))
	return v, err
}

func sentenceOptions(t *testing.T) Options {
	if runtime.GOOS == "windows" {
		t.Skip("needs signals")
	}
	o := short(t, "kill")
	o.Open = func(ctx context.Context, seeds []string) (Driver, error) {
		return openSDK(ctx, client.Options{Seeds: seeds, Timeout: time.Second})
	}
	return o
}

func TestAnAlertNamesAKilledProcess(t *testing.T) {
	o := sentenceOptions(t)
	var posted sync.Map
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var m struct{ Status, Rule, Addr string }
		_ = json.NewDecoder(r.Body).Decode(&m)
		posted.Store(m.Status+" "+m.Rule+" "+m.Addr, true)
	}))
	defer hook.Close()
	o.Args = append(o.Args, "--alert-url", hook.URL)
	f, err := newNodeSet(&o)
	if err != nil {
		t.Fatal(err)
	}
	defer f.close()
	if err := (&ringSystem{nodeSet: f, host: ownHost(), binary: o.Binary}).start(t.Context(), 3); err != nil {
		t.Fatal(err)
	}
	victim := f.nodes()[0]
	f.kill(victim)
	if err := await(t.Context(), func(context.Context) error {
		if _, ok := posted.Load("firing out " + victim.addr); !ok {
			return errors.New("no alert names it")
		}
		return nil
	}); err != nil {
		t.Error(err)
	}
}

// TestSentenceDrills checks that findings name node and cause. It needs a machine with time to spare.
func TestSentenceDrills(t *testing.T) {
	rounds, _ := strconv.Atoi(os.Getenv("RINGCACHE_SENTENCE_ROUNDS"))
	if rounds == 0 {
		t.Skip("set RINGCACHE_SENTENCE_ROUNDS")
	}
	o, only := sentenceOptions(t), os.Getenv("RINGCACHE_SENTENCE_ONLY")
	var all, right, wrong atomic.Int64
	var kinds sync.WaitGroup
	places := make(chan struct{}, sentenceAtOnce)
	for _, tr := range troubles {
		if (only != "" || tr.after > 0) && !slices.Contains(strings.Split(only, ","), tr.name) {
			continue
		}
		kinds.Go(func() {
			var times []time.Duration
			var last string
			for range rounds {
				places <- struct{}{}
				v, err := tr.drill(t.Context(), o, t.TempDir())
				<-places
				if errors.Is(err, errors.ErrUnsupported) {
					t.Logf("%s: SKIPPED: %v", tr.name, err)
					return
				}
				all.Add(1)
				last = v.last
				switch {
				case v.wrong != "":
					wrong.Add(1)
					t.Errorf("%s: WRONG: %s", tr.name, v.wrong)
				case err != nil || v.right == 0 || v.right > sentenceLimit:
					t.Logf("%s: MISSED: %s (%v)", tr.name, v.last, err)
				default:
					right.Add(1)
					times = append(times, v.right.Round(100*time.Millisecond))
				}
			}
			slices.Sort(times)
			t.Logf("%-15s %v  %s", tr.name, times, last)
		})
		_ = proc.Pause(t.Context(), 1400*time.Millisecond) // spreads their starts over a round
	}
	kinds.Wait()
	t.Logf("%d drills: %d right within %v, %d wrong", all.Load(), right.Load(), sentenceLimit, wrong.Load())
	if 100*right.Load() < 95*all.Load() {
		t.Error("fewer than 95 % are right")
	}
}
