package web

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

var (
	shots    = flag.String("screenshots", "", "directory for screenshots of every screen in both languages, themes and widths")
	only     = flag.String("only", "", "pattern of the screenshots to take")
	patience = flag.Duration("patience", time.Minute, "how long a page may take to show something")
	axe      = flag.String("axe", "", "path of axe.min.js, to audit every screen")
)

// tab is a page in headless Chromium. An exception or a report of the CSP fails the test.
type tab struct {
	*testing.T
	ctx context.Context
}

func openTab(t *testing.T) tab {
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.StartTimeout(3*time.Minute), chromedp.DisableGPU, chromedp.Flag("no-sandbox", os.Geteuid() == 0),
		chromedp.Flag("accept-lang", "de,en"), chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"))
	limit, cancel := context.WithTimeout(context.Background(), 15*time.Minute)
	browser, closeBrowser := chromedp.NewExecAllocator(limit, options...)
	ctx, closeTab := chromedp.NewContext(browser)
	var listening sync.WaitGroup
	t.Cleanup(func() {
		closeTab()
		closeBrowser()
		cancel()
		listening.Wait()
	})
	b := tab{t, ctx}
	err := chromedp.Do(ctx, chromedp.EmulateViewport(1440, 900))
	if errors.Is(err, exec.ErrNotFound) {
		t.Skip("Chromium is not installed")
	}
	check(t, err)
	messages := chromedp.Console(ctx)
	listening.Go(func() {
		for m, err := range messages {
			if err == nil && (m.Type == "error" || m.Type == chromedp.ConsoleException) && !strings.HasPrefix(m.Text, "Failed to load resource") {
				t.Errorf("the browser reports: %s", m.Text)
			}
		}
	})
	return b
}

func (b tab) do(steps ...chromedp.Action[chromedp.Void]) {
	b.Helper()
	check(b.T, chromedp.Do(b.ctx, steps...))
}

// js evaluates an expression, in which $ is querySelector and a holds the arguments.
func (b tab) js(expression string, args ...any) string {
	b.Helper()
	encoded, _ := json.Marshal(args)
	script := fmt.Sprintf("(async ($, a) => String(await (%s)))(s => document.querySelector(s), %s)", expression, encoded)
	value, err := chromedp.Run(b.ctx, chromedp.Evaluate[string](script, chromedp.EvalAwaitPromise))
	check(b.T, err)
	return value
}

func (b tab) until(condition string, args ...any) {
	b.Helper()
	for deadline := time.Now().Add(*patience); b.js("!!("+condition+")", args...) != "true"; {
		if time.Now().After(deadline) {
			b.screenshot("failure")
			b.Fatalf("still false: %s with %q; the page says:\n%s", condition, args, b.js(`($("dialog") ?? $("main") ?? document.body).innerText.replace(/\s+/g, " ")`))
		}
		check(b.T, proc.Pause(b.ctx, 80*time.Millisecond))
	}
}

// shows waits until an element has all these texts.
func (b tab) shows(selector string, texts ...string) {
	b.Helper()
	b.until("$(a[0]) && (a[1] ?? []).every(text => $(a[0]).textContent.includes(text))", selector, texts)
}

// click needs no coordinates, which live figures would shift.
func (b tab) click(selector string) {
	b.Helper()
	b.until("$(a[0])?.checkVisibility() && !$(a[0]).disabled && !$(a[0]).click()", selector)
}

// follow waits for a link with this text inside an element, and clicks it. The parts of a page load
// independently, so one that is shown says nothing about another.
func (b tab) follow(within, text string) {
	b.Helper()
	const link = "[...document.querySelectorAll(a[0] + ' a')].find(link => link.text.includes(a[1]))"
	b.until("(link => link && !link.click())("+link+")", within, text)
}

func (b tab) press(keys string) { b.do(chromedp.KeyEvent(keys)) }

// fill takes pairs of a field's name and its value.
func (b tab) fill(pairs ...string) {
	b.Helper()
	for i := 0; i < len(pairs); i += 2 {
		b.until("$(a[0]) && ($(a[0]).value = a[1], $(a[0]).dispatchEvent(new Event('input')))", "[name="+pairs[i]+"]", pairs[i+1])
	}
}

func (b tab) screenshot(name string) {
	if *shots != "" && regexp.MustCompile(*only).MatchString(name) {
		png, err := chromedp.Run(b.ctx, chromedp.FullScreenshot(100))
		check(b.T, err)
		check(b.T, os.WriteFile(filepath.Join(*shots, name+".png"), png, 0o644))
	}
}

// inspect checks what holds for every screen. With the flags it does so in each language,
// theme and width, takes screenshots and runs axe.
func (b tab) inspect(name string) {
	b.Helper()
	b.until("!$('[aria-busy]')")
	for _, width := range []int64{420, 1440} {
		b.do(chromedp.EmulateViewport(width, 900))
		if fault := b.js(`document.documentElement.scrollWidth > a[0] ? 'is too wide' : $('img') ? 'has markup from a key' :
			document.body.textContent.match(/undefined|NaN|\[object|\u202e|\0/) ?? ''`, width); fault != "" {
			b.Errorf("%s at %d pixels: %q", name, width, fault)
		}
		if *shots == "" && *axe == "" {
			continue
		}
		for i, next := range []string{"#lang", "#theme", "#lang", "#theme"} {
			variant := fmt.Sprintf("%s-%s-%d", name, []string{"en-light", "zh-light", "zh-dark", "en-dark"}[i], width)
			b.screenshot(variant)
			if *axe != "" && (i == 0 && width == 1440 || i == 2 && width == 420) {
				b.audit(variant)
			}
			b.click(next)
			b.js("new Promise(done => requestAnimationFrame(() => setTimeout(done, 20)))")
		}
	}
}

func (b tab) audit(name string) {
	if b.js("typeof axe") == "undefined" {
		_, err := chromedp.Run(b.ctx, chromedp.Evaluate[bool](readFile(b.T, *axe)+";true"))
		check(b.T, err)
	}
	if found := b.js(`(await axe.run({preload: false, resultTypes: ['violations']})).violations.map(v => v.impact + ' ' + v.id + ': ' + v.nodes[0].html + v.nodes[0].failureSummary).join('\n')`); found != "" {
		b.Errorf("axe on %s: %s", name, found)
	}
}
