package simulator

import (
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

// scriptsIn lists the scripts of a folder, and fails if one cannot be read.
func scriptsIn(t *testing.T, dir string, least int) []string {
	t.Helper()
	paths, err := filepath.Glob(dir + "/*.txt")
	if err != nil || len(paths) < least {
		t.Fatalf("%d scripts in %s: %v", len(paths), dir, err)
	}
	for _, path := range paths {
		load(t, path)
	}
	return paths
}

// TestOtherScripts runs what has been found before. Each file begins with its symptom. Those in
// testdata/long are slow, and run only with RINGCACHE_LONG=1. make check runs the others.
func TestOtherScripts(t *testing.T) {
	paths := scriptsIn(t, "testdata", 10)
	long := scriptsIn(t, "testdata/long", 10)
	switch {
	case testing.Short():
		t.Skip("TestShareOfScripts has the short ones")
	case os.Getenv("RINGCACHE_LONG") == "1":
		paths = append(paths, long...)
	}
	runScripts(t, slices.DeleteFunc(paths, isInShare))
}

// TestShareOfScripts runs those that TestOtherScripts leaves out: the simulator's part of make test.
func TestShareOfScripts(t *testing.T) {
	paths := slices.DeleteFunc(scriptsIn(t, "testdata", 10), func(path string) bool { return !isInShare(path) })
	if testing.Short() {
		paths = []string{"testdata/sigterm-to-all.txt", "testdata/broken-pair.txt"}
	}

	runScripts(t, paths)
}

// isInShare picks a sixteenth of the scripts by their names, so that a new one does not change the choice.
func isInShare(path string) bool {
	return filepath.Dir(path) == "testdata" && crc32.ChecksumIEEE([]byte(filepath.Base(path)))%16 == 0
}

func runScripts(t *testing.T, paths []string) {
	for _, path := range paths {
		t.Run(strings.TrimSuffix(filepath.Base(path), ".txt"), func(t *testing.T) {
			s := load(t, path)
			r := Run(t, s, traceTo())
			if s[0].Options["compress"] != "" && r.Counts[compressedEntries] == 0 {
				t.Error("the script has compressed nothing")
			}
			if strings.Contains(s.String(), "upset=") && r.Counts[upsetReturns] == 0 {
				t.Error("the script has upset no return")
			}
			for _, a := range s { // these have conditions of their own, and a script would pass without them
				if slices.Contains([]string{"away", "stumble", "blackout", "reboot", "job", "trip", "swamp", "strand", "unplug", "outrun", "blip", "relapse", "forget", "failover", "bounce"}, a.Verb) && r.Counts["act "+a.Verb] == 0 {
					t.Errorf("%s did nothing", a)
				}
			}
			for _, f := range r.Findings {
				t.Error(f)
			}
			if r.Counts["checked: values"]+r.Counts["checked: status"] == 0 {
				t.Error("the script has checked nothing")
			}
		})
	}
}

// TestKnownScripts is for findings that are not mended. DESIGN.md must list each with its kind. With
// RINGCACHE_LONG=1 they are run, and may show nothing of another kind.
func TestKnownScripts(t *testing.T) {
	design, err := os.ReadFile("DESIGN.md")
	if err != nil {
		t.Fatal(err)
	}

	for _, path := range scriptsIn(t, "testdata/known", 1) {
		t.Run(filepath.Base(path), func(t *testing.T) {
			_, row, listed := strings.Cut(string(design), "("+filepath.ToSlash(path)+") | ")
			if !listed {
				t.Fatal("DESIGN.md has no row for it under Known scripts")
			}

			kinds, _, _ := strings.Cut(row, " |")
			runFailing(t, path, kinds)
		})
	}
}

// runFailing runs a script that may have findings of some kinds, and of no other. It does nothing without RINGCACHE_LONG=1.
func runFailing(t *testing.T, path, kinds string) {
	if os.Getenv("RINGCACHE_LONG") != "1" {
		return
	}

	r := Run(t, load(t, path), traceTo())
	t.Logf("findings: %v", r.Findings)
	if slices.ContainsFunc(r.Findings, func(f Finding) bool { return !strings.Contains(kinds, f.Kind) }) {
		t.Errorf("only findings of kind %s are known", kinds)
	}
}

// TestCheckerNoticesWhatIsDoneBehindItsBack: a checker that finds nothing must not be blind.
func TestCheckerNoticesWhatIsDoneBehindItsBack(t *testing.T) {
	defer delete(verbs, "meddle")
	removeFrom := func(typ engine.Type, args ...string) func(*world, *process) {
		return func(w *world, a *process) {
			for _, k := range w.keys {
				if k.isCollection() && k.shape.typ == typ {
					w.route(a, []*call{{db: k.db, args: slices.Insert(slices.Clone(args), 1, k.name)}})
				}
			}
		}
	}
	for kind, meddle := range map[string]func(w *world, a *process){
		"lost": func(_ *world, a *process) { a.node.Engine().Flush() },
		"old": func(w *world, a *process) {
			for _, k := range w.keys[:inDatabase0] {
				_ = a.node.Engine().Set(k.slot, []byte(k.name), []byte(k.changes[0].value), 0) // half are served elsewhere
			}
		},
		"part of a hash":       removeFrom(engine.TypeHash, "HDEL", "a0"),
		"part of a bitmap":     removeFrom(engine.TypeString, "SETBIT", bitOfField(3), "1"),
		"part of a set":        removeFrom(engine.TypeSet, "SPOP"),
		"part of a sorted set": removeFrom(engine.TypeSortedSet, "ZREM", "latest"),
		"part of a list":       removeFrom(engine.TypeList, "RPOP"),
		"unsettled":            func(w *world, a *process) { a.node.Engine().SetServing(0, !a.node.Serving(0)) },
	} {
		verbs["meddle"] = verb{do: func(w *world, _ Act) bool {
			meddle(w, w.machines["a"].process)
			return true
		}}
		s, err := Parse("start a b\nwrite east\nwrite east\nwait settled\nmeddle")
		if err != nil {
			t.Fatal(err)
		}
		if r := Run(t, s, nil); !slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Kind == strings.Fields(kind)[0] }) {
			t.Errorf("want a finding of kind %q, got %v", kind, r.Findings)
		}
	}
}

func TestSeedDrawsTheSameReadableScript(t *testing.T) {
	drawn := map[string]bool{}
	for seed := range uint64(500) {
		s := Draw(seed)
		again, err := Parse(Draw(seed).String())
		if err != nil || s.String() != again.String() {
			t.Fatalf("seed %d: %v\n%s\n%s", seed, err, s, again)
		}
		for _, a := range s {
			drawn[a.Verb] = true
		}
	}
	for name := range verbs {
		if !drawn[name] {
			t.Errorf("no seed draws %q", name)
		}
	}
}

func TestScriptErrorsNameTheLine(t *testing.T) {
	for text, want := range map[string]string{
		"start a\nstrat b":      "line 2: strat b: unknown act; allowed: away, backup, ",
		"# one\n\nstart a by=b": `line 3: start a by=b: unknown option "by"; allowed: start NODE...`,
		"cut a":                 "too few words; allowed: cut NODE... from",
	} {
		if _, err := Parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

func TestShrinkKeepsOnlyWhatFails(t *testing.T) {
	s := Draw(1)
	needed, _ := Parse("kill a\nstart a b together=yes")
	s = slices.Insert(s, len(s)/2, needed[0])
	s = append(s, needed[1])
	got := Shrink(s, func(s Script) bool {
		text := s.String()
		return strings.Contains(text, "kill a\n") && strings.Contains(text[strings.Index(text, "kill a\n"):], "start a b")
	})
	if want := "kill a\nstart a b\n"; got.String() != want {
		t.Errorf("shrunk to\n%swant\n%s", got, want)
	}
}
