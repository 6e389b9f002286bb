package evictiontest

import (
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/testkit/dataset"
)

var seedList = flag.String("seeds", "", "the loads to play, such as 3,20-40")

// seeds returns those of the flag, or else the first n.
func seeds(tb testing.TB, n int) []int {
	if *names != "" && (!*varied || !slices.Contains(dataset.NameKinds, *names)) {
		tb.Fatalf("-names is %q; it needs -varied, and one of %v", *names, dataset.NameKinds)
	}

	list := *seedList
	if list == "" {
		list = fmt.Sprint("1-", n)
	}

	var all []int
	for part := range strings.SplitSeq(list, ",") {
		ends := strings.SplitN(part, "-", 2)
		first, badFirst := strconv.Atoi(ends[0])
		last, badLast := strconv.Atoi(ends[len(ends)-1])
		if badFirst != nil || badLast != nil || last < first {
			tb.Fatalf("-seeds has %q, want a number or a range such as 20-40", part)
		}

		for seed := first; seed <= last; seed++ {
			all = append(all, seed)
		}
	}
	return all
}

// A lap has as many steps as the memory holds rows. At a third of misses, three laps turn it over.
const (
	laps       = 30
	warmUpLaps = 6 // their losses do not count
	maxValue   = 100_000
)

// request is one use of a key.
type request struct {
	*form
	key  string
	id   int32 // numbers the keys of a load from 0
	size int32 // of the value
}

// load is the same for every cache, whatever that answers. No key expires in it, so each loss is an eviction.
type load struct {
	story    []string // what was drawn
	memory   int64
	shards   int           // for the engine by itself; a process chooses its own
	length   time.Duration // on an injected clock
	sessions habit
	requests []request
	keys     int32
	warmUp   int // requests
}

func (l *load) String() string { return strings.Join(l.story, "\n") }

// The main subject of a load follows from its seed, so that any six in a row have them all.
var subjects = []string{"steady", "shifting", "newest", "scans", "read later", "catalogue"}

func subjectOf(seed int) string { return subjects[seed%len(subjects)] }

// author writes a load.
type author struct {
	load
	*rand.Rand

	site    site
	rows    habit
	rowSize int     // the mean
	spread  float64 // of the logarithm of the sizes
	lap     int     // steps
	known   map[int]request
	lastID  int

	step    int
	actors  []func()          // each has a turn in each step
	planned map[int][]request // by step
}

func oneOf[T any](a *author, choices ...T) T { return choices[a.IntN(len(choices))] }

// draw returns the load of a seed. scale multiplies its memory, keys and requests.
func draw(seed, scale int, s site) *load {
	a := &author{site: s, Rand: rand.New(rand.NewPCG(uint64(seed), 1)), known: map[int]request{}, planned: map[int][]request{}}
	subject := subjectOf(seed)
	a.tell("seed %d: %s", seed, subject)

	a.drawSizes(scale)
	table := a.addReaders(subject)
	a.addLogins(loginHabits[(seed+seed/12)%len(loginHabits)]) // moves on, or a subject would meet only half of them
	a.addLocks(lockHabits[seed%len(lockHabits)])
	if subject == "scans" || a.IntN(5) == 0 {
		a.addScans(table)
	}
	if subject == "read later" || a.IntN(5) == 0 {
		a.addResults()
	}
	if subject == "catalogue" || a.IntN(5) == 0 {
		a.addUnread()
	}

	a.requests = make([]request, 0, 2*laps*a.lap)
	a.preload(table)

	for ; a.step < laps*a.lap; a.step++ {
		if a.step == warmUpLaps*a.lap {
			a.warmUp = len(a.requests)
		}

		for _, act := range a.actors {
			act()
		}
		a.requests = append(a.requests, a.planned[a.step]...)
		delete(a.planned, a.step)
	}

	written := a.load // a copy, which does not keep the author's tables alive
	return &written
}

func (a *author) tell(format string, args ...any) {
	a.story = append(a.story, fmt.Sprintf(format, args...))
}

func (a *author) drawSizes(scale int) {
	a.rowSize = oneOf(a, 150, 400, 700, 1500, 3000, 8000)
	a.spread = oneOf(a, 0, 0.4, 1)
	a.shards = oneOf(a, 1, 4, 8)
	a.length = laps * oneOf(a, 2*time.Second, 20*time.Second, 2*time.Minute, 20*time.Minute)
	a.rows = a.outlasting(oneOf(a, rowHabits...), laps)
	a.rows.key = oneOf(a, rowKeys...)

	// Large rows get more memory, so that there are always thousands of them.
	a.memory = int64(scale*min(1+a.rowSize/1500, 4)) * (8 << 20)
	const overhead = 40 // of an entry, roughly, in any cache
	a.lap = int(a.memory) / (a.rowSize + len(fmt.Sprintf(a.rows.key, 10000)) + overhead)

	a.tell("%d MiB, about %d rows; a lap has as many reads", a.memory>>20, a.lap)
	a.tell("rows %q of %d B (log-normal, sigma %v) by %s", a.rows.key, a.rowSize, a.spread, a.rows.name)
}

// outlasting raises a habit's TTL well above a number of laps, as an application would configure it.
func (a *author) outlasting(h habit, inLaps float64) habit {
	// Time passes by requests, so the laps that have a scan take several times longer than others.
	share := min(8*inLaps/laps, 1)
	h.ttl = max(h.ttl, int(share*a.length.Seconds())+1)
	return h
}

// steps converts laps to steps, or multiples of the memory to rows.
func (a *author) steps(inLaps float64) int { return max(int(inLaps*float64(a.lap)), 1) }

func (a *author) sizeAround(mean int) int {
	factor := math.Exp(a.spread*a.NormFloat64() - a.spread*a.spread/2)
	return min(int(float64(mean)*factor)+1, maxValue)
}

func (a *author) row(id int) request {
	r, ok := a.known[id]
	if !ok {
		r = a.newKey(a.spellKey(a.rows.key, id), a.sizeAround(a.rowSize))
		a.known[id] = r
	}
	return r
}

// fresh returns a key that has not been used before.
func (a *author) fresh(name string, size int) request {
	a.lastID++
	return a.newKey(a.spellKey(name, a.lastID), size)
}

func (a *author) newKey(key string, size int) request {
	a.keys++
	return request{key: key, id: a.keys - 1, size: int32(size)}
}

func (a *author) send(f *form, r request) {
	r.form = f
	a.requests = append(a.requests, r)
}

func (a *author) sendAfter(steps int, f *form, r request) {
	r.form = f
	a.planned[a.step+steps] = append(a.planned[a.step+steps], r)
}

// sometimes adds an actor who acts in a share of the steps, or several times in each if that is above 1.
func (a *author) sometimes(share float64, act func()) {
	a.actors = append(a.actors, func() {
		for left := share - a.Float64(); left > 0; left-- {
			act()
		}
	})
}

// zipf draws a rank below n from the continuous form of Zipf's law. Unlike rand.Zipf it takes
// exponents below 1, which most caches see.
func (a *author) zipf(n int, exponent float64) int {
	power := 1 - exponent
	area := math.Pow(float64(n+1), power) - 1
	return min(int(math.Pow(1+a.Float64()*area, 1/power)), n) - 1
}

// addReaders adds the cache-aside traffic, and returns the number of rows that are in use at a time.
func (a *author) addReaders(subject string) int {
	exponent := oneOf(a, 0.6, 0.7, 0.8, 0.9, 0.99, 1.1)
	times := oneOf(a, 2.0, 4, 10, 20)
	rowAt := func(rank int) int { return rank }

	switch subject {
	case "catalogue":
		exponent = oneOf(a, 0, 0.3)
		times = oneOf(a, 0.2, 0.4, 0.6)
	case "newest":
		rate := oneOf(a, 0.05, 0.1, 0.25)
		rowAt = func(rank int) int { return rank - int(rate*float64(a.step)) }
		a.tell("the newest rows are the most popular, and %v appear for each read", rate)
	case "shifting":
		times = oneOf(a, 0.5, 0.8, 2, 4)
		period := oneOf(a, 2, 4, 8)
		parts := oneOf(a, 1, 1, 2, 4)
		rowAt = func(rank int) int {
			generation := (a.step/(period*a.lap) + rank%parts) / parts
			return generation*a.steps(times) + rank
		}
		a.tell("every %d laps, new rows take the place of 1/%d of all", period, parts)
	}

	table := a.steps(times)
	read := a.rows.use(miss)
	a.sometimes(1, func() { a.send(read, a.row(rowAt(a.zipf(table, exponent)))) })

	changes := oneOf(a, 0.005, 0.01, 0.03)
	invalidate := &form{ask: commands("DEL $k"), removes: true}
	a.sometimes(changes, func() { a.send(invalidate, a.row(rowAt(a.zipf(table, exponent)))) })

	a.tell("Zipf %v over %v times the memory; %v deletions for each read", exponent, times, changes)
	return table
}

// preload fills the memory with what an earlier release left, and perhaps warms it with rows.
func (a *author) preload(table int) {
	order := oneOf(a, "on demand", "hottest first", "hottest last", "shuffled")
	leftoversFirst := order == "on demand" || table > a.lap || a.IntN(2) == 0
	a.tell("rows are loaded %s; the memory is full before that: %v", order, leftoversFirst)

	ids := a.Perm(min(table, 2*a.lap))
	switch order {
	case "on demand":
		ids = nil
	case "hottest first":
		slices.Sort(ids)
	case "hottest last":
		slices.Sort(ids)
		slices.Reverse(ids)
	}

	store := a.rows.create()
	if leftoversFirst {
		for range a.lap {
			a.send(store, a.fresh("old:"+a.rows.key, a.sizeAround(a.rowSize)))
		}
	}
	for _, id := range ids {
		a.send(store, a.row(id))
	}
}

// addScans adds a crawler or an export, which reads through the cache faster than all users together.
func (a *author) addScans(table int) {
	const perStep = 3
	period := oneOf(a, 3, 5, 8)
	times := oneOf(a, 0.3, 1, 2)
	repeats := a.IntN(2) == 0
	a.tell("every %d laps, a scan of %v times the memory; always of the same rows: %v", period, times, repeats)

	again := a.rows.use(miss)
	once := a.rows.use(nothing) // misses that all caches share would only pull the ratios towards 1
	a.sometimes(1, func() {
		first := perStep * (a.step % (period * a.lap))
		for i := first; i < min(first+perStep, a.steps(times)); i++ {
			if repeats {
				a.send(again, a.row(table/2+i))
			} else {
				a.send(once, a.fresh("page:"+a.rows.key, a.sizeAround(a.rowSize)))
			}
		}
	})
}

// addResults adds keys that are read once, later, such as the results of jobs.
func (a *author) addResults() {
	rate := oneOf(a, 0.05, 0.15, 0.4)
	delay := oneOf(a, 0.2, 0.5, 1, 2)
	size := a.rowSize / oneOf(a, 1, 1, 4)
	h := a.outlasting(habit{ttl: 86400, store: "SETEX $k $s $v", ask: "GET $k", release: oneOf(a, "", "DEL $k")}, laps)
	store := h.create()
	fetch := h.finish(miss)
	a.tell("%v results of %d B for each read, fetched once within %v laps; then deleted: %v", rate, size, delay, fetch.removes)

	a.sometimes(rate, func() {
		r := a.fresh("celery-task-meta-%036x", a.sizeAround(size))
		a.send(store, r)
		a.sendAfter(a.steps(delay*a.Float64()), fetch, r)
	})
}

func (a *author) addUnread() {
	rate := oneOf(a, 0.15, 0.3)
	a.tell("%v keys that nobody reads for each read", rate)

	store := a.rows.create()
	a.sometimes(rate, func() { a.send(store, a.fresh("search:%x", a.sizeAround(a.rowSize))) })
}

// pause draws a number of steps: mostly few, and at most a number of laps.
func (a *author) pause(longest float64) int {
	x := a.Float64()
	return a.steps(longest * x * x)
}

func (a *author) addLogins(h habit) {
	rate := oneOf(a, 0.002, 0.005, 0.02)
	size := oneOf(a, 100, 300, 400, 1500)
	longest := oneOf(a, 0.25, 0.5, 1)
	returning := oneOf(a, 0.5, 0.8, 0.9)

	h = a.outlasting(h, laps)
	signIn := h.create()
	click := h.use(login)
	a.sessions = h

	if a.site != (site{}) {
		rate = a.sessionsPerRead(a.site.logins, size)
		a.addCrawlers(signIn, size)
		a.tell("rows are named by %s; logins bring %d %% of the bytes, and crawlers %d %%", a.site.names, a.site.logins, a.site.crawlers)
	}
	a.tell("%.3g logins of %s of %d B for each read; %v click again within %v laps", rate, h.name, size, returning, longest)

	a.sometimes(rate, func() {
		r := a.fresh(h.key, size+a.IntN(size/4))
		a.send(signIn, r)

		for after := 0; a.Float64() < returning; {
			after += a.pause(longest)
			a.sendAfter(after, click, r)
		}
	})
}

func (a *author) addLocks(h habit) {
	const tokenBytes = 36
	rate := oneOf(a, 0.002, 0.01)
	longest := oneOf(a, 0.1, 0.25, 0.5)
	a.tell("%v locks of %s for each read, renewed or released within %v laps", rate, h.name, longest)

	h = a.outlasting(h, longest)
	take := h.create()
	renew := h.use(lock)
	release := h.finish(lock)
	a.sometimes(rate, func() {
		r := a.fresh(h.key, tokenBytes)
		a.send(take, r)

		after := 0
		for h.watched && a.IntN(5) > 0 {
			after += a.steps(longest)
			a.sendAfter(after, renew, r)
		}
		a.sendAfter(after+a.pause(longest), release, r)
	})
}
