package engine

import (
	"maps"
	"slices"
	"testing"
)

// usedKeys returns the names behind the uses since the last call.
func usedKeys(e *Engine) (names []string, complete bool) {
	uses, complete := e.TakeUses(nil)

	found := map[string]bool{}
	e.HeatOfUses(uses, func(k KeyHeat) { found[string(k.Name)] = true })

	return slices.Sorted(maps.Keys(found)), complete
}

func newUsesTest(t *testing.T, keys int) (e *Engine, c *clock, read func(i int)) {
	e, c = newTest(t, Options{MaxBytes: 32 << 20, Shards: 4})
	e.SampleHits(true)
	for i := range keys {
		mustSet(t, e, slotFor(i%50), keyFor(i), []byte("v"), 0)
	}

	return e, c, func(i int) {
		if _, _, err := e.Get(slotFor(i%50), keyFor(i), nil); err != nil {
			t.Fatalf("key %d: %v", i, err)
		}
	}
}

func TestUsesNameTheKeysThatWereReadAndAreStillThere(t *testing.T) {
	e, _, read := newUsesTest(t, 20_000)

	var want []string
	for i := 0; i < 20_000; i += 97 {
		read(i)
		want = append(want, string(keyFor(i)))
	}

	read(1)
	tx := e.LockAny(slotFor(1))
	tx.Delete(keyFor(1))
	tx.Unlock()

	if got, complete := usedKeys(e); !complete || !slices.Equal(got, want) {
		t.Errorf("%d keys are named, want %d; complete = %v", len(got), len(want), complete)
	}
	if got, _ := usedKeys(e); len(got) > 0 {
		t.Errorf("without a read: %v", got)
	}
}

func TestHotKeyIsListedNowAndThen(t *testing.T) {
	e, c, read := newUsesTest(t, 1)

	for range maxFreq {
		read(0)
	}
	e.TakeUses(nil)

	for range 10 << useEpochBits {
		c.add(1000)
		for range 100 {
			read(0)
		}
	}

	if uses, _ := e.TakeUses(nil); len(uses) != 10 {
		t.Errorf("it is listed %d times in ten epochs", len(uses))
	}
}

func TestUsesAreBoundedAndSayWhenSomeAreMissing(t *testing.T) {
	e, _, read := newUsesTest(t, 2*maxUses)
	for i := range 2 * maxUses {
		read(i)
	}

	if uses, complete := e.TakeUses(nil); complete || len(uses) > maxUses {
		t.Errorf("%d uses, complete = %v", len(uses), complete)
	}

	read(0)
	if got, complete := usedKeys(e); !complete || len(got) != 1 {
		t.Errorf("afterwards: %v, complete = %v", got, complete)
	}
}

func TestLargeEngineListedNoMoreUsesThanASmallOne(t *testing.T) {
	e, err := New(Options{MaxBytes: 4 << 30, NoBackground: true, Now: func() int64 { return 1 }})
	if err != nil {
		t.Fatal(err)
	}
	defer e.Close()

	if most := e.MostUses(); most != 4*maxUses {
		t.Errorf("it lists %d uses, want %d", most, 4*maxUses)
	}
}
