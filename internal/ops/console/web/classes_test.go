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

func TestAClassThatMatchesNoKeyIsShownWithAWarning(t *testing.T) {
	c := startCluster(t, 1, "--key-classes", "logins high session:*")
	c.send("SET", "sess:1", "v")

	b := openTab(t)
	b.do(chromedp.Navigate(c.url + "#/nodes"))
	b.shows("#classes", "logins matches no key")
	b.do(chromedp.WaitVisible("#classes .sign.warning"))

	c.send("SET", "session:1", "v")
	b.do(chromedp.WaitVisible("#classes .sign.ok"))
}
