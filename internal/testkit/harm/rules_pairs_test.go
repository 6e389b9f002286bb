package harm

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/testkit/clustertest"
)

const (
	// sceneLasts is for how long requests begin.
	sceneLasts = 12 * time.Second
	// followAdvice stands for the rules that the product offers after it has watched the application.
	followAdvice = "advice"
	// preferLatency is the same with yield=on where callers share a connection, as the manual suggests.
	preferLatency = "advice for latency"
)

func TestRulesDoNoHarm(t *testing.T) {
	protections := []string{
		followAdvice, "collapse=500ms", "collapse=500ms slow=5s", "early=on", "overtaken=2s", "holdoff=2s", "jitter=10%",
		"collapse=500ms early=on overtaken=2s jitter=10%",
	}
	if testing.Short() {
		protections = protections[:1]
	}

	for seed := range seedCount(1, 3, 36) {
		control := runSite(t, seed, "")
		for _, protection := range protections {
			t.Run(fmt.Sprintf("seed %d/%s", seed, protection), func(t *testing.T) {
				protected := runSite(t, seed, protection)
				protected.compare(t, control)

				// No protection at all would pass the rest. One connection stops waiting where that stalls it.
				collapses := protection == followAdvice || strings.Contains(protection, "collapse")
				with := protected.scenes[0].loads.Load()
				without := control.scenes[0].loads.Load()
				if collapses && protected.client.style != oneForAll && with >= without {
					t.Errorf("popular pages were loaded %d times, and %d times without a rule", with, without)
				}
			})
		}
	}
}

// compare judges each habit by itself, or the loads that a rule saves for one would hide those that it
// adds for another. Only where all callers wait on one connection do the loads count together: a wait
// for one key delays the fills of all others there, as the manual says.
func (a *site) compare(t *testing.T, control *site) {
	rules := strings.Join(a.rules, "; ")
	t.Logf("%s: %s", a.client.style, rules)
	together := a.client.style == oneForAll && strings.Contains(rules, "collapse")

	var with, without tally
	var reloads int64
	for i, s := range a.scenes {
		other := control.scenes[i]
		with.requests.Add(s.requests.Load())
		with.loads.Add(s.loads.Load())
		without.requests.Add(other.requests.Load())
		without.loads.Add(other.loads.Load())

		allowed := s.reloads(rules, other)
		reloads += allowed
		if together {
			allowed = s.loads.Load()
		}
		for _, harm := range harms(&s.tally, &other.tally, allowed) {
			t.Errorf("%s: %s", a.habits[i].name, harm)
		}
	}

	t.Logf("%d loads, and %d without a rule", with.loads.Load(), without.loads.Load())
	for _, harm := range harms(&with, &without, reloads) {
		t.Error(harm)
	}
}

// site is an application on a stock client.
type site struct {
	t                 *testing.T
	client            *stockClient
	prefix, separator string // of its keys
	timeout           time.Duration
	rules             []string
	advised           bool
	loaded            map[string]bool // patterns of the keys that an operator would give rules to
	scenes            []*scene
	habits            []habit
	workers           chan struct{} // holds one value for each that is busy; nil: there are enough
}

func runSite(t *testing.T, seed int, protection string) *site {
	return runHabits(t, seed, protection, habits, 0)
}

// runHabits runs an application with so many blocking workers, or with any number for 0.
func runHabits(t *testing.T, seed int, protection string, habits []habit, workers int) *site {
	naming := [][2]string{{":1:", "_"}, {"", ":"}, {"shop_database_shop_cache:", "_"}, {"shop:1:", ":"}}[seed%4]
	a := &site{prefix: naming[0], separator: naming[1], timeout: time.Second, loaded: map[string]bool{}}

	synctest.Test(t, func(t *testing.T) {
		sim := clustertest.NewSim(t)
		defer sim.Close()
		sim.Net.Latency(0)
		sim.Add("a")
		sim.Settled(0, 1, 2, 3)

		a.habits = habits
		if workers > 0 {
			a.workers = make(chan struct{}, workers)
		}

		a.t = t
		a.client = &stockClient{t: t, sim: sim, style: []connections{perRequest, perCommand, oneForAll}[seed%3]}
		a.client.give(a.client.take())
		a.draw(seed, 0)
		a.protect(protection)
		a.draw(seed, 1)
		a.play()
	})
	return a
}

func (a *site) ask(into any, args ...string) {
	if err := controlapi.Read(a.client.sim.Do("a", args...), into); err != nil {
		a.t.Fatal(err)
	}
}

// protect sets the rules, and the timeout that the product names for them.
func (a *site) protect(protection string) {
	switch protection {
	case "":
	case followAdvice, preferLatency:
		a.advised = true
		a.play()
		var p controlapi.Protection
		a.ask(&p, "RING", "PROTECTION")
		for _, row := range p.Prefixes {
			if protection == preferLatency && a.client.style == oneForAll && strings.Contains(row.Advice, "collapse=") {
				row.Advice += " yield=on"
			}
			if row.Advice != "" {
				a.rules = append(a.rules, row.Advice)
			}
		}
		a.ask(new(string), "FLUSHALL")
	default:
		for pattern := range a.loaded {
			a.rules = append(a.rules, pattern+" "+protection)
		}
	}

	for _, rule := range a.rules {
		var trial struct {
			TimeoutMS int64 `json:"timeout_ms"`
		}
		a.ask(&trial, "RING", "PROTECTION", "TRY", rule)
		a.timeout = max(a.timeout, time.Duration(trial.TimeoutMS)*time.Millisecond)
		a.ask(new(string), "RING", "PROTECT", "SET", rule)
	}
}

func (a *site) draw(seed, round int) {
	a.scenes = nil
	for i, h := range a.habits {
		s := &scene{site: a, Rand: rand.New(rand.NewPCG(uint64(seed), uint64(round*len(habits)+i)))}
		h.draw(s)
		a.scenes = append(a.scenes, s)
	}
}

func (a *site) play() {
	<-time.After(time.Until(time.Now().Truncate(time.Second).Add(time.Second))) // deadlines round alike in both runs
	var wg sync.WaitGroup
	for _, s := range a.scenes {
		for _, act := range s.acts {
			wg.Go(act)
		}
	}
	wg.Wait()
}

// scene is the requests of one habit, and what they have felt.
type scene struct {
	*site
	*rand.Rand
	tally
	acts  []func()
	times timings

	lives      int64 // of values that expire
	updates    int64
	ownDeletes atomic.Int64
}

// reloads returns the further loads that the options of some rules document.
func (s *scene) reloads(rules string, control *scene) (n int64) {
	expiries := (s.lives + 2) / 3 // shorter lives add about one for each key
	switch {
	case strings.Contains(rules, "early"):
		n += expiries
	case strings.Contains(rules, "jitter"): // each is a stampede like the others
		n += expiries * control.loads.Load() / max(s.lives, 1)
	}
	if strings.Contains(rules, "holdoff") || strings.Contains(rules, "overtaken") {
		n += s.updates
	}
	if strings.Contains(rules, "holdoff") && !s.advised { // the advice must know better
		n += s.ownDeletes.Load()
	}
	return n
}

// between draws a time between two numbers of milliseconds. No two requests begin at the same instant.
func (s *scene) between(least, most int) time.Duration {
	return time.Duration(least)*time.Millisecond + time.Duration(s.Int64N(int64(most-least)*1e6))
}

// every calls draw for times at such distances.
func (s *scene) every(least, most int, draw func(at time.Duration)) {
	for at := s.between(least, most); at < sceneLasts; at += s.between(least, most) {
		draw(at)
	}
}

func (s *scene) key(kind string, id int) string {
	return s.prefix + kind + s.separator + strconv.Itoa(id%1e9)
}

func (s *scene) loadedKey(kind string, id int) string {
	s.loaded[s.prefix+kind+s.separator+"*"] = true
	return s.key(kind, id)
}

// at adds a request. It begins on time, however long the earlier ones take.
func (s *scene) at(begins time.Duration, handle func(*request)) {
	s.acts = append(s.acts, func() {
		<-time.After(begins + time.Nanosecond)
		defer s.times.add(time.Now())

		if s.workers != nil {
			s.workers <- struct{}{}
			defer func() { <-s.workers }()
		}

		r := &request{scene: s}
		if s.client.style == perRequest {
			r.conn = s.client.take()
			defer s.client.give(r.conn)
		}

		handle(r)
		s.requests.Add(1)
		if r.broken {
			s.failed.Add(1)
		}
	})
}

type request struct {
	*scene
	conn   *stockConn // nil: any
	broken bool
}

func (r *request) fail(why string) {
	r.t.Log(why)
	r.broken = true
}

// do returns the text of a reply, "" for null, and the length of an array.
func (r *request) do(args ...string) string {
	conn := r.conn
	if conn == nil {
		conn = r.client.take()
		defer r.client.give(conn)
	}

	began := time.Now()
	reply, err := conn.do(args...)
	if err != nil {
		r.t.Errorf("%q: %v", args, err)
	}
	if time.Since(began) > r.timeout {
		r.fail(fmt.Sprint(args, " timed out"))
	}
	return reply
}

// query returns a loader. An empty row is missing.
func (r *request) query(takes time.Duration, row string) func() string {
	return func() string {
		r.loads.Add(1)
		<-time.After(takes)
		return row
	}
}

func (r *request) store(key, value string, ttl time.Duration) {
	r.do("SET", key, value, "PX", strconv.FormatInt(ttl.Milliseconds(), 10))
}

func (r *request) fetch(key string, ttl time.Duration, load func() string) string {
	if value := r.do("GET", key); value != "" {
		return value
	}

	value := load()
	if value != "" {
		r.store(key, value, ttl)
	}
	return value
}
