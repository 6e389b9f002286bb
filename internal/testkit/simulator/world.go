package simulator

import (
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/testkit/clustertest"
	"github.com/ringcache/ringcache/internal/testkit/faulty"
	"github.com/ringcache/ringcache/internal/testkit/memnet"
)

// The machines of the two sites. A site is one cluster, as its operators mean it.
const (
	eastNames = "abcdef"
	westNames = "uvw"
)

// distance is how long bytes take from one site to the other.
const distance = 25 * time.Millisecond

// Result is what a run came to.
type Result struct {
	Findings []Finding
	Counts   map[string]int // of acts that took effect, checks, excuses and rules of the product
	Took     time.Duration  // in virtual time

	// Found is how many values the audits have found, and Unchecked how many of these could have been
	// gone without a finding.
	Found, Unchecked int
}

// Finding is a broken guarantee.
type Finding struct {
	Kind string // old, lost, unsettled, untrue, unbounded or part
	Text string
}

func (f Finding) String() string { return f.Kind + ": " + f.Text }

// world is a run: machines, the network between them, and all that the checker remembers.
type world struct {
	tb      testing.TB
	trace   io.Writer // nil, or where acts and the nodes' logs go
	root    string    // of all directories
	began   time.Time
	net     *memnet.Network
	gossip  *clustertest.GossipNet
	rnd     *rand.Rand // for clients; the script's goroutine uses it, or that of the act busy
	endBusy func()     // ends the act busy, and waits for that
	act     Act        // the one that runs
	tasks   sync.WaitGroup
	started await.Signal  // a process has been opened
	over    chan struct{} // closed at the end of the script

	revoked       sync.Map  // for keys under grace, what has removed them
	declaredUntil time.Time // then no node may serve them after this

	drainLimit time.Duration // 0: the default; mu guards it

	mu        sync.Mutex
	sites     []*site
	machines  map[string]*machine
	replicas  int
	keep      bool   // after-crash
	takeover  string // see takesOverQuickly
	classes   bool   // all keys have a class, and only the cold ones exceed their quota
	awaits    bool   // the keys of reboots have a class, from the first one on
	compress  string // when nodes compress; "": never
	warmRate  int
	placement faulty.Placement // "": the default
	linkable  bool             // the nodes have a link secret
	faults    faults
	keys      []*key
	opened    uint64 // processes so far; each seeds its engine with its number
	versions  int    // values that were made
	kin       kinship
	link      linkHistory
	result    Result
}

// Run plays a script, and then checks the whole with everything healed and started. trace may be nil.
func Run(t *testing.T, s Script, trace io.Writer) (r Result) {
	root, err := os.MkdirTemp("", "ringcache-sim-")
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(root)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, root, trace)
		w.linkable = s.canLink()
		w.replicas = defaultReplicas
		w.keep = true
		defer w.close()
		for _, a := range s {
			w.play(a)
		}
		w.finish()
		w.mu.Lock()
		defer w.mu.Unlock()
		r = w.result
		r.Took = time.Since(w.began)
	})
	return r
}

func newWorld(tb testing.TB, root string, trace io.Writer) *world {
	w := &world{tb: tb, trace: trace, root: root, began: time.Now(), net: memnet.New(), rnd: rand.New(rand.NewPCG(1, 1)),
		started: await.NewSignal(), over: make(chan struct{}), machines: map[string]*machine{}, keys: newKeys(), result: Result{Counts: map[string]int{}}}
	w.endBusy = func() {}
	w.gossip = clustertest.NewGossipNet(w.net)
	for i, names := range []string{eastNames, westNames} {
		s := &site{name: [...]string{"east", "west"}[i], index: i}
		for name := range strings.SplitSeq(names, "") {
			m := &machine{name: name, site: s, host: name, memory: 64 << 20, weight: 1, seeds: seedsAll}
			s.machines = append(s.machines, m)
			w.machines[name] = m
		}
		w.sites = append(w.sites, s)
	}
	w.tasks.Go(w.observeLoop) // ends with the script
	return w
}

// play runs one act, unless the run has failed already: what follows would only be an echo.
func (w *world) play(a Act) {
	if w.failed() {
		return
	}
	if !slices.Contains(besideClients, a.Verb) {
		w.endBusy()
	}
	w.act = a
	w.note("ACT %s", a)
	if verbs[a.Verb].do(w, a) {
		w.count("act " + a.Verb)
	}
	w.checkPositions()

	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range w.all() {
		w.checkStates(p)
	}
}

func (w *world) close() {
	w.endBusy()
	w.kill(w.processes(nil))
	close(w.over)
	w.heal()
	w.tasks.Wait()
	pass(5 * time.Second) // gossip's probes outlive their node
}

func pass(d time.Duration) { <-time.After(d) }

func (w *world) note(format string, args ...any) {
	if w.trace != nil {
		fmt.Fprintf(w.trace, "%s %s\n", w.stamp(time.Now()), fmt.Sprintf(format, args...))
	}
}

func (w *world) stamp(t time.Time) string { return fmt.Sprintf("%.3fs", t.Sub(w.began).Seconds()) }

func (w *world) count(what string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.result.Counts[what]++
}

// report notes a finding. w.mu is held.
func (w *world) report(kind, format string, args ...any) {
	const most = 3 // one fault is seen in many keys
	if len(w.result.Findings) < most {
		f := Finding{kind, "at " + w.stamp(time.Now()) + ", " + fmt.Sprintf(format, args...)}
		w.result.Findings = append(w.result.Findings, f)
		w.note("FINDING %s", f)
	}
}

func (w *world) failed() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.result.Findings) > 0
}

// named finds machines by their names; "east" and "west" stand for all of a site.
func (w *world) named(names []string) (out []*machine) {
	for _, name := range names {
		if i := slices.IndexFunc(w.sites, func(s *site) bool { return s.name == name }); i >= 0 {
			out = append(out, w.sites[i].machines...)
			continue
		}
		m := w.machines[name]
		if m == nil {
			w.tb.Fatalf("%s: there is no machine %q; allowed: a letter of %s or %s, east, west", w.act, name, eastNames, westNames)
		}
		out = append(out, m)
	}
	return out
}

// processes lists those on the named machines; without names, all.
func (w *world) processes(names []string) (out []*process) {
	if len(names) == 0 {
		names = []string{"east", "west"}
	}
	machines := w.named(names)
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, m := range machines {
		if m.process != nil {
			out = append(out, m.process)
		}
	}
	return out
}

// responsive is processes without those that are frozen, or still look for their cluster.
func (w *world) responsive(names []string) []*process {
	all := w.processes(names)
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.DeleteFunc(all, func(p *process) bool { return p.frozen() || !p.started })
}

// await waits until cond, which runs under w.mu, is true, and reports whether that was in time.
func (w *world) await(limit time.Duration, cond func() bool) bool {
	for end := time.Now().Add(limit); ; pass(observeEvery) {
		w.mu.Lock()
		done := cond()
		w.mu.Unlock()
		if done || !time.Now().Before(end) {
			return done
		}
	}
}
