package web

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

func TestAClassAtItsQuotaIsShown(t *testing.T) {
	c := startCluster(t, 1, "--key-classes", "logins high session:* quota=64kb")
	for i := range 100 {
		c.send("SET", fmt.Sprint("session:", i), strings.Repeat("v", 1000))
	}

	b := openTab(t)
	b.do(chromedp.Navigate(c.url + "#/nodes"))
	b.shows("#classes", "logins", "Replicas", "Keys evicted")
	b.inspect("classes")

	b.click("#lang")
	b.shows("#classes", "配额占用")
	b.click(`nav a[href^="#/now"]`)
	b.shows("main", "键类别 logins")
}
