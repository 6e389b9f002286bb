package web

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

func TestAFullClusterOffersCompressionAndShowsTheSaving(t *testing.T) {
	c := startCluster(t, 1, "--max-memory", "16mb")
	fill := func() {
		for i := range 3000 {
			c.send("SET", fmt.Sprint("<page>:", i), strings.Repeat(fmt.Sprintf("<td>%d</td>", i), 500))
		}
	}
	fill()

	b := openTab(t)
	b.do(chromedp.Navigate(c.url + "#/nodes"))
	b.shows("#compression", "times as many would fit", "<page>:* takes", "ringcache compress --addr")
	b.inspect("compression-advice")

	c.cli("compress", "set", "<page>:*")
	fill() // the node may have evicted for its heap meanwhile, and compresses nothing below 7/8 of its memory
	b.shows("#compression", "Compression saves", "<page>:*", "→")
	b.click("#lang")
	b.shows("#compression", "压缩节省了")
	b.inspect("compression")
}
