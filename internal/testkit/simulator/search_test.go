package simulator

import (
	"context"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/signal"
	"slices"
	"testing"
	"time"
)

var (
	searchFor = flag.Duration("for", 0, "search with fresh seeds for this long")
	firstSeed = flag.Uint64("seed", 0, "the first seed of a search; without -for, the only one; 0: a random one")
	script    = flag.String("script", "", "run the script in this file instead")
	shrinkFor = flag.Duration("shrink", 3*time.Minute, "how long to shrink each failing run")
	goOn      = flag.Bool("go-on", false, "search on after a finding")
	onlyAct   = flag.String("only", "", "search only those seeds that draw this act, such as stumble")
	trace     = flag.Bool("trace", false, "print the acts and the nodes' logs")
)

const (
	// maxUnchecked is Summary.Unchecked of the fixed seeds, with a margin for the turns of goroutines.
	// It is usually about 7.5.
	maxUnchecked = 8.5
	// repeats is how often a failing script is run to say how often it fails.
	repeats = 5
	// runLimit is real time. A goroutine that spins stops the virtual clock for good.
	runLimit = 10 * time.Minute
)

func traceTo() io.Writer {
	if *trace {
		return os.Stdout
	}
	return nil
}

// TestSearch is `make sim`. Without flags it runs the seeds that CI runs.
func TestSearch(t *testing.T) {
	var sum Summary
	try := func(name string, s Script) {
		if *searchFor > 0 {
			fmt.Printf("%s\r", name) // a crash of the process is a finding too, and this names its seed
		}
		hung := time.AfterFunc(runLimit, func() { panic(name + " hangs:\n" + s.String()) })
		r := Run(t, s, traceTo())
		hung.Stop()
		sum.Add(s, r)
		if *searchFor == 0 {
			t.Logf("%s: %d of %d values are unchecked", name, r.Unchecked, r.Found)
		}
		if len(r.Findings) > 0 {
			t.Fail()
			explain(t, fmt.Sprintf("%s, run %d", name, sum.Runs), s, r)
		}
	}
	trySeed := func(seed uint64) { try(fmt.Sprint("seed ", seed), Draw(seed)) }
	switch {
	case *script != "":
		try(*script, load(t, *script))
	case *searchFor > 0:
		search(t, func(seed uint64) {
			if (*onlyAct == "") || slices.ContainsFunc(Draw(seed), func(a Act) bool { return a.Verb == *onlyAct }) {
				trySeed(seed)
			}
		})
		fmt.Print(&sum)
	case *firstSeed != 0:
		trySeed(*firstSeed)
	default:
		for _, seed := range fixedSeeds() {
			trySeed(seed)
		}
		checkReach(t, &sum)
	}
}

// checkReach fails if the checker demands less of the fixed seeds than it did.
func checkReach(t *testing.T, sum *Summary) {
	t.Log("\n", sum)
	if testing.Short() || t.Failed() {
		return
	}

	if sum.Unchecked() > maxUnchecked {
		t.Errorf("%.1f %% of the values are unchecked, the limit is %.1f %%; narrow the excuse that has grown", sum.Unchecked(), maxUnchecked)
	}
	if sum.Counts[checkedCopies] == 0 {
		t.Error("no seed has demanded that a copy outlives its owner")
	}
}

// search tries one seed after the other until its time is over. Ctrl-C ends it after the present run.
func search(t *testing.T, try func(seed uint64)) {
	interrupted, stop := signal.NotifyContext(t.Context(), os.Interrupt)
	defer stop()
	context.AfterFunc(interrupted, stop) // so that a second one ends the process
	seed := *firstSeed
	if seed == 0 {
		seed = rand.Uint64N(1e9) * 1e6
	}
	fmt.Printf("searching for %v from seed %d\n", *searchFor, seed)
	began := time.Now()
	for ; time.Since(began) < *searchFor && interrupted.Err() == nil && (*goOn || !t.Failed()); seed++ {
		try(seed)
	}
	fmt.Printf("searched for %v, up to seed %d\n", time.Since(began).Round(time.Second), seed-1)
}

// fixedSeeds are those that a test without flags runs: about 45 seconds of them.
func fixedSeeds() []uint64 {
	if testing.Short() {
		return []uint64{2, 7}
	}
	return []uint64{2, 3, 4, 5, 7, 9, 10, 11, 13, 14}
}

// explain shrinks a failing script and prints it.
func explain(t *testing.T, name string, s Script, r Result) {
	fails := func(s Script) bool {
		again := Run(t, s, nil)
		same := slices.ContainsFunc(again.Findings, func(f Finding) bool { return f.Kind == r.Findings[0].Kind })
		if same {
			r = again
		}
		return same
	}
	often := "It was not repeated."
	end := time.Now().Add(*shrinkFor)
	if *shrinkFor > 0 {
		s = Shrink(s, func(s Script) bool { return time.Now().Before(end) && fails(s) })
		failed := 0
		for range repeats {
			if fails(s) {
				failed++
			}
		}
		often = fmt.Sprintf("It has failed %d of %d further runs.", failed, repeats)
	}
	fmt.Printf("\n# Found with %s. %s\n", name, often)
	for _, f := range r.Findings {
		fmt.Printf("# %s\n", f)
	}
	fmt.Println(s)
}

func load(t *testing.T, path string) Script {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	s, err := Parse(string(text))
	if err != nil {
		t.Fatalf("%s: %v", path, err)
	}
	return s
}
