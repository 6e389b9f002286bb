package web

import (
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/ops/controlclient"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// database follows the advice for a prefix that stampedes, and undoes that.
func database(b tab, c *cluster) {
	const key = "<page>:1"
	plain, err := controlclient.NewClient(respclient.Options{}, c.router.Table().Addr(ring.SlotString(key))) // a router's misses are not counted
	check(b.T, err)
	defer plain.Close()
	for _, words := range append(slices.Repeat([][]string{{"GET", key}}, 300), slices.Repeat([][]string{{"SET", key, "v"}}, 300)...) {
		_, err := plain.Ask(b.ctx, words...)
		check(b.T, err)
	}
	b.press("1")
	b.shows("main", "Stampede: <page>:* sends") // the headline, unless a busy machine has given history an incident
	b.inspect("stampede")
	b.press("8")
	b.shows(".headline", "<page>:* caused", "of them duplicates", "read timeout", "collapse=", "' --addr "+c.nodes[0].Addr+" --user li")
	b.inspect("database")
	b.plan(".headline [data-kind=protect-set]")
	b.shows("dialog", "Loads saved")
	b.inspect("database-rule")
	b.confirm("done")
	b.shows("#protections", "<page>:*", "collapse=")
	b.change("#protections tbody [data-kind=protect-set]", "jitter", "5%")
	b.shows("#protections", "collapse=", "jitter=5%")
	b.click("#lang")
	b.click("#protections .head button")
	b.fill("keys", "row:*", "holdoff", "2")
	b.click("[data-stage=plan] .primary")
	b.shows("dialog .failure", "带单位")
	b.click("dialog .close")
	b.until("!$('dialog')")
	b.screenshot("database-zh")
	b.click("#lang")
	undo := b.change("[data-kind=protect-remove]")
	b.shows("#protections", "No rules")
	c.shell(undo)
	b.shows("#protections", "jitter=5%")
}

// grace sets the option, declares an outage in English, and ends it in Chinese.
func grace(b tab, c *cluster) {
	plain, err := controlclient.NewClient(respclient.Options{}, c.router.Table().Addr(ring.SlotString("row")))
	check(b.T, err)
	defer plain.Close()

	b.press("8")
	b.change("#protections .head button", "keys", "{row}:*", "collapse", "100ms", "grace", "10m")
	b.shows("#protections", "grace=10m when=outage")

	ask := func(words ...string) { _, _ = plain.Ask(b.ctx, words...) } // a failure shows below

	// Setting the rule again at the owner spares the wait until it gets there.
	ask("RING", "PROTECT", "SET", "{row}:* collapse=100ms grace=10m when=outage")
	keys := []string{"{row}:1", "{row}:2", "{row}:3"}
	for _, key := range keys {
		ask("GET", key)
		ask("SET", key, "v", "PX", "1000")
	}

	stop := proc.Watch(b.ctx, 50*time.Millisecond, func() { ask(append([]string{"MGET"}, keys...)...) })
	defer stop()

	b.change("[data-kind=outage]", "keys", "{row}:*", "lasts", "10m")
	b.shows("main", "li has declared a database outage for {row}:* until", "readers of {row}:* get expired values", "past its TTL")
	b.inspect("grace")

	b.click("#lang")
	b.shows("main", "li 已宣告数据库故障", "正在得到过期的值", "超出 TTL")
	b.click("[data-kind=outage]")
	b.fill("lasts", "30")
	b.click("[data-stage=plan] .primary")
	b.shows("dialog .failure", "带单位")
	b.screenshot("grace-form")
	b.click("dialog .close")
	b.until("!$('dialog')")
	b.change("[data-kind=outage-end]")
	b.until("!$('[data-kind=outage-end]')")
	b.click("#lang")

	c.on(c.nodes[0], "RING", "PROTECT", "REMOVE", "{row}:*")
	b.until("!$('main').textContent.includes('expired values')")
}
