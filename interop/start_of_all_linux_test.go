package interop

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
)

const (
	// productionAwait is await-members in the production file.
	productionAwait = 20 * time.Second
	siteWorkers     = 8
	visitorsOfASite = 48
)

// webSite is an application with its visitors, who keep cookies as browsers do.
type webSite struct {
	name     string
	addr     string
	visitors []*http.Client
}

// Django and PHP keep their sessions in three nodes that run from the production file. All nodes get SIGTERM, twice.
func TestLoginsAreLostWhileAllNodesStart(t *testing.T) {
	needs(t, "/usr/bin/python3", "-c", "import django_redis")
	needs(t, "php", "--ri", "redis")

	r := newReboots(t)
	proxy := startProxy(t, freeAddr(t), r.cluster).Addr
	stock := startDjango(t, "stock Django", proxy, "django.contrib.sessions.backends.cache")
	careful := []*webSite{startDjango(t, "Django as in the manual", proxy, "sessions"), startPHP(t, proxy)}
	r.logIn(append(careful, stock)...)

	t.Log("all nodes return, one after the other")
	r.stopAll()
	r.start(0)
	r.await(waitLimit, "a page", stock.servesPages)

	// Django swallows the error and deletes the cookie, although its session is safe.
	if first := stock.ask(stock.visitors[0], "me"); first != "anonymous" {
		t.Errorf("stock Django has answered %q; correct docs/develop/frameworks.md", first)
	}
	for _, site := range careful {
		if site.logsIn(newVisitor(t)) == nil {
			t.Errorf("%s lets a visitor log in; correct docs/develop/frameworks.md", site.name)
		}
	}

	end := visitSites(careful)
	for i := 1; i < len(r.addrs); i++ {
		<-time.After(2 * time.Second)
		r.start(i)
	}
	r.settled()
	for site, seen := range end() {
		t.Logf("%s: %v", site.name, seen)
		if seen.answers["anonymous"] > 0 || seen.answers["error"] == 0 || site.loggedIn() != visitorsOfASite {
			t.Errorf("%s has %d of %d logins", site.name, site.loggedIn(), visitorsOfASite)
		}
	}
	if kept := stock.loggedIn(); kept != visitorsOfASite-1 {
		t.Errorf("stock Django has %d logins, want all but that of its one visitor", kept)
	}

	t.Log("one node never returns")
	r.stopAll()
	began := time.Now()
	r.start(0)
	r.start(1)
	r.await(waitLimit, "a page", stock.servesPages)
	refusals, timeouts := failuresAt(t, proxy)
	end = visitSites(careful)
	r.await(waitLimit, "the end of the refusals", func() error { return stock.logsIn(newVisitor(t)) })

	for site, seen := range end() {
		t.Logf("%s: %v", site.name, seen)
		if !seen.firstLogout.IsZero() && seen.firstLogout.Before(began.Add(productionAwait)) {
			t.Errorf("%s has logged a visitor out %v after the first start", site.name, seen.firstLogout.Sub(began))
		}
		if seen.answers["ann"] == 0 || seen.answers["page"] == 0 {
			t.Errorf("%s has not served its other visitors", site.name)
		}
	}

	// A worker that is blocked ends in the proxy's timeout. A busy machine may cause a few of those.
	allRefusals, allTimeouts := failuresAt(t, proxy)
	if allRefusals == refusals || allTimeouts-timeouts > (allRefusals-refusals)/10 {
		t.Errorf("%d commands were refused at once, and %d have timed out", allRefusals-refusals, allTimeouts-timeouts)
	}

	r.settled()
	r.logIn(careful...)
}

// failuresAt returns how many of these errors a proxy has given.
func failuresAt(t *testing.T, proxy string) (refusals, timeouts int) {
	c := redis.NewClient(&redis.Options{Addr: proxy, ReadTimeout: waitLimit})
	defer c.Close()

	info := c.InfoMap(t.Context(), "errorstats")
	if info.Err() != nil {
		t.Fatal(info.Err())
	}

	count := func(code string) int {
		n, _ := strconv.Atoi(strings.TrimPrefix(info.Item("Errorstats", "errorstat_"+code), "count=")) // 0 if it has no line

		return n
	}

	return count("RCSTARTING"), count("RCUNAVAILABLE")
}

// reboots is a cluster whose nodes keep their addresses and directories.
type reboots struct {
	*cluster
	addrs []string
	dir   string
}

func newReboots(t *testing.T) *reboots {
	r := &reboots{cluster: newCluster(t, ""), addrs: []string{freeAddr(t), freeAddr(t), freeAddr(t)}, dir: t.TempDir()}
	for i := range r.addrs {
		r.start(i)
	}
	r.settled()

	return r
}

func (r *reboots) start(i int) {
	r.cluster.start(r.nodes.Spec(r.addrs[i], r.addrs, "--config", "../deploy/production/ringcache.yaml",
		"--data-dir", filepath.Join(r.dir, fmt.Sprint(i)), "--admin", freeAddr(r.t)))
}

func (r *reboots) stopAll() {
	var stopped sync.WaitGroup
	for _, p := range r.procs {
		stopped.Go(func() {
			if err := p.Term(r.t.Context(), waitLimit); err != nil {
				r.t.Error(err)
			}
		})
	}

	stopped.Wait()
	r.procs = nil
}

// logIn gives sites new visitors.
func (r *reboots) logIn(sites ...*webSite) {
	for _, site := range sites {
		site.visitors = nil
		for range visitorsOfASite {
			visitor := newVisitor(r.t)
			r.await(waitLimit, "a login at "+site.name, func() error { return site.logsIn(visitor) })
			site.visitors = append(site.visitors, visitor)
		}
	}
}

// startDjango runs a site whose SESSION_ENGINE may be "sessions", the module that the manual gives.
func startDjango(t *testing.T, name, cache, engine string) *webSite {
	page, err := os.ReadFile("../docs/develop/frameworks.md")
	if err != nil {
		t.Fatal(err)
	}
	module := regexp.MustCompile("(?s)```python\n(# sessions.py.*?)```").FindSubmatch(page)
	if module == nil {
		t.Fatal("the manual has no sessions.py")
	}

	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "sessions.py"), module[1], 0o644); err != nil {
		t.Fatal(err)
	}

	site := &webSite{name: name, addr: freeAddr(t)}
	site.serve(t, "PYTHONPATH="+dir, "/usr/bin/python3", "-B", "testdata/logins_site.py", site.addr, cache, engine)

	return site
}

func startPHP(t *testing.T, cache string) *webSite {
	site := &webSite{name: "PHP", addr: freeAddr(t)}
	site.serve(t, "CACHE="+cache, fmt.Sprint("PHP_CLI_SERVER_WORKERS=", siteWorkers), "php", "-q", "-S", site.addr, "testdata/logins_site.php")

	return site
}

// serve runs a command of env in a process group of its own, which ends with the test.
func (s *webSite) serve(t *testing.T, command ...string) {
	server := exec.CommandContext(t.Context(), "env", command...)
	server.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	server.Cancel = func() error { return syscall.Kill(-server.Process.Pid, syscall.SIGKILL) }
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}

	t.Cleanup(func() { _ = server.Wait() }) // the end of the test has killed it
}

func newVisitor(t *testing.T) *http.Client {
	cookies, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}

	return &http.Client{Jar: cookies, Timeout: waitLimit}
}

// ask returns the text of a page, or "error".
func (s *webSite) ask(visitor *http.Client, path string) string {
	response, err := visitor.Get("http://" + s.addr + "/" + path)
	if err != nil {
		return "error"
	}
	defer response.Body.Close()

	text, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		return "error"
	}

	return string(text)
}

func (s *webSite) logsIn(visitor *http.Client) error {
	if s.ask(visitor, "login") != "ann" || s.ask(visitor, "me") != "ann" {
		return errors.New("the login has failed")
	}

	return nil
}

func (s *webSite) servesPages() error {
	if s.ask(http.DefaultClient, "page") != "page" {
		return errors.New("the page has failed")
	}

	return nil
}

func (s *webSite) loggedIn() (visitors int) {
	for _, visitor := range s.visitors {
		if s.ask(visitor, "me") == "ann" {
			visitors++
		}
	}

	return visitors
}

// visits is what the visitors of one site have seen.
type visits struct {
	mu          sync.Mutex
	answers     map[string]int
	firstLogout time.Time
	slowest     time.Duration
}

func (v *visits) note(answer string, took time.Duration) {
	v.mu.Lock()
	defer v.mu.Unlock()

	v.answers[answer]++
	v.slowest = max(v.slowest, took)
	if answer == "anonymous" && v.firstLogout.IsZero() {
		v.firstLogout = time.Now()
	}
}

func (v *visits) String() string {
	return fmt.Sprint(v.answers, ", the slowest in ", v.slowest.Round(time.Millisecond))
}

// visitSites lets each visitor ask for its name, and for a page without a session, twice a second until end is called.
func visitSites(sites []*webSite) (end func() map[*webSite]*visits) {
	ctx, cancel := context.WithCancel(context.Background())
	all := map[*webSite]*visits{}
	var visitors sync.WaitGroup

	for _, site := range sites {
		seen := &visits{answers: map[string]int{}}
		all[site] = seen

		for _, visitor := range site.visitors {
			visitors.Go(func() { // ends with ctx
				for ; ctx.Err() == nil; <-time.After(500 * time.Millisecond) {
					began := time.Now()
					seen.note(site.ask(visitor, "me"), time.Since(began))
					began = time.Now()
					seen.note(site.ask(http.DefaultClient, "page"), time.Since(began))
				}
			})
		}
	}

	return func() map[*webSite]*visits {
		cancel()
		visitors.Wait()

		return all
	}
}
