package changes

import (
	"encoding/binary"
	"fmt"
	"hash/maphash"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
)

// act is one step of the model, at one node.
type act struct {
	name string
	node int
	do   func(*world) bool
}

// family returns all acts of one kind, in a world of so many nodes.
type family func(nodes int) []act

func atEach(name string, do func(w *world, i int) bool) family {
	return func(nodes int) (acts []act) {
		for i := range nodes {
			acts = append(acts, act{fmt.Sprintf("%d %s", i, name), i, func(w *world) bool { return do(w, i) }})
		}

		return acts
	}
}

func betweenEach(name string, do func(w *world, i, j int) bool) family {
	return func(nodes int) (acts []act) {
		for j := range nodes {
			withJ := atEach(fmt.Sprint(name, " ", j), func(w *world, i int) bool { return do(w, i, j) })
			acts = append(acts, slices.Delete(withJ(nodes), j, j+1)...)
		}

		return acts
	}
}

func writing(name string, key int, kind Kind) family {
	return atEach(fmt.Sprint(name, " key ", key), func(w *world, i int) bool { return w.write(i, key, kind) })
}

var (
	sets      = writing("sets", 0, Set)
	edits     = writing("edits", 0, Changed)
	renews    = writing("renews", 0, Renewed)
	setsClass = writing("sets", classKey, Set)
	deletes   = atEach("deletes key 0", func(w *world, i int) bool { return w.remove(i, 0) })
	evicts    = atEach("evicts key 0", func(w *world, i int) bool { return w.evict(i, 0) })
	flushes   = atEach("flushes", func(w *world, i int) bool { return w.flush(i, Everything) })
	purges    = atEach("purges key 0", func(w *world, i int) bool { return w.flush(i, unclassed) })

	waits = family(func(int) []act {
		return []act{{"time passes", 0, func(w *world) bool {
			w.now += ClearlyLater

			return true
		}}}
	})

	opensAlone   = atEach("opens alone", func(w *world, i int) bool { return w.takeOver(i, i) })
	opensLarger  = betweenEach("opens with the smaller", func(w *world, i, j int) bool { return w.takeOver(i, i, j) })
	opensSmaller = betweenEach("opens with the larger", func(w *world, i, j int) bool { return w.takeOver(i, j, i) })
	learns       = betweenEach("gets records and values of", func(w *world, i, j int) bool { return w.learn(i, j, true) })
	learnsNames  = betweenEach("gets only the records of", func(w *world, i, j int) bool { return w.learn(i, j, false) })

	trims          = atEach("trims", func(w *world, i int) bool { return w.trim(i, w.nodes[i].history.Position()) })
	trimsUnclassed = atEach("trims keys without a class", (*world).trimUnclassed)
	trimsRenewals  = atEach("trims renewals", (*world).trimRenewals)
	reaches        = atEach("advances", (*world).reach)
	forgets        = atEach("forgets", func(w *world, i int) bool { return w.forget(i, i, 1) })
	dropsLogs      = atEach("drops the logs under its floor", func(w *world, i int) bool { return w.forget(i, i, KeptWriters) })

	follows  = betweenEach("follows", func(w *world, i, j int) bool { return w.agree(i, j, true) })
	awaits   = betweenEach("awaits", func(w *world, i, j int) bool { return w.agree(i, j, false) })
	saves    = atEach("saves", (*world).save)
	shows    = atEach("shows", (*world).show)
	trusts   = atEach("trusts", func(w *world, i int) bool { return w.endDoubt(i, true) })
	enforces = atEach("enforces a doubt", func(w *world, i int) bool { return w.endDoubt(i, false) })
)

func actsOf(nodes int, families ...family) (acts []act) {
	for _, f := range families {
		acts = append(acts, f(nodes)...)
	}

	return acts
}

// scenario is a choice of acts, of which the search tries every sequence up to a length.
type scenario struct {
	name   string
	depth  int
	long   int // the depth under RINGCACHE_LONG=1
	acts   []act
	begin  func(*world)
	nodes  int
	broken []breakage // each must be found
}

func scenarios() []scenario {
	split := func(w *world) { w.takeOver(1, 1) }

	// Node 2 stays behind while node 0 deletes a key, and node 1 then becomes the second owner.
	twoOwners := func(w *world) {
		w.learn(2, 0, true)
		w.remove(0, 0)
		w.takeOver(1, 0, 1)
	}

	return []scenario{
		{name: "partitions", nodes: 3, depth: 4, long: 6, begin: split,
			acts: actsOf(3, sets, edits, deletes, waits, learns, learnsNames)},
		{name: "flushes and renewals", nodes: 2, depth: 4, long: 5, begin: split, broken: []breakage{flushesAreNotSent, renewalsAreNotSent},
			acts: actsOf(2, sets, edits, renews, flushes, purges, waits, trimsRenewals, learns)},
		{name: "a follower overflows", nodes: 3, depth: 4, long: 6, broken: []breakage{floorsAreNotSent, floorsIgnoreClasses},
			acts: actsOf(3, sets, setsClass, trims, trimsUnclassed, learns, learnsNames)},
		{name: "both sides overflow", nodes: 2, depth: 5, long: 6, begin: split,
			acts: actsOf(2, edits, deletes, trims, opensLarger, opensSmaller, learns, enforces)},
		{name: "files and lost owners", nodes: 3, depth: 4, long: 5, begin: split, broken: []breakage{doubtsAreNotSent},
			acts: actsOf(3, deletes, edits, follows, awaits, saves, opensSmaller, learns, trusts, enforces)},
		{name: "forgetting", nodes: 3, depth: 4, long: 6, begin: twoOwners, broken: []breakage{forgettingLeavesNoFloor, horizonIsNotKept},
			acts: actsOf(3, deletes, opensAlone, reaches, forgets, learns)},
	}
}

func isLong() bool { return os.Getenv("RINGCACHE_LONG") == "1" }

// search is a depth-first search that stops at the first fault.
type search struct {
	acts    []act
	seed    maphash.Seed
	visited map[uint64]int // the most acts that were left in each state
	path    []string
}

func (s scenario) search(b breakage, depth int) (states int, fault string) {
	w := newWorld(s.nodes, b)
	if s.begin != nil {
		s.begin(w)
	}

	run := &search{acts: s.acts, seed: maphash.MakeSeed(), visited: map[uint64]int{}}
	fault = run.from(w, depth)

	return len(run.visited), fault
}

func (s *search) from(w *world, left int) (fault string) {
	if w.fault != "" {
		return w.fault + ", after: " + strings.Join(s.path, "; ")
	}

	state := maphash.Bytes(s.seed, w.state())
	if most, seen := s.visited[state]; seen && (most >= left) {
		return ""
	}
	s.visited[state] = left
	if left == 0 {
		return ""
	}

	for _, a := range s.acts {
		next := w.clone()
		if !a.do(next) {
			continue
		}
		next.check(a.node)

		s.path = append(s.path, a.name)
		if fault := s.from(next, left-1); fault != "" {
			return fault
		}
		s.path = s.path[:len(s.path)-1]
	}

	return ""
}

// state returns all that can make a difference later.
func (w *world) state() (b []byte) {
	numbers := func(list ...uint64) {
		for _, n := range list {
			b = binary.AppendUvarint(b, n)
		}
	}
	id := func(e *event) uint64 {
		if e == nil {
			return maxEvents
		}

		return uint64(e.id)
	}

	numbers(uint64(w.now), w.lapsed[0])
	for _, e := range w.events {
		numbers(uint64(e.what), uint64(e.key), uint64(len(e.scope)), e.dot.Writer.Process, uint64(e.dot.Stamp), e.past[0], uint64(e.set), uint64(e.begun))
	}

	for _, n := range w.nodes {
		b = n.history.appendDoubts(n.history.appendLogs(appendPosition(b, n.history.position)))
		numbers(uint64(n.owner.Since), uint64(n.followed.Since), id(n.reachedTick))
		numbers(n.known[0], n.trimmed[0], n.trimmedUnclassed[0], n.folds[0], n.forgotten[0], n.awaited[0], n.followers[0])
		numbers(n.ageless[0], n.shown[0], n.faded[0])

		for _, e := range n.entries {
			numbers(id(e.origin), id(e.renewal), e.spared[0])
		}
	}

	return b
}

func TestNoSequenceOfActsKeepsAnOldValueOrLosesACurrentOne(t *testing.T) {
	for _, s := range scenarios() {
		t.Run(s.name, func(t *testing.T) {
			depth := s.depth
			switch {
			case testing.Short():
				depth -= 2
			case isLong():
				depth = s.long
			}

			states, fault := s.search(unbroken, depth)
			if fault != "" {
				t.Fatal(fault)
			}
			t.Logf("%d states within %d acts", states, depth)
		})
	}
}

func TestTheModelNoticesEachBrokenRule(t *testing.T) {
	for _, s := range scenarios() {
		for _, b := range s.broken {
			fault := ""
			for depth := 1; (depth <= s.depth) && (fault == ""); depth++ {
				_, fault = s.search(b, depth)
			}

			if fault == "" {
				t.Errorf("%s: breakage %d goes unnoticed", s.name, b)
			}
			t.Logf("breakage %d: %s", b, fault)
		}
	}
}

// The walks mix all acts, on four nodes that restart with old files and wrong clocks.
func TestLongWalksKeepNoOldValueAndLoseNoCurrentOne(t *testing.T) {
	const (
		nodes = 4
		steps = 80
	)

	walks := uint64(600)
	switch {
	case testing.Short():
		walks = 100
	case isLong():
		walks = 100_000
	}

	common := actsOf(nodes, sets, edits, renews, setsClass, deletes, evicts, learns, learnsNames, waits, waits)
	rare := []family{flushes, purges, opensAlone, opensLarger, opensSmaller, trims, trimsUnclassed, trimsRenewals,
		reaches, reaches, forgets, forgets, dropsLogs, follows, awaits, saves, shows, trusts, enforces}

	for seed := range walks {
		random := rand.New(rand.NewPCG(seed, 0))
		w := newWorld(nodes, unbroken)

		// Each walk does without some kinds of acts. With all of them, floors would soon excuse every loss.
		kinds := slices.Concat(rare, accidents(random, nodes, (seed%2) == 1))
		kinds = slices.DeleteFunc(kinds, func(family) bool { return random.IntN(5) < 2 })
		acts := slices.Concat(common, actsOf(nodes, kinds...))

		var path []act
		for (len(path) < steps) && (w.fault == "") {
			a := acts[random.IntN(len(acts))]
			if a.do(w) {
				w.check(a.node)
				path = append(path, a)
			}
		}

		if w.fault != "" {
			t.Fatalf("seed %d: %s", seed, shortestFault(nodes, path))
		}
	}
}

// shortestFault leaves out each act that a walk does not need for its fault, and describes the rest.
func shortestFault(nodes int, path []act) string {
	for i := len(path) - 1; i >= 0; i-- {
		shorter := slices.Delete(slices.Clone(path), i, i+1)
		if replay(nodes, shorter).fault != "" {
			return shortestFault(nodes, shorter)
		}
	}

	var names []string
	for _, a := range path {
		names = append(names, a.name)
	}

	return replay(nodes, path).fault + ", after: " + strings.Join(names, "; ")
}

func replay(nodes int, path []act) *world {
	w := newWorld(nodes, unbroken)
	for _, a := range path {
		if a.do(w) {
			w.check(a.node)
		}
	}

	return w
}

// accidents returns the kinds of acts that involve a third node, a wrong clock or a wrong belief.
func accidents(random *rand.Rand, nodes int, wrongClocks bool) (kinds []family) {
	var byKind [5][]act

	for range 2 * nodes {
		i := random.IntN(nodes)
		others := random.Perm(nodes)
		others = slices.DeleteFunc(others, func(j int) bool { return j == i })

		var clock Stamp
		if wrongClocks {
			clock = Stamp(random.Int64N(int64(5 * ClearlyLater)))
		}

		all := slices.Insert(slices.Clone(others), random.IntN(nodes), i)
		file := all[0]

		drawn := [len(byKind)]act{
			{fmt.Sprint(i, " restarts with the copy of ", file), i, func(w *world) bool { return w.restart(i, file, clock) }},
			{fmt.Sprint(i, " opens with ", all), i, func(w *world) bool { return w.takeOver(i, all...) }},
			{fmt.Sprint(i, " forgets as ", others[0], " says"), i, func(w *world) bool { return w.forget(i, others[0], 1) }},
			{fmt.Sprint(i, " trims what ", others[0], " has"), i, func(w *world) bool { return w.trim(i, w.nodes[others[0]].history.Position()) }},
			{fmt.Sprint(i, " gets what ", others[0], " has for ", others[1]), i, func(w *world) bool {
				return w.learnSince(i, others[0], w.nodes[others[1]].history.Position(), true)
			}},
		}
		for kind, a := range drawn {
			byKind[kind] = append(byKind[kind], a)
		}
	}

	for _, acts := range byKind {
		kinds = append(kinds, func(int) []act { return acts })
	}

	return kinds
}
