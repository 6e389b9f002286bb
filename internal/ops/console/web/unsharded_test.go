package web

import (
	"testing"

	"github.com/chromedp/chromedp"
)

func TestAnUnshardedClusterShowsOnePrimaryAndItsMemory(t *testing.T) {
	c := startCluster(t, 3, "--placement", "unsharded")
	c.shop(2000, 100)

	b := openTab(t)
	b.do(chromedp.Navigate(c.url + "#/nodes"))
	b.shows("main", "Role", "primary", "replica", "spare", "would only hold another replica")
	b.shows("#capacity", "/ 64")
	b.shows("#sizing", "64 MiB", "memory of the primary")
	b.inspect("unsharded")

	b.click("#lang")
	b.shows("main", "角色", "主节点", "副本节点", "备用节点")
	b.click("#lang")

	b.click(`nav a[href^="#/slots"]`)
	b.shows("#shares", "primary")
	b.do(chromedp.WaitNotPresent("#pins"))
	b.inspect("unsharded-slots")

	b.click(`nav a[href^="#/now"]`)
	b.shows("main", "primary")
	b.inspect("unsharded-now")
}
