package web

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/browser"
	"github.com/chromedp/chromedp"

	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/ops/controlclient"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// hostile is markup, shell syntax, a change of direction, and bytes that are no text.
const hostile = "</script><img src=x>'\"$(true)\u202e\x00\xff"

// TestPages goes through every screen and every change.
func TestPages(t *testing.T) {
	c := startCluster(t, 4)
	c.shop(2000, 200)
	c.send("SET", "report:"+hostile, strings.Repeat("x", 100_000))
	c.send("SET", "cart:"+hostile+strings.Repeat("long", 200), strings.Repeat("x", 300_000))
	c.on(c.nodes[1], "RING", "NOTE", "deployed "+hostile)
	c.send("SET", "sku:"+hostile, "17")
	c.load(20, func() { c.send("GET", "report:"+hostile) })
	cool := c.load(1000, func() { c.send("GET", "sku:"+hostile) })
	b := openTab(t)
	logins(b, c)
	step := func(name string, run func(tab, *cluster)) {
		t.Run(name, func(t *testing.T) {
			c := *c
			c.T = t
			b.js("($('dialog')?.close(), document.activeElement.blur())")
			run(tab{t, b.ctx}, &c)
		})
	}
	step("charts", charts)
	step("hot", hotKeys)
	cool()
	step("nodes", nodes)
	step("large", largeValues)
	step("why", why)
	step("keys", browse)
	step("delete", deletions)
	step("database", database)
	step("grace", grace)
	c.whole = time.Now()
	step("moves", moves)
	step("incident", incident)
}

func logins(b tab, c *cluster) {
	b.do(chromedp.Navigate(strings.TrimSuffix(c.url, "console/") + "#/slots"))
	b.shows("#shares", c.nodes[3].Addr)
	b.until("$('#pins') && !$('[data-kind]')")
	b.click("#enter")
	b.fill("user", "chen", "password", "wrong")
	b.click("#login .primary")
	b.shows("#login", "Wrong user or password")
	b.shows("#login .command", "ringcache console --addr "+c.nodes[0].Addr)
	b.inspect("login")
	b.fill("password", "chen-pw")
	b.click("#login .primary")
	b.shows("#user", "chen · viewer")
	b.until("$('#pins') && !$('[data-kind]') && !document.cookie")
	data, err := controlclient.NewClient(respclient.Options{}, c.nodes[0].Addr) // one connection, which stays logged in
	check(b.T, err)
	defer data.Close()
	require := func(password string) {
		_, err := data.Ask(b.ctx, "CONFIG", "SET", "requirepass", password)
		check(b.T, err)
	}
	require("closed")
	b.click("#logout")
	b.until("$('main #login') && !$('nav, table')")
	b.screenshot("closed")
	require("")
	b.js("location = a[0]", c.cli("console", "--user", "li", "--password", "li-pw"))
	b.shows("#user", "li · operator")
	b.until("location.hash == '#/now' && $('.curves')")
	b.inspect("now")
	asked := b.js(`(async () => {
		const pause = ms => new Promise(done => setTimeout(done, ms)), real = fetch
		let pictures = 0
		Object.defineProperty(document, 'hidden', { value: true, configurable: true })
		window.fetch = (url, options) => (pictures += url.includes('since='), real(url, options))
		await pause(1500)
		window.fetch = real
		delete document.hidden
		document.dispatchEvent(new Event('visibilitychange'))
		return pictures
	})()`)
	if asked != "0" {
		b.Errorf("a hidden page asked %s times", asked)
	}
}

// cellOf is the text of a cell. Its arguments are an element around the table, the row's first cell and the column.
const cellOf = `([...document.querySelectorAll(a[0] + ' tr')].find(row => row.cells[0].textContent == a[1])
	?.querySelector('[data-label="' + a[2] + '"]').textContent ?? '')`

func nodes(b tab, c *cluster) {
	b.press("2")
	b.click("#growth button")
	b.shows("#growth", "of all keys")
	b.until("parseInt("+cellOf+") > 0", "#by-command", "GET", "Calls/s")
	b.until("parseInt("+cellOf+".replace(',', '')) >= 2000", "#by-command", "SET", "Calls") // no node alone has had so many
	b.inspect("nodes")
	b.do(chromedp.EmulateViewport(420, 900))
	b.click("th button")
	b.until("$('[aria-sort=descending]')")
	b.do(chromedp.EmulateViewport(1440, 900))
	b.press("jjk")
	rowsKeepTheFocusWhenTheyChangePlaces(b)
	b.press("\r")
	b.shows("h1", "Nodes / 127.0.0.1:")
	b.js("location.hash = '#/nodes?node=' + a[0]", c.router.Table().Addr(ring.SlotString("report:"+hostile)))
	b.shows("#commands", "SET", "<img src=x>", `\x00\xff`, "order-svc", "98 KiB")
	b.shows("#by-command", "GET", "SET")
	b.shows("main .facts", "Uptime")
	b.inspect("node")
}

// rowsKeepTheFocusWhenTheyChangePlaces turns the order round with the focus on each row in turn, as live figures may at any moment.
func rowsKeepTheFocusWhenTheyChangePlaces(b tab) {
	b.Helper()

	lost := b.js(`(async () => {
		const chosen = document.activeElement
		let lost = 0
		for (const row of $('main tbody').querySelectorAll('[data-row]')) {
			row.focus()
			for (let turn = 0; turn < 2; turn++) {
				$('th button').click()
				await new Promise(done => setTimeout(done))
			}
			lost += (document.activeElement != row)
		}
		chosen.focus()
		return lost
	})()`)
	if lost != "0" {
		b.Errorf("%s rows lost the focus", lost)
	}
}

func largeValues(b tab, _ *cluster) {
	b.press("5")
	b.shows("#refused", "cart:</script>", "order-svc", "293 KiB")
	b.change("[data-kind=scan]")
	b.shows("#sizes", "report:", "98 KiB")
	b.shows(".headline .command", "ringcache cluster max-value 1mb --addr ", " --user li")
	b.shows(".headline", "RINGCLI_PASSWORD")
	b.inspect("large")
}

func why(b tab, c *cluster) {
	b.press("5")
	b.click("#sizes a")
	b.shows(".headline", "It is there now", "98 KiB")
	c.send("SET", "gone", "v")
	c.send("DEL", "gone")
	b.press("/")
	b.until("document.activeElement.name == 'find'")
	b.fill("find", "gone")
	b.press("\r")
	b.shows(".headline", "A client deleted it")
	b.inspect("why")
	b.fill("key", "\u202e"+strings.Repeat("x", 300))
	b.click(".picker .primary")
	b.shows(".headline", `\u202e`+strings.Repeat("x", 197)+"…")
}

// plan opens a change and fills in its form.
func (b tab) plan(button string, fields ...string) {
	b.Helper()
	b.click(button)
	if len(fields) > 0 {
		b.fill(fields...)
		b.click("[data-stage=plan] .primary")
	}
	b.shows("[data-stage=confirm]", "ringcache ")
}

// confirm carries a plan out, and returns the command that undoes it.
func (b tab) confirm(stage string) (undo string) {
	b.Helper()
	b.click("[data-stage=confirm] .primary")
	b.shows("[data-stage=done], [data-stage=" + stage + "]")
	undo = b.js("$('dialog code')?.textContent")
	b.click("dialog .primary")
	b.until("!$('dialog')")
	return undo
}

func (b tab) change(button string, fields ...string) (undo string) {
	b.Helper()
	b.plan(button, fields...)
	return b.confirm("watch")
}

func hotKeys(b tab, c *cluster) {
	b.press("4")
	b.shows(".headline", "sku:</script>", `\u202e`, "waits for you")
	b.click("#keys tr:has(.warning) a")
	b.inspect("hot")
	b.plan(".headline [data-kind=rule-set]")
	b.shows("dialog", "sku:* auto")
	b.click("dialog .close")
	b.until("!$('dialog')")
	for _, step := range [][2]string{{"approve", "announced"}, {"cool", "held back"}, {"pin", "pinned"}} {
		b.change(".headline [data-kind=hot-" + step[0] + "]")
		b.shows(".headline h2", step[1])
	}
	b.change(".headline [data-kind=hot-unpin]")
	undo := b.change(".headline [data-kind=hot-never]")
	b.shows("#rules tr:has([data-kind=rule-remove])", "<img", "never")
	c.shell(undo)
	b.plan("#rules .head button", "keys", "sku:</*", "mode", "auto", "reads", "200")
	b.shows("dialog table", "sku:")
	b.inspect("rule")
	b.confirm("done")
	b.shows("#rules tr:has([data-kind=rule-remove])", "sku:</*", "automatic")
	undo = b.change("[data-kind=rule-remove]")
	b.until("!$('[data-kind=rule-remove]')")
	c.shell(undo)
	b.shows("#done", "rule removed", "by user “li”")
}

func moves(b tab, c *cluster) {
	b.press("3")
	undo := b.change("[data-kind=rate]", "keys", "20000")
	b.shows("#running", "20,000 keys/s")
	c.shell(undo)
	b.change("[data-kind=pause]")
	b.click("#lang")
	b.click("#pins [data-kind=pin]")
	b.fill("slots", "99999")
	b.click("[data-stage=plan] .primary")
	b.shows("dialog .failure", "槽号无效")
	b.screenshot("error-zh")
	b.click("dialog .close")
	b.click("#lang")
	b.until("!$('dialog')")
	b.plan("#pins [data-kind=pin]", "slots", "1000-2999", "node", c.nodes[1].Addr)
	c.cli("cluster", "pin", "9000", c.nodes[0].Addr)
	b.click("[data-stage=confirm] .primary")
	b.shows("dialog", "This is a new one")
	b.confirm("watch")
	b.shows("#running", "takes keys from", "paused")
	b.shows("#pins", "1000-2999")
	b.until("$('#map :not([hidden]) > .importing')")
	b.inspect("slots")
	// A time at which every node has recorded the move.
	b.until(`(window.moving = Date.now(), await Promise.all(['map?by=state&', 'picture?', 'view?', 'big?'].map(async q => (await fetch('api/' + q + 'at=' + moving)).json()))
		.then(([map, picture, view, big]) => /^[0-4]+$/.test(map.cells) && map.cells.includes('2') && view.pins?.length == 2 && big.by_size?.[0]?.size > 90000 &&
			 picture.changes.some(c => c.paused)))`)
	b.change("[data-kind=resume]")
	b.change("#pins [data-kind=unpin]")
	b.until("!$('#pins').textContent.includes('1000-')")
	b.click("#map [value=bytes]")
	b.click("#map td a")
	b.shows("#slot", fmt.Sprint("Slot ", ring.SlotString("report:"+hostile)))
	b.change("#shares [data-kind=weight]", "weight", "1.25")
	b.shows("#shares", "1.25")
	c.cli("cluster", "wait")
	b.plan("#shares tr:last-child [data-kind=drain]")
	b.until("$('dialog .primary').disabled")
	b.do(chromedp.EmulateViewport(1360, 600))
	b.until("$('dialog .primary').getBoundingClientRect().bottom < $('dialog').getBoundingClientRect().bottom")
	b.screenshot("drain-low")
	b.inspect("drain")
	b.fill("name", c.nodes[3].Addr)
	b.confirm("done")
	b.shows("#reports", "drain "+c.nodes[3].Addr+"li", "unpin")
	b.screenshot("slots-after")
}

func incident(b tab, c *cluster) {
	dead := c.nodes[2]
	dead.Kill()
	b.press("1")
	b.shows("h1", dead.Addr, "is out")
	b.until("$('.curve:nth-child(2)[data-series=hit_ratio] .flag.death')")
	b.shows(".totals", "Hit ratio")
	b.do(chromedp.EmulateViewport(1360, 900))
	b.until("$('header').offsetHeight < 60 && $('nav').scrollWidth <= $('nav').clientWidth")
	b.screenshot("now-laptop")
	b.inspect("now-out")
	b.click("#lang")
	b.shows("h1", "下线")
	b.click("#lang")
	file := b.download("#save")

	b.press("6")
	b.shows("#events", "deployed </script>", "taken for dead", "limited to 20,000 keys")
	b.js("location.hash = '#/past?at=' + a[0]", c.whole.UnixMilli())
	b.until("$('#live') && !$('.headline h1').textContent.includes('is out')")
	b.inspect("past")
	b.press("3")
	b.shows("#shares", dead.Addr, c.nodes[3].Addr)
	b.js("location.hash = '#/slots?at=' + moving")
	b.shows("#running", "takes keys from", "paused")
	b.shows("#pins", "1000-2999")
	b.until("$('#map :not([hidden]) > .importing') && !$('#map :not([hidden]) > :is(.silent, .unknown)')") // although two nodes are gone
	b.until("!$('[data-kind]') && !$('#shares').textContent.includes('1.25')")
	b.inspect("past-slots")
	b.click("#map [value=owner]")
	b.shows("#map .legend", dead.Addr, c.nodes[3].Addr)
	b.click("#map [value=bytes]")
	b.shows("#map table", "KiB")
	b.screenshot("past-bytes")
	b.press("5")
	b.shows("#refused", "cart:</script>")
	b.shows("#sizes", "report:", "98 KiB")
	b.inspect("past-large")
	b.click("#live")
	b.shows(".live")

	c.nodes[0].Kill()
	b.shows(".stale #offline", c.nodes[1].Addr)
	b.screenshot("offline")
	b.do(chromedp.Navigate(b.js("[...document.querySelectorAll('#offline a')].find(link => link.text == a[0]).href", c.nodes[1].Addr)))
	b.shows("footer", c.nodes[1].Addr)

	c.nodes[1].Kill()
	b.do(chromedp.Navigate("file://" + file))
	b.shows("main", "saved incident", dead.Addr+" is out")
	for key, text := range map[string]string{"2": "Side by side", "3": "Pinned slots", "4": "pay:*", "5": "Largest values", "6": "deployed </script>"} {
		b.press(key)
		b.shows("main", text)
	}
}

func (b tab) download(button string) (path string) {
	dir := b.TempDir()
	_, err := chromedp.CallBrowser(b.ctx, browser.SetDownloadBehavior, browser.SetDownloadBehaviorParams{Behavior: "allow", DownloadPath: dir})
	check(b.T, err)
	b.click(button)
	check(b.T, proc.Poll(b.ctx, time.Minute, func(context.Context) error {
		if found, _ := filepath.Glob(filepath.Join(dir, "incident-shop-*.html")); len(found) > 0 {
			path = found[0]
		}
		_, err := os.Stat(path)
		return err
	}))
	return path
}

func TestCopiesAndVersions(t *testing.T) {
	c := startCluster(t, 2)
	c.shop(500, 200)

	b := openTab(t)
	b.do(chromedp.Navigate(c.url))
	b.shows(".totals", "100% have a replica", "100% of hits have a replica")

	b.follow("nav", "Nodes")
	b.shows("main", "Version v")
	for column, pattern := range map[string]string{"Replicated": "^100%", "Uptime": `^\d+ (s|min)`, "Version": "^v"} {
		b.until(cellOf+".match(a[3])", "main", c.nodes[1].Addr, column, pattern)
	}
	b.inspect("copies")

	b.follow("main table", c.nodes[1].Addr)
	b.click("#lang")
	b.shows("main", "100% 有副本", "100% 的命中有副本", "版本")
}

func TestBothSidesOfALink(t *testing.T) {
	if os.Getenv("RINGCACHE_LONG") == "" {
		t.Skip("waits for a link to time out: make console-test")
	}
	east, west := startCluster(t, 2), startCluster(t, 3)
	east.cli("cluster", "link", "add", "west", west.nodes[0].Addr, "--skip", "none")
	west.cli("cluster", "link", "add", "east", east.nodes[0].Addr, "--skip", "none")
	east.shop(1000, 200)
	b := openTab(t)
	b.do(chromedp.Navigate(east.url))
	b.shows(".link", "Link to west up", "2 / 2", "3 / 3", "%")
	b.screenshot("link")
	west.cli("cluster", "link", "pause", "east")
	b.shows(".link tbody tr:last-child", "paused")
	t.Logf("west is killed at %s, after this:\n%s", time.Now().Format(time.TimeOnly), east.cli("cluster", "link", "status"))
	for _, p := range west.nodes {
		p.Kill()
	}
	east.send("DEL", "item:1")
	b.shows("main", "The link to cluster west is down", "0 / 3")
	b.inspect("link-down")
	b.click("#lang")
	b.shows(".link", "与 west 的链路 中断", "本集群", "拒绝连接")
}

// TestFaults lets a cluster learn what is usual, injects a fault, and reads the sentence.
func TestFaults(t *testing.T) {
	if os.Getenv("RINGCACHE_LONG") == "" {
		t.Skip("takes minutes: make console-test")
	}
	for _, f := range []struct {
		name, says string
		inject     func(*cluster, *proc.Process)
	}{
		{"kill", "is out", func(_ *cluster, p *proc.Process) { p.Kill() }},
		{"freeze", "is out", func(c *cluster, p *proc.Process) {
			_, err := p.Freeze()
			check(c.T, err)
		}},
		{"fill", "evict", func(c *cluster, p *proc.Process) {
			tag, value := c.keyAt(p), strings.Repeat("x", 20_000)
			c.load(500, func() { c.send("SET", fmt.Sprint(tag, rand.Int()), value) })
		}},
		{"heat", "key", func(c *cluster, p *proc.Process) {
			key := c.keyAt(p)
			c.send("SET", key, "17")
			c.load(2000, func() { c.send("GET", key) })
		}},
	} {
		t.Run(f.name, func(t *testing.T) {
			t.Parallel()
			c := startCluster(t, 4)
			b, victim := openTab(t), c.nodes[1+rand.N(3)]
			b.do(chromedp.Navigate(c.url))
			c.shop(12_000, 600)
			check(t, proc.Pause(t.Context(), 35*time.Second))
			began := time.Now()
			t.Logf("%s %s at %s", f.name, victim.Addr, began.Format("15:04:05.0"))
			f.inject(c, victim)
			b.shows("h1", victim.Addr)
			t.Logf("after %.1f s: %s", time.Since(began).Seconds(), b.js("$('h1').textContent"))
			b.shows(".headline:has(.steps)", f.says)
			if *shots != "" {
				check(t, proc.Pause(t.Context(), 9*time.Second)) // for the consequences
				b.screenshot("fault-" + f.name)
			}
		})
	}
}

func (c *cluster) keyAt(p *proc.Process) string {
	for i := 88121; ; i++ {
		if key := fmt.Sprintf("sku:{%d}:stock", i); c.router.Table().Addr(ring.SlotString(key)) == p.Addr {
			return key
		}
	}
}
