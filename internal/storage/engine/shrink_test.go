package engine

import (
	"os"
	"os/exec"
	"runtime/debug"
	"slices"
	"testing"

	"github.com/ringcache/ringcache/internal/lib/invariant"
)

// After the limit was lowered the process is that small too, although what is
// left lies scattered over the chunks of the old limit.
func TestShrinkingGivesMemoryBack(t *testing.T) {
	oneGoroutine(t)
	if raceEnabled || invariant.Enabled || rss() == 0 {
		t.Skip("the build changes memory, or it cannot be measured")
	}

	// Memory that earlier tests give back would hide the growth, so this one gets a process of its own.
	if alone := "-test.run=^" + t.Name() + "$"; !slices.Contains(os.Args, alone) {
		if out, err := exec.Command(os.Args[0], alone).CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
		return
	}

	const less = 8 << 20
	keys := sized(250_000, 500_000)
	large := int64(sized(32<<20, 64<<20))
	e, _ := newTest(t, Options{MaxBytes: large, Seed: 1})
	debug.FreeOSMemory()
	before := rss()
	value := make([]byte, 100)
	for i := range keys {
		mustSet(t, e, slotFor(i), keyFor(i), value, 0)
	}
	if grown := rss() - before; grown < large*9/10 {
		t.Fatalf("%d bytes are resident for %d used", grown, e.used.Load())
	}
	if err := e.SetMaxBytes(less); err != nil {
		t.Fatal(err)
	}
	debug.FreeOSMemory()
	if grown := rss() - before; grown > less+4<<20 {
		t.Errorf("%d bytes are resident under a limit of %d", grown, less)
	}
	kept := 0
	for i := range keys {
		if got, _, err := e.Get(slotFor(i), keyFor(i), nil); err == nil {
			kept++
			if string(got) != string(value) {
				t.Fatalf("key %d holds %q", i, got)
			}
		}
	}
	if st := e.Stats(); int64(kept) != st.Keys || kept < 40_000 {
		t.Errorf("%d keys are found, %+v", kept, st)
	}
}
