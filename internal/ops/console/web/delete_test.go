package web

import (
	"fmt"
	"strconv"

	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// deletions runs as an operator, who may not delete, and then as the default user.
func deletions(b tab, c *cluster) {
	for i := range 40 {
		c.send("SET", fmt.Sprint("page:", i), "v")
	}
	b.js("location.hash = '#/keys?prefix=page:&key=page:1'")
	b.shows("#chosen-key", "Slot ")
	b.shows("#prefixes", "Keys: ")
	b.until("!$('[data-kind^=delete]')")

	b.js("location = a[0]", c.cli("console"))
	b.shows("#user", "default")
	deleteKey(b, c)
	deletePrefix(b, c)

	b.js("location = a[0]", c.cli("console", "--user", "li", "--password", "li-pw"))
	b.shows("#user", "li · operator")
}

// deleteKey takes a key that another node owns than the one that serves the page.
func deleteKey(b tab, c *cluster) {
	key := "page:" + hostile
	for c.router.Table().Addr(ring.SlotString(key)) == c.nodes[0].Addr {
		key += "x"
	}
	c.send("SET", key, "v")

	b.js("location.hash = '#/keys?prefix=page:&key=' + encodeURIComponent(a[0])", strconv.Quote(key))
	b.click("[data-kind=delete-key]")
	b.shows("[data-stage=confirm]", "cannot be undone", "redis-cli ", "--quoted-input DEL")
	b.inspect("delete-key")
	b.click("[data-stage=confirm] .primary")
	b.shows("[data-stage=done]", "Keys deleted: 1.")
	b.click("dialog .primary")
	b.until("!$('dialog')")

	b.shows("#chosen-key", "The key is not there")
	if !c.send("GET", key) {
		b.Error("the key is still there")
	}
}

func deletePrefix(b tab, c *cluster) {
	b.click("#lang")
	b.plan("[data-kind=delete-prefix]")
	b.shows("dialog", "将删除", "输入 page: 以确认", "ringcache delete --prefix page: --addr")
	b.click("#lang")
	b.until("$('dialog .primary').disabled")
	b.inspect("delete-prefix")

	b.fill("name", "page:")
	b.click("[data-stage=confirm] .primary")
	b.shows("[data-stage=done]", "Keys deleted: 40.")
	b.click("dialog .primary")

	b.shows("#key-list", "Keys listed: 0")
	if !c.send("GET", "page:1") || c.send("GET", "item:1") {
		b.Error("the wrong keys are gone")
	}
}
