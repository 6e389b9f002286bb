package main

import (
	"context"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/ringcache/ringcache/internal/testkit/binarytest"
)

var binary = flag.String("ringcache", "", "the ringcache program; built if empty")

// startDemo runs the demo until stop is called or the test ends. It sends the page's
// address once that is served.
func startDemo(t *testing.T) (url <-chan string, stop func()) {
	// With this timeout a busy machine does not look like a failed cache.
	c := config{binary: *binary, rate: 100, timeout: 20 * time.Second}
	if c.binary == "" {
		c.binary = binarytest.Path(t)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ready := make(chan string)
	go func() {
		defer close(ready)
		if err := run(ctx, c, func(url string) { ready <- url }); err != nil {
			t.Error(err)
		}
	}()
	stop = func() {
		cancel()
		for range ready {
		}
	}
	t.Cleanup(stop)
	return ready, stop
}

func TestPage(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a browser and real nodes")
	}
	b := openBrowser(t)
	ready, stop := startDemo(t)
	url, ok := <-ready
	if !ok {
		t.FailNow()
	}
	b.do(chromedp.Navigate(url + "?lang=en"))
	b.await(`document.body.dataset.state == 'ready'`)
	eval[bool](b, `!addEventListener('click', e => e.target.dataset.pressed = '')`)
	checkCharts(b)
	checkProtections(b)
	checkCut(b)
	checkNodes(b)
	checkHeat(b)
	b.screenshot("desktop")
	checkForm(b)
	b.screenshot("phone")
	if id := eval[string](b, `$(':is(button, [role=switch]):not([data-pressed])')?.id ?? ''`); id != "" {
		t.Errorf("the test never pressed %s", id)
	}

	checkConsole(b)
	checkChinese(b, url)

	pids := nodePIDs(b)
	stop()
	for _, pid := range pids {
		if running(pid) {
			t.Errorf("node process %d outlived the demo", pid)
		}
	}
	b.await(`!$('#offline').hidden`)
}

func checkCharts(b browser) {
	for _, id := range []string{"queries", "hits", "latency"} {
		b.await(fmt.Sprintf(`parseFloat($('#%s strong').textContent) > 0 && $('#%[1]s polyline').points.length`, id))
	}
}

var none = between{0, 0}

func checkProtections(b browser) {
	b.expect("crawl", "on", between{1, 999}, between{1, 999}, none)
	b.press("load-rate") // stays off, so that no other count depends on the pace of the test
	b.expect("crawl", "off", between{1000, 1000}, none, none)

	for _, c := range []struct {
		button, protection string
		on, off            between
	}{
		{"plain", "rule", between{1, 2}, between{3, 200}},
		{"viral", "lease", between{10, 10}, between{11, 10 * instances}},
		{"missing", "negative", between{10, 10}, between{100, 200}},
		{"large", "chunk", between{1, 1}, between{instances, 8}},
	} {
		b.press(c.protection)
		b.expect(c.button, "off", c.off, none, none)
		b.press(c.protection)
		b.expect(c.button, "on", c.on, none, none)
	}

	// A failing database gets pauses, so not every request reaches it.
	b.press("stale-if-error")
	if n := b.expect("outage", "off", between{1, 50}, between{0, 49}, between{1, 50}); n != 50 {
		b.Errorf("%d requests got no answer, want all 50", n)
	}
	b.press("stale-if-error")
	b.expect("outage", "on", between{1, 50}, none, none)

	b.press("grace")
	b.expect("stop", "off", between{40, 40}, none, between{40, 40})
	b.press("grace")
	b.expect("stop", "on", between{1, 10}, none, between{1, 10})
}

func checkCut(b browser) {
	b.expect("cut", "on, on", none, none, none)
	b.await(`$('#cut').textContent == 'Reconnect the cache' && $('#add').disabled`)
	b.press("cut")
	b.press("serve-stale")
	b.expect("cut", "off, on", between{0, 199}, between{1, 200}, none)
	b.await(`parseFloat($('#hits strong').textContent) == 0`)
	b.screenshot("cut")
	b.press("cut")
	b.press("rate-limited")
	b.expect("cut", "off, off", between{200, 200}, none, none)
	b.press("cut")
	b.await(`parseFloat($('#hits strong').textContent) > 0`)
}

func checkNodes(b browser) {
	b.linger(25)
	b.press("add")
	b.await(`/ [1-9][\d,]* keys/.test($('#nodes li:nth-child(4)').textContent)`)
	b.linger(14)
	checkRestart(b)
	b.linger(14)
	oldest := nodePIDs(b)[0]
	if !running(oldest) {
		b.Fatalf("process %d is shown but does not run", oldest)
	}
	before := eval[int](b, keys)
	b.press("kill")
	if left := nodePIDs(b); len(left) != 3 || running(oldest) {
		b.Errorf("after killing %d (running: %t), the nodes are %v", oldest, running(oldest), left)
	}
	b.await(fmt.Sprint(keys, " > ", before*9/10)) // without replicas, a quarter would be gone
	b.await(`parseFloat($('#hits strong').textContent) > 0`)
	for _, id := range []string{"load-rate", "serve-stale", "rate-limited"} {
		b.press(id)
	}
	b.await(`!$('[role=switch]:not(:checked)')`)
	b.linger(12)
}

// keys adds up what the page shows for each node.
const keys = `[...$('#nodes').children].reduce((sum, item) => sum + (parseInt(item.lastChild.data.replace(',', '')) || 0), 0)`

// checkRestart counts keys. Few go meanwhile, because expired links stay for StaleIfError.
func checkRestart(b browser) {
	b.await(keys + " > 1000")
	before, oldest := eval[int](b, keys), nodePIDs(b)[0]
	b.press("restart")
	if now := nodePIDs(b); len(now) != 4 || running(oldest) {
		b.Errorf("after restarting %d (running: %t), the nodes are %v", oldest, running(oldest), now)
	}
	// Missing links and the large file do expire. A lost node would cost a quarter.
	b.await(fmt.Sprint(keys, " > ", before*9/10))
	b.await(`$('#queries .marks .restart') && $('#legend').textContent.includes('Restart a node')`)
}

func checkConsole(b browser) {
	b.do(chromedp.EmulateViewport(1280, 1040))
	b.do(chromedp.Navigate(eval[string](b, `$('#console').href`)))
	b.await(`location.pathname == '/console/' && $('[data-series=hit_ratio]')`)
	b.screenshot("console")
}

// checkChinese finds English that is left. Names of options and the product stay.
func checkChinese(b browser, url string) {
	b.do(chromedp.Navigate(url + "?lang=zh"))
	b.await(`document.body.dataset.state == 'ready'`)
	b.screenshot("chinese")
	const english = `[...document.querySelectorAll('h2, p, span, th, td, button, label, li')].flatMap(e => [...e.childNodes])
		.filter(n => n.data && /[a-z]{3}/i.test(n.data) && !/\p{Script=Han}/u.test(n.data)).map(n => n.data)`
	if left := eval[[]string](b, english); len(left) > 0 {
		b.Errorf("page/words.js lacks %q", left)
	}
}

func checkHeat(b browser) {
	b.press("hot")
	text := eval[string](b, `$('#heat output').textContent.replace(/,(?=\d)/g, '')`)
	b.Log("hot:", text)
	var peak, last, visits int
	_, err := fmt.Sscanf(text, "%d at the peak, then %d for %d visits/s (level 1)", &peak, &last, &visits)
	if err != nil || last > peak/2 || last > visits/2 || !eval[bool](b, `$('#heat .owner').points.length > 1`) {
		b.Errorf("the owner's load did not fall: %v", err)
	}
}

func checkForm(b browser) {
	b.do(chromedp.EmulateViewport(360, 740))
	b.do(chromedp.SetValue(chromedp.CSS("#url"), "javascript:alert(1)"), chromedp.Click(chromedp.CSS("#shorten")))
	b.await(`$('#link').textContent.includes('must start with http') && !$('#link a')`)

	target := eval[string](b, "location.origin") + "/page/style.css?<b>" + strings.Repeat("x", 80) + "</b>"
	b.do(chromedp.SetValue(chromedp.CSS("#url"), target), chromedp.Click(chromedp.CSS("#shorten")))
	b.await(fmt.Sprintf(`$('#link').textContent.endsWith(%q) && !$('#link b')`, target))
	reply, err := http.Get(eval[string](b, `$('#link a').href`))
	if err != nil {
		b.Fatal(err)
	}
	reply.Body.Close()
	if got := reply.Request.URL.String(); got != target {
		b.Errorf("the short link leads to %s, want %s", got, target)
	}
	if width := eval[int](b, "document.documentElement.scrollWidth"); width > 360 {
		b.Errorf("the page is %d pixels wide on a screen of 360", width)
	}
}

func nodePIDs(b browser) []int {
	return eval[[]int](b, `[...$('#nodes').children].map(item => +item.title.split(' ').pop())`)
}

func running(pid int) bool {
	p, err := os.FindProcess(pid)
	return err == nil && p.Signal(syscall.Signal(0)) == nil
}

func TestOtherSitesCannotPressButtons(t *testing.T) {
	d := new(demo)
	d.acting.Lock() // requests that get through are told to wait
	handler := d.handler(t.Context())
	for name := range d.actions() {
		for _, c := range []struct {
			host, header, value string
			want                int
		}{
			{"localhost:8080", "Origin", "http://localhost:8080", http.StatusConflict},
			{"localhost:8080", "Origin", "http://localhost:8081", http.StatusForbidden},
			{"localhost:8080", "Sec-Fetch-Site", "cross-site", http.StatusForbidden},
			{"other.test:8080", "Sec-Fetch-Site", "same-origin", http.StatusForbidden},
		} {
			w, r := httptest.NewRecorder(), httptest.NewRequest("POST", "http://"+c.host+"/demo/"+name, nil)
			r.Header.Set(c.header, c.value)
			handler.ServeHTTP(w, r)
			if w.Code != c.want {
				t.Errorf("%s with %v: status %d", name, c, w.Code)
			}
		}
	}
}
