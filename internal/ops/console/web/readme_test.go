package web

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"regexp"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

var (
	picture = flag.String("picture", "", "prefix of the README's pictures, one for each language")
	calm    = flag.Duration("calm", 30*time.Second, "time in those pictures before and after the join")
)

// TestPictureOfAJoin does what the README begins with, and photographs the console.
func TestPictureOfAJoin(t *testing.T) {
	if *picture == "" {
		t.Skip("takes over a minute: make console-picture")
	}
	var group proc.Group
	t.Cleanup(group.Close)
	const port = 7001 // as in the README
	dev, err := group.Start(t.Context(), proc.Spec{Binary: *binary, Addr: local(port), Args: []string{"dev", "--demo"}})
	check(t, err)
	var link string
	check(t, proc.Poll(t.Context(), time.Minute, func(context.Context) error {
		link = regexp.MustCompile(`http://\S+`).FindString(dev.Log())
		if link == "" {
			return errors.New("dev has printed no link")
		}
		return nil
	}))
	check(t, proc.Pause(t.Context(), *calm))
	_, err = group.Start(t.Context(), proc.Spec{Binary: *binary, Addr: local(port + 3), Args: []string{"serve", "--addr", local(port + 3),
		"--seeds", local(port), "--cluster-name", fmt.Sprint("dev-", port), "--max-memory", "128mb", "--data-dir", t.TempDir()}})
	check(t, err)
	if out, err := proc.Output(t.Context(), *binary, "cluster", "wait", "--healthy", "--nodes", "4", "--timeout", "5m", "--addr", local(port)); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	check(t, proc.Pause(t.Context(), *calm))

	b := openTab(t)
	b.do(chromedp.EmulateViewport(1280, 650), chromedp.Navigate(link))
	b.until("$('[data-series=hit_ratio] .flag.join') && !$('[aria-busy]')")
	for _, suffix := range []string{".png", ".zh.png"} {
		b.js("new Promise(done => setTimeout(done, 500))")
		png, err := chromedp.Run(b.ctx, chromedp.CaptureScreenshot())
		check(t, err)
		check(t, os.WriteFile(*picture+suffix, png, 0o644))
		b.click("#lang")
	}
	t.Log(dev.Log())
}
