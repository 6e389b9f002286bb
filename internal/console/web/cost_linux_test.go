package web

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	neturl "net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/systeminfo"
	"github.com/chromedp/chromedp"

	"github.com/ringcache/ringcache/internal/child"
	"github.com/ringcache/ringcache/internal/diagnose"
	"github.com/ringcache/ringcache/internal/link"
	"github.com/ringcache/ringcache/internal/resp"
)

var phase = flag.Duration("phase", 0, "how long TestCost measures each state; 0 skips it")

// TestCost prints the figures of docs/console.md.
func TestCost(t *testing.T) {
	if *phase == 0 {
		t.Skip("a measurement: make console-cost")
	}
	self, err := os.Executable()
	check(t, err)
	var group child.Group
	dir, began := t.TempDir(), time.Now()
	t.Cleanup(group.Close)
	var hosts []*child.Process
	for _, count := range append([]int{1}, slices.Repeat([]int{11}, 9)...) {
		addr, err := child.FreeAddr("127.0.0.1")
		check(t, err)
		p, err := group.Start(t.Context(), child.Spec{Binary: self, Dir: dir, Addr: addr, Args: []string{"-test.run=TestHostMembers", fmt.Sprint("-host=", count, " ", addr)}})
		check(t, err)
		hosts = append(hosts, p)
	}
	url, b := "http://"+hosts[0].Addr+"/console/", openTab(t)
	check(t, child.PollEach(t.Context(), time.Second, *patience, func(context.Context) error {
		for _, h := range hosts {
			if log := h.Log(); log != "" {
				t.Fatal(log)
			}
		}
		var p diagnose.Picture
		err := fetch(url+"api/picture", &p)
		if fresh := len(slices.DeleteFunc(p.Members, func(m diagnose.Member) bool { return m.Old })); fresh != members || len(p.Changes) > 0 {
			return fmt.Errorf("%d members report, changes %v: %v", fresh, p.Changes, err)
		}
		return nil
	}))
	t.Logf("%d members report after %.0f s", members, time.Since(began).Seconds())
	for _, pages := range []int{0, 10} {
		ctx, closePages := context.WithCancel(t.Context())
		for i := range pages {
			go poll(ctx, url, time.Duration(i)*200*time.Millisecond)
		}
		latency := getLatency(t, url)
		serving, others := cpu(hosts[:1]), cpu(hosts[1:])
		check(t, child.Pause(t.Context(), *phase))
		t.Logf("%2d pages: %.2f %% of a core at their node, %.3f %% at each other; GET %s", pages,
			100*(cpu(hosts[:1])-serving)/float64(*phase), 100*(cpu(hosts[1:])-others)/float64(*phase)/(members-1), latency)
		closePages()
	}
	firstPaint(b, url)
	for _, screen := range []string{"now", "nodes"} {
		b.js("location.hash = a[0]", "#/"+screen)
		b.shows("[data-screen=" + screen + "] table")
		b.screenshot("hundred-" + screen)
		check(t, child.Pause(t.Context(), 2*time.Second))
		before := browserSeconds(b)
		check(t, child.Pause(t.Context(), *phase/2))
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

// poll makes the requests of an open Now or Nodes page.
func poll(ctx context.Context, url string, offset time.Duration) {
	client := http.Client{Transport: new(http.Transport)}
	for i := 0; child.Pause(ctx, offset) == nil; i, offset = i+1, 2*time.Second {
		for name, every := range map[string]int{fmt.Sprint("picture?since=", time.Now().UnixMilli()-4000): 1, "hints": 5, "admins": 10} {
			if i%every != 0 {
				continue
			}
			if r, err := client.Get(url + "api/" + name); err == nil {
				_, _ = io.Copy(io.Discard, r.Body)
				r.Body.Close()
			}
		}
	}
}

// cpu is the nanoseconds that processes have run.
func cpu(processes []*child.Process) (sum float64) {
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

// getLatency reads a key of the node that serves the pages, once a millisecond.
func getLatency(t *testing.T, url string) string {
	var session struct{ Addr string }
	check(t, fetch(url+"api/session", &session))
	conn, err := link.Dial(t.Context(), session.Addr, link.Options{})
	check(t, err)
	defer conn.Close()
	var took []time.Duration
	for key, end := 0, time.Now().Add(*phase/2); time.Now().Before(end); {
		began := time.Now()
		v, err := conn.Do(t.Context(), resp.AppendCommandStrings(nil, "GET", fmt.Sprint(key)))
		if check(t, err); v.Err() != nil {
			key++
			continue
		}
		took = append(took, time.Since(began).Round(time.Microsecond))
		check(t, child.Pause(t.Context(), time.Millisecond))
	}
	slices.Sort(took)
	return fmt.Sprintf("p50 %v, p99 %v", took[len(took)/2], took[len(took)*99/100])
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
				_ = child.Pause(r.Context(), rtt) // TCP's handshake
			}
			_ = child.Pause(r.Context(), rtt)
			r.Header["X-Forwarded-For"] = nil // it stands for a tunnel
			proxy.ServeHTTP(w, r)
		}))
		b.Cleanup(far.Close)
		b.do(chromedp.Navigate(far.URL + "/console/"))
		b.until("window.painted")
		b.Logf("the sentence is painted after %s ms at a round trip of %v", b.js("painted"), rtt)
	}
}
