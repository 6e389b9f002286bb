package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/ringcache/ringcache/internal/lab/proc"
)

var screenshots = flag.String("screenshots", "", "directory to save screenshots in")

// browser is a tab of headless Chromium. Its methods end the test if they fail.
type browser struct {
	*testing.T
	ctx context.Context
}

func openBrowser(t *testing.T) browser {
	options := append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.DisableGPU, chromedp.StartTimeout(3*time.Minute),
		chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true),
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"),
		chromedp.Flag("no-sandbox", os.Geteuid() == 0))
	if path, err := exec.LookPath("chromium"); err == nil {
		options = append(options, chromedp.ExecPath(path))
	}
	ctx, cancel := context.WithTimeout(context.Background(), 8*time.Minute)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewExecAllocator(ctx, options...)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewContext(ctx)
	t.Cleanup(cancel)
	err := chromedp.Do(ctx, chromedp.EmulateViewport(1280, 1040))
	if errors.Is(err, exec.ErrNotFound) {
		t.Skip("Chromium is not installed")
	}
	if err != nil {
		t.Fatalf("starting Chromium: %v", err)
	}
	return browser{t, ctx}
}

func (b browser) do(steps ...chromedp.Action[chromedp.Void]) {
	b.Helper()
	if err := chromedp.Do(b.ctx, steps...); err != nil {
		b.Fatal(err)
	}
}

// eval returns the value of a JavaScript expression, in which $ is querySelector.
func eval[T any](b browser, expression string) T {
	b.Helper()
	value, err := chromedp.Run(b.ctx, chromedp.Evaluate[T]("($ => "+expression+")(s => document.querySelector(s))"))
	if err != nil {
		b.Fatalf("%s: %v", expression, err)
	}
	return value
}

func (b browser) await(condition string) {
	b.Helper()
	err := proc.PollEach(b.ctx, 50*time.Millisecond, 90*time.Second, func(context.Context) error {
		if !eval[bool](b, "Boolean("+condition+")") {
			return fmt.Errorf("still false: %s", condition)
		}
		return nil
	})
	if err != nil {
		b.Fatalf("%v; the page says:\n%s", err, eval[string](b, "document.body.innerText"))
	}
}

// press clicks a button or switch with the mouse and waits until it has taken effect.
func (b browser) press(id string) {
	b.Helper()
	b.do(chromedp.Click(chromedp.CSS("#" + id)))
	b.await(`document.body.dataset.state == 'ready'`)
	if message := eval[string](b, `$('#error').textContent`); message != "" {
		b.Fatalf("%s: %s", id, message)
	}
}

type between [2]int

func (r between) has(n int) bool { return r[0] <= n && n <= r[1] }

// expect runs an experiment and checks the row that the page shows for the setting.
// It returns how many requests were refused or failed.
func (b browser) expect(id, setting string, queries, refused, failed between) (unanswered int) {
	b.Helper()
	b.press(id)
	row := eval[[]int](b, fmt.Sprintf(
		`[...$('#%s-results [data-setting=%q]').cells].slice(1).map(c => +c.textContent.replace(',', ''))`, id, setting))
	b.Logf("%s (%s): %d requests, %d queries, %d refused, %d failed", id, setting, row[0], row[1], row[2], row[3])
	if !queries.has(row[1]) || !refused.has(row[2]) || !failed.has(row[3]) {
		b.Errorf("want queries within %v, refusals within %v and failures within %v", queries, refused, failed)
	}
	return row[2] + row[3]
}

// linger spaces the markers in a screenshot.
func (b browser) linger(seconds int) {
	if *screenshots != "" {
		_ = proc.Pause(b.ctx, time.Duration(seconds)*time.Second) // the next step notices the end of ctx
	}
}

func (b browser) screenshot(name string) {
	b.Helper()
	if *screenshots == "" {
		return
	}
	for _, theme := range []string{"dark", "light"} {
		eval[string](b, fmt.Sprintf("document.documentElement.style.colorScheme = %q", theme))
		png, err := chromedp.Run(b.ctx, chromedp.FullScreenshot(100))
		if err == nil {
			err = os.WriteFile(filepath.Join(*screenshots, name+"-"+theme+".png"), png, 0o644)
		}
		if err != nil {
			b.Fatal(err)
		}
	}
}
