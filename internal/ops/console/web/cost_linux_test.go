package web

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	neturl "net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/systeminfo"
	"github.com/chromedp/chromedp"
	"golang.org/x/sys/unix"

	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/ops/diagnose"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

var phase = flag.Duration("phase", 0, "how long TestCost measures each state; 0 skips it")

// TestCost prints what open pages cost.
func TestCost(t *testing.T) {
	if *phase == 0 {
		t.Skip("a measurement: give -phase 28s")
	}
	self, err := os.Executable()
	check(t, err)
	var group proc.Group
	dir, began := t.TempDir(), time.Now()
	t.Cleanup(group.Close)
	var hosts []*proc.Process
	for _, count := range append([]int{1}, slices.Repeat([]int{11}, 9)...) {
		addr, err := proc.FreeAddr("127.0.0.1")
		check(t, err)
		p, err := group.Start(t.Context(), proc.Spec{Binary: self, Dir: dir, Addr: addr, Args: []string{"-test.run=TestHostMembers", fmt.Sprint("-host=", count, " ", addr)}})
		check(t, err)
		hosts = append(hosts, p)
	}
	url := "http://" + hosts[0].Addr + "/console/"
	check(t, proc.PollEach(t.Context(), time.Second, *patience, func(context.Context) error {
		for _, h := range hosts {
			if log := h.Log(); log != "" {
				t.Fatal(log)
			}
		}
		var p diagnose.ClusterReport
		err := fetch(url+"api/picture", &p)
		if fresh := len(slices.DeleteFunc(p.Members, func(m diagnose.Member) bool { return m.Old })); fresh != members || len(p.Changes) > 0 {
			return fmt.Errorf("%d members report, changes %v: %v", fresh, p.Changes, err)
		}
		return nil
	}))
	t.Logf("%d members report after %.0f s", members, time.Since(began).Seconds())
	for _, p := range hosts[1:] { // they stand for other machines, and must not take this node's processors
		threads, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", p.PID()))
		for _, thread := range threads {
			id, _ := strconv.Atoi(thread.Name())
			_ = unix.SchedSetAttr(id, &unix.SchedAttr{Policy: unix.SCHED_IDLE}, 0) // it may have ended
		}
	}
	t.Run("cpu", func(t *testing.T) { cpuCost(t, url, hosts) })
	t.Run("get", func(t *testing.T) { getCost(t, url, "") })
	// With the pages at another node as the control, both turns put the same load on the machine.
	t.Run("elsewhere", func(t *testing.T) { getCost(t, url, "http://"+hosts[1].Addr+"/console/") })
	t.Run("browser", func(t *testing.T) { browserCost(t, url) })
}

// pollEvery is the period of a page at this size, and turn how long pages stay open or closed.
const (
	pollEvery = 2 * time.Second
	turn      = 2 * pollEvery
)

// alternate measures pairs of turns with ten pages closed (0) and open (1), in the order ABBA.
// While they are closed, ten others are open at control, unless that is empty.
func alternate(t *testing.T, url, control string, measure func(open int)) {
	var shown atomic.Bool
	shown.Store(true)
	for i := range 10 {
		go poll(t.Context(), url, time.Duration(i)*pollEvery/10, shown.Load)
		go poll(t.Context(), control, time.Duration(i)*pollEvery/10, func() bool { return control != "" && !shown.Load() })
	}
	check(t, proc.Pause(t.Context(), turn))
	for i := range 2 * max(1, int(*phase/turn)) {
		open := (i + 1) / 2 % 2
		shown.Store(open == 1)
		measure(open)
	}
}

// paired gives the median of a comparison over the pairs, and its 95 % interval by the sign test.
func paired(turns [2][]float64, compare func(closed, open float64) float64) string {
	var all []float64
	for i := range turns[0] {
		all = append(all, compare(turns[0][i], turns[1][i]))
	}
	slices.Sort(all)
	outside := max(int(float64(len(all))/2-0.98*math.Sqrt(float64(len(all)))-0.5), 0)
	return fmt.Sprintf("%.3f [%.3f, %.3f] (%.3f closed, %.3f open, %d pairs)", quantile(all, 50), all[outside], all[len(all)-1-outside], quantile(turns[0], 50), quantile(turns[1], 50), len(all))
}

func quantile(values []float64, percent int) float64 {
	return slices.Sorted(slices.Values(values))[len(values)*percent/100]
}

func cpuCost(t *testing.T, url string, hosts []*proc.Process) {
	var serving, others [2][]float64
	alternate(t, url, "", func(open int) {
		theirs, own := cpu(hosts[1:]), cpu(hosts[:1])
		check(t, proc.Pause(t.Context(), turn))
		serving[open] = append(serving[open], 100*(cpu(hosts[:1])-own)/float64(turn))
		others[open] = append(others[open], 100*(cpu(hosts[1:])-theirs)/float64(turn)/(members-1))
	})
	added := func(closed, open float64) float64 { return open - closed }
	t.Log("% of a core that ten pages add at their node:", paired(serving, added))
	t.Log("% of a core that they add at each other node:", paired(others, added))
}

func browserCost(t *testing.T, url string) {
	b := openTab(t)
	firstPaint(b, url)
	for _, screen := range []string{"now", "nodes"} {
		b.js("location.hash = a[0]", "#/"+screen)
		b.shows("[data-screen=" + screen + "] table")
		b.screenshot("hundred-" + screen)
		check(t, proc.Pause(t.Context(), 2*time.Second))
		before := browserSeconds(b)
		check(t, proc.Pause(t.Context(), *phase/2))
		t.Logf("the browser on %s: %.1f %% of a core", screen, 200*(browserSeconds(b)-before)/phase.Seconds())
	}
}

func fetch(url string, into any) error {
	r, err := http.Get(url)
	if err != nil {
		return err
	}
	defer r.Body.Close()
	return json.NewDecoder(r.Body).Decode(into)
}

// poll makes the requests of a Now or Nodes page while it is shown.
func poll(ctx context.Context, url string, offset time.Duration, shown func() bool) {
	client := http.Client{Transport: new(http.Transport)}
	defer client.CloseIdleConnections()
	for i := 0; proc.Pause(ctx, offset) == nil; i, offset = i+1, pollEvery {
		for name, every := range map[string]int{fmt.Sprint("picture?since=", time.Now().UnixMilli()-4000): 1, "hints": 5, "admins": 10} {
			if i%every != 0 || !shown() {
				continue
			}
			request, _ := http.NewRequest(http.MethodGet, url+"api/"+name, nil)
			request.Header.Set("Accept-Encoding", "gzip") // set by hand, so nothing is unpacked here
			if r, err := client.Do(request); err == nil {
				_, _ = io.Copy(io.Discard, r.Body)
				r.Body.Close()
			}
		}
	}
}

// cpu is the nanoseconds that processes have run.
func cpu(processes []*proc.Process) (sum float64) {
	for _, p := range processes {
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", p.PID()))
		for _, path := range threads {
			var ns float64
			text, _ := os.ReadFile(path)
			_, _ = fmt.Sscan(string(text), &ns)
			sum += ns
		}
	}
	return sum
}

// getCost reads a key at the node that serves the pages, once a millisecond.
func getCost(t *testing.T, url, control string) {
	var session struct{ Addr string }
	check(t, fetch(url+"api/session", &session))
	conn, err := respclient.Dial(t.Context(), session.Addr, respclient.Options{})
	check(t, err)
	defer conn.Close()
	var p50, p99 [2][]float64
	alternate(t, url, control, func(open int) {
		var ms []float64
		for key, end := 0, time.Now().Add(turn); time.Now().Before(end); key++ {
			began := time.Now()
			v, err := conn.Do(t.Context(), resp.AppendCommandStrings(nil, "GET", fmt.Sprint(key)))
			for took := time.Since(began); took > 0; took -= time.Millisecond { // with the reads that it held up
				ms = append(ms, 1000*took.Seconds())
			}
			check(t, errors.Join(err, v.Err(), proc.Pause(t.Context(), time.Millisecond)))
		}
		p50[open], p99[open] = append(p50[open], quantile(ms, 50)), append(p99[open], quantile(ms, 99))
	})
	ratio := func(closed, open float64) float64 { return open / closed }
	t.Log("GET p50 in ms, open of closed:", paired(p50, ratio))
	t.Log("GET p99 in ms, open of closed:", paired(p99, ratio))
}

func browserSeconds(b tab) (sum float64) {
	info, err := chromedp.CallBrowser(b.ctx, systeminfo.GetProcessInfo, struct{}{})
	check(b.T, err)
	for _, p := range info.ProcessInfo {
		sum += p.CPUTime
	}
	return sum
}

// firstPaint times the frame that first shows the sentence, with an empty cache.
func firstPaint(b tab, url string) {
	_, err := chromedp.Call(b.ctx, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: `(function look() {
		document.querySelector('.headline') ? setTimeout(() => window.painted = Math.round(performance.now())) : requestAnimationFrame(look) })()`})
	check(b.T, err)
	for _, rtt := range []time.Duration{0, 100 * time.Millisecond} {
		target, _ := neturl.Parse(strings.TrimSuffix(url, "/console/"))
		proxy := httputil.NewSingleHostReverseProxy(target)
		var known sync.Map
		far := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if _, open := known.LoadOrStore(r.RemoteAddr, true); !open {
				_ = proc.Pause(r.Context(), rtt) // TCP's handshake
			}
			_ = proc.Pause(r.Context(), rtt)
			r.Header["X-Forwarded-For"] = nil // it stands for a tunnel
			proxy.ServeHTTP(w, r)
		}))
		b.Cleanup(far.Close)
		b.do(chromedp.Navigate(far.URL + "/console/"))
		b.until("window.painted")
		b.Logf("the sentence is painted after %s ms at a round trip of %v", b.js("painted"), rtt)
	}
}
