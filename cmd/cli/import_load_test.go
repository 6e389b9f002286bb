//go:build integration

package cli

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/lab/checker"
	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/lab/workload"
	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/testkit/clustertest"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// application reads through a cache, fills what it misses, and changes and deletes keys.
type application struct {
	checker                 *checker.Checker
	doors                   []string
	start                   time.Time
	reads, misses, failures atomic.Int64
}

// A tenth of the keys expire during the move, and a tenth never.
func moveTTL(key int) time.Duration {
	switch key % 10 {
	case 0:
		return 0
	case 1:
		return time.Duration(5+key/10%60) * time.Second
	}
	return time.Hour
}

func newApplication(keys int, doors ...string) *application {
	return &application{doors: doors, start: time.Now(),
		checker: checker.New(checker.Options{Keys: keys, TTL: moveTTL, Slack: 2 * time.Millisecond, Call: time.Minute})}
}

// connect returns a function that sends a command to any of the addresses.
func (a *application) connect(t *testing.T, addrs ...string) func(...string) (resp.Value, bool) {
	links, _ := respclient.NewPeers(respclient.Options{Proto: 2, DialTimeout: time.Minute})
	t.Cleanup(func() { links.Close() })
	return func(args ...string) (resp.Value, bool) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		v, err := links.Do(ctx, addrs[rand.N(len(addrs))], resp.AppendCommandStrings(nil, args...))
		ok := err == nil && v.Err() == nil
		if !ok && a.failures.Add(1) == 1 {
			t.Errorf("%s: %v %s", args[0], err, v.Str)
		}
		return v, ok
	}
}

func (a *application) write(send func(...string) (resp.Value, bool), key int, del bool) {
	w, ok := a.checker.Begin(key, del)
	if !ok {
		return
	}
	value := checker.AppendValue(nil, checker.Value{Key: uint64(key), Version: w.Version, At: time.Since(a.start)}, 100)
	args := []string{"SET", strconv.Itoa(key), string(value), "PX", fmt.Sprint(moveTTL(key).Milliseconds())}
	if del {
		args = []string{"DEL", args[1]}
	} else if moveTTL(key) == 0 {
		args = args[:3]
	}
	_, ok = send(args...)
	a.checker.End(w, ok, time.Since(a.start))
}

// request writes for 8 of 100 dice, deletes for 2, and otherwise reads.
func (a *application) request(send func(...string) (resp.Value, bool), key, dice int) {
	if dice < 10 {
		a.write(send, key, dice < 2)
		return
	}
	mark := a.checker.Look(key, time.Since(a.start))
	if v, ok := send("GET", strconv.Itoa(key)); ok {
		a.reads.Add(1)
		if a.checker.Judge(mark, v.Str, !v.IsNull()) == checker.Absent {
			a.misses.Add(1)
			a.write(send, key, false)
		}
	}
}

// TestMoveUnderLoad follows docs/operate/moving-in.md with real processes. Every request also goes to a
// second Redis that does not move, except for those of the keeper. RINGCACHE_LONG=1 runs it at full size.
func TestMoveUnderLoad(t *testing.T) {
	command(t, nil) // skips a short run
	t.Parallel()
	old := clustertest.StartRedis(t).Addr
	moveUnderLoad(t, os.Getenv("RINGCACHE_LONG") == "1", old, old)
}

// TestMoveFromOtherProxies is the small move from two servers behind Twemproxy and Codis, if those
// are on the PATH.
func TestMoveFromOtherProxies(t *testing.T) {
	if os.Getenv("RINGCACHE_LONG") != "1" {
		t.Skip("needs RINGCACHE_LONG=1")
	}
	for program, script := range map[string]string{
		"nutcracker": `printf 'pool:\n listen: %s\n redis: true\n servers:\n  - %s:1\n  - %s:1\n' $1 $3 $4 >conf
			exec nutcracker -c conf -a 127.0.0.1 -s ${2#*:}`,
		"codis-proxy": `printf 'proxy_addr = "%s"\nadmin_addr = "%s"\nproxy_heap_placeholder = "0"\n' $1 $2 >conf
			echo "[$({ seq -f '{"id":%g,"backend_addr":"'$3'"}' 0 511; seq -f '{"id":%g,"backend_addr":"'$4'"}' 512 1023; } | paste -sd,)]" >slots
			exec codis-proxy --config=conf --fillslots=slots`,
	} {
		t.Run(program, func(t *testing.T) {
			admin, err := proc.FreeAddr("127.0.0.1")
			if _, missing := exec.LookPath(program); missing != nil || err != nil {
				t.Skip(missing, err)
			}
			a, b := clustertest.StartRedis(t).Addr, clustertest.StartRedis(t).Addr
			moveUnderLoad(t, false, clustertest.StartProgram(t, "sh", "-c", script, "sh", "127.0.0.1:{port}", admin, a, b).Addr, a+","+b)
		})
	}
}

// moveUnderLoad moves from the servers that the application reaches at old.
func moveUnderLoad(t *testing.T, long bool, old, servers string) {
	keys, stay, think := 2000, 50*time.Millisecond, 40*time.Millisecond
	start := "--step 1 --timeout 10s" // leaving step 0 would take one timeout
	if long {
		start = "--step 0"
		keys, stay, think = 200_000, 2*time.Second, time.Millisecond
	}
	still := clustertest.StartRedis(t).Addr
	serve := func(args string) string {
		return clustertest.StartProgram(t, binary, strings.Fields(args+" --addr 127.0.0.1:{port}")...).Addr
	}
	run := func(code int, format string, args ...any) string {
		stdout, stderr := runTo(t, code, command(t, nil, strings.Fields(fmt.Sprintf(format, args...))...))
		return stdout + stderr
	}
	node := serve("serve --max-memory 256mb")
	if long { // on a busy machine, a node that stands still would end the window
		serve("serve --max-memory 256mb --seeds " + node)
		serve("serve --max-memory 256mb --seeds " + node)
		run(0, "cluster wait --nodes 3 --addr %s", node)
	}
	proxy := fmt.Sprintf("proxy --upstream %s --old %s %s", node, old, start)
	moving, control := newApplication(keys, serve(proxy), serve(proxy)), newApplication(keys, still)
	proxies := strings.Join(moving.doors, ",")

	var workers sync.WaitGroup
	toOld, toStill := moving.connect(t, old), control.connect(t, still)
	for first := range 100 {
		workers.Go(func() {
			for key := first; key < keys; key += 100 {
				moving.write(toOld, key, false)
				control.write(toStill, key, false)
			}
		})
	}
	workers.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer workers.Wait()
	defer stop()
	state := newKeeper(t, keys/100, old, old == servers, moving.doors)
	state.run(ctx, &workers, max(think, 5*time.Millisecond))
	giveUpUnmovable := state.runUnmovable(ctx, 50*time.Millisecond)
	defer giveUpUnmovable()
	popular, _ := workload.NewZipf(1, keys, 0.9)
	for i := range uint64(8) {
		zipf, toProxies, toStill := popular.Fork(i), moving.connect(t, moving.doors...), control.connect(t, still)
		workers.Go(func() {
			for await.Sleep(ctx, think) {
				key, dice := int(zipf.Next())%keys, rand.N(100)
				moving.request(toProxies, key, dice)
				control.request(toStill, key, dice)
			}
		})
	}

	var before [3]int64
	report := func(name string) (points, load float64) {
		now := [3]int64{control.reads.Load(), moving.misses.Load(), control.misses.Load()}
		reads, misses, usual := float64(now[0]-before[0]), float64(now[1]-before[1]), float64(now[2]-before[2])
		t.Logf("%-8s %7.0f reads, hits %.2f%% (no move: %.2f%%), origin load x%.2f", name, reads, 100-100*misses/reads, 100-100*usual/reads, misses/usual)
		before = now
		return 100 * (misses - usual) / reads, misses / usual
	}
	walk := func(steps ...int) {
		for _, step := range steps {
			for _, door := range moving.doors { // one at a time, so that steps are mixed
				// The large value and the stream stand in the way of steps 3 and 4, and of no other.
				run(0, "import step %d --proxy %s %s", step, door, yes(step == 3 || step == 4, "--force"))
				await.Sleep(ctx, stay/2)
			}
			report(fmt.Sprint("step ", step))
		}
	}
	parties := fmt.Sprintf("--addr %s --from %s", node, servers)
	through := yes(old != servers, " --through "+old)
	contains(t, run(1, "import step 3 --proxy %s", proxies), "cannot skip")
	if long {
		walk(0)
	}
	walk(1, 2)
	stream := yes(old == servers, "XADD")
	contains(t, run(0, "import status --addr %s --proxy %s", node, proxies), "problem", "max-value", stream)
	contains(t, run(1, "import step 3 --proxy %s", proxies), "--force", "max-value", stream)
	walk(3)
	state.send("SET", "note", "written at step 3")
	walk(2)
	contains(t, run(1, "import step 1 --proxy %s", proxies), "only in the cluster")
	run(0, "import back --proxy %s --rate 100000", proxies)
	walk(1)
	contains(t, state.send("GET", "note").Text(), "written at step 3")
	walk(2, 3)
	contains(t, run(1, "import step 4 --proxy %s", proxies), "import copy")
	t.Log(run(0, "import copy %s --proxy %s --rate 20000", parties+through, proxies), run(0, "import verify %s", parties+through))
	status := run(0, "import status %s --proxy %s --for 200ms", parties, proxies)
	contains(t, status, "open in 16384", "step 3", "writes other than deletes")
	if strings.Contains(status, "problem") {
		t.Error(status)
	}
	if old == servers && !long { // the long run looks only at a sample
		contains(t, run(1, "import step 4 --proxy %s", proxies), `(1 in all; "large")`, `(1 in all; "cart")`)
	}
	report("copy")
	walk(4, 3, 4)
	if !long {
		contains(t, run(0, "import back --proxy %s --rate 100000", proxies), "keys read")
	}
	giveUpUnmovable()
	walk(5)
	contains(t, run(0, "import status --addr %s --proxy %s", node, serve(proxy)), "step 5") // as after a restart
	contains(t, run(1, "import step 4 --proxy %s", proxies), "flush it"+yes(old == servers, " first"))
	contains(t, run(1, "import copy %s --proxy %s", parties, proxies), "is at step 5")
	judge := func(name string) {
		before = [3]int64{}
		if points, load := report(name); long && (points > 0.5 || load > 1.2) || points > 5 {
			t.Errorf("the move costs %.2f points of hit ratio and %.2f times the origin load", points, load)
		}
	}
	judge("in all")
	forth := before
	if long {
		toOld("FLUSHALL")
		walk(4)
		t.Log(run(0, "import back --proxy %s --rate 20000", proxies))
		report("back")
		walk(3, 2)
		t.Log(run(0, "import back --proxy %s --rate 20000", proxies))
		walk(1, 0)
		before = forth
		report("way back")
		judge("both ways")
	}
	stop()
	workers.Wait()
	state.judge()
	s := moving.checker.Summary()
	t.Logf("%d reads checked: %d stale, %d resurrected, %d over their TTL; %d requests failed", s.Reads, s.Stale, s.Resurrected, s.OverTTL, moving.failures.Load())
	if s.Violations() > 0 || s.Values == 0 {
		t.Error(strings.Join(s.Examples, "\n"))
	}
}
