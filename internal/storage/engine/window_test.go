package engine

import (
	"fmt"
	"testing"
)

// Each way of touching a key keeps a late pull out. Expiry is none: the source may have renewed the entry.
func TestTouchedKeysAreNeverAdded(t *testing.T) {
	slowUnderRace(t)
	for _, tc := range []struct {
		name  string
		touch func(e *Engine, c *clock, k []byte)
		want  AddResult
	}{
		{"nothing", func(*Engine, *clock, []byte) {}, Added},
		{"read of an absent key", func(e *Engine, _ *clock, k []byte) { e.Get(1, k, nil) }, Added},
		{"write of another key", func(e *Engine, _ *clock, k []byte) { e.Set(1, []byte("other"), nil, 0) }, Added},
		{"write in another slot", func(e *Engine, _ *clock, k []byte) { e.Set(2, k, nil, 0) }, Added},
		{"write", func(e *Engine, _ *clock, k []byte) { e.Set(1, k, nil, 0) }, Touched},
		{"delete of an absent key", func(e *Engine, _ *clock, k []byte) { e.Delete(1, k) }, Touched},
		{"write and delete", func(e *Engine, _ *clock, k []byte) {
			e.Set(1, k, nil, 0)
			e.Delete(1, k)
		}, Touched},
		{"write with a passed deadline", func(e *Engine, c *clock, k []byte) { e.Set(1, k, nil, c.in(-1)) }, Touched},
		{"expiry on read", func(e *Engine, c *clock, k []byte) {
			e.Set(1, k, nil, c.in(5))
			e.OpenWindow(1, 100)
			c.add(6)
			e.Get(1, k, nil)
		}, Added},
		{"expiry of what a client has written since", func(e *Engine, c *clock, k []byte) {
			e.Set(1, k, nil, c.in(5))
			c.add(6)
			e.Sweep()
		}, Touched},
		{"expiry that the pull meets", func(e *Engine, c *clock, k []byte) {
			e.Set(1, k, nil, c.in(5))
			e.OpenWindow(1, 100)
			c.add(6)
		}, Added},
		{"expiry by sweep", func(e *Engine, c *clock, k []byte) {
			e.Set(1, k, nil, c.in(5))
			e.OpenWindow(1, 100)
			c.add(6)
			e.Sweep()
		}, Added},
		{"eviction", func(e *Engine, _ *clock, k []byte) {
			e.Set(1, k, nil, 0)
			e.OpenWindow(1, 100)
			e.SetMaxBytes(1)
			e.SetMaxBytes(0)
		}, Touched},
		{"TTL change and invalidation", func(e *Engine, c *clock, k []byte) {
			e.Set(1, k, nil, 0)
			e.OpenWindow(1, 100)
			tx := e.LockAny(1)
			tx.SetDeadline(k, c.in(5))
			tx.Invalidate(k)
			tx.Unlock()
		}, Touched},
		{"an earlier pull that was evicted", func(e *Engine, _ *clock, k []byte) {
			e.AddToWindow(1, 0, Arrival{Key: k})
			e.SetMaxBytes(1)
			e.SetMaxBytes(0)
		}, Touched},
		{"a pull that came expired", func(e *Engine, c *clock, k []byte) { e.AddToWindow(1, 0, Arrival{Key: k, Deadline: c.in(-1)}) }, Added},
		{"mark", func(e *Engine, _ *clock, k []byte) {
			tx := e.LockAny(1)
			tx.MarkTouched(k)
			tx.Unlock()
		}, Touched},
		{"flush", func(e *Engine, _ *clock, k []byte) { e.Flush() }, WindowClosed},
		{"drop", func(e *Engine, _ *clock, k []byte) { e.DropSlot(1) }, WindowClosed},
		{"close", func(e *Engine, _ *clock, k []byte) { e.CloseWindow(1) }, WindowClosed},
		{"a full filter", func(e *Engine, _ *clock, k []byte) {
			for i := range 101 {
				e.Delete(1, fmt.Append(nil, i))
			}
		}, WindowFull},
	} {
		t.Run(tc.name, func(t *testing.T) {
			e, c := newTest(t, Options{})
			k := []byte("key")
			e.OpenWindow(1, 100)
			tc.touch(e, c, k)
			tx := e.LockAny(1)
			pullable := tx.Untouched(k)
			tx.Unlock()
			got, err := e.AddToWindow(1, 0, Arrival{Key: k, Value: []byte("pulled"), Deadline: c.in(50)})
			if got != tc.want || err != nil || pullable != (tc.want == Added) {
				t.Fatalf("%v %v, untouched %v; want %v", got, err, pullable, tc.want)
			}
			v, deadline, err := e.Get(1, k, nil)
			if added := err == nil && string(v) == "pulled" && deadline == c.in(50); added != (tc.want == Added) {
				t.Fatalf("afterwards %q until %d, %v", v, deadline, err)
			}
		})
	}
}

// The filter keeps every key up to its bound, exactly.
func TestWindowFilterHasNoFalseNegatives(t *testing.T) {
	e, _ := newTest(t, Options{Seed: 1})
	const keys = 5000
	e.OpenWindow(3, keys)
	for i := range keys {
		e.Delete(3, keyFor(i))
		e.Delete(3, keyFor(i/2))
	}
	if got := e.Window(3); got != (WindowState{Open: true, Keys: keys}) {
		t.Fatalf("%+v", got)
	}
	if b := e.Stats().WindowBytes; b < 8*keys || b > 22*keys {
		t.Errorf("%d keys take %d bytes", keys, b)
	}
	tx := e.LockAny(3)
	for i := range keys {
		if tx.Untouched(keyFor(i)) {
			t.Fatalf("key %d is forgotten", i)
		}
	}
	untouched := 0
	for i := range keys {
		if tx.Untouched(keyFor(keys + i)) {
			untouched++
		}
	}
	tx.Unlock()
	if untouched < keys {
		t.Errorf("only %d of %d other keys are untouched", untouched, keys)
	}
	e.Delete(3, []byte("one more"))
	if got := e.Window(3); got != (WindowState{Full: true}) {
		t.Fatalf("%+v", got)
	}
	if b := e.Stats().WindowBytes; b != 0 {
		t.Errorf("a window that ended takes %d bytes", b)
	}
}

// What was asked for in one window is not added to the next.
func TestAddToWindowKnowsWindowsApart(t *testing.T) {
	e, _ := newTest(t, Options{})
	first := e.OpenWindow(1, 10)
	second := e.OpenWindow(1, 10)
	if first == 0 || second == first {
		t.Fatalf("windows %d and %d", first, second)
	}
	tx := e.LockAny(1)
	if got := tx.Window(); got != second || tx.Serving() != e.Serving(1) {
		t.Errorf("window %d, want %d", got, second)
	}
	tx.Unlock()
	for _, tc := range []struct {
		gen  uint64
		want AddResult
	}{{first, WindowClosed}, {second + 1, WindowClosed}, {second, Added}, {second, Touched}} {
		if got, err := e.AddToWindow(1, tc.gen, Arrival{Key: []byte("k"), Value: []byte("v")}); got != tc.want || err != nil {
			t.Errorf("window %d: %v %v, want %v", tc.gen, got, err, tc.want)
		}
	}
	e.CloseWindow(1)
	tx = e.LockAny(1)
	defer tx.Unlock()
	if got := tx.Window(); got != 0 {
		t.Errorf("window %d after its end", got)
	}
}

// The filters of all windows together are bounded, whatever each may have.
func TestWindowsTogetherAreBounded(t *testing.T) {
	if testing.Short() || raceEnabled {
		t.Skip("long")
	}
	e, _ := newTest(t, Options{MaxBytes: 32 << 20})
	const slots = 5
	for slot := range uint16(slots) {
		e.OpenWindow(slot, MaxWindowKeys)
	}
	var most int64
	for i := range 400_000 {
		k := keyFor(i)
		for slot := range uint16(slots) {
			_, _ = e.Delete(slot, k)
		}
		most = max(most, e.windows.Load())
	}
	full := 0
	for slot := range uint16(slots) {
		if w := e.Window(slot); w.Full && !w.Open {
			full++
		}
	}
	if full == 0 || full == slots || most > windowBytes {
		t.Errorf("%d of %d windows ended, the filters took up to %d bytes, limit %d", full, slots, most, windowBytes)
	}
}

// With 32 bits for each key, about ten of these imports were taken for touched keys. And they
// filled the filter, which ended the window.
func TestLargeSlotLostKeysInMove(t *testing.T) {
	oneGoroutine(t)
	const keys = 200_000
	e, _ := newTest(t, Options{MaxBytes: 64 << 20})
	e.OpenWindow(1, keys)
	for i := range keys {
		e.Delete(1, keyFor(i))
	}
	for i := range keys {
		if got, err := e.AddToWindow(1, 0, Arrival{Key: keyFor(keys + i)}); got != Added || err != nil {
			t.Fatalf("import %d: %v, %v", i, got, err)
		}
	}
}

func TestRenewedArrivalReplacesOnlyAnEntryWithAnEarlierDeadline(t *testing.T) {
	key := []byte("key")

	for name, tc := range map[string]struct {
		here, there int64 // deadlines; 0: none
		plain       bool
		touched     bool
		want        AddResult
	}{
		"a later deadline":        {here: 2e6, there: 3e6, want: Added},
		"none any more":           {here: 2e6, want: Added},
		"the same deadline":       {here: 2e6, there: 2e6, want: Touched},
		"an earlier deadline":     {here: 3e6, there: 2e6, want: Touched},
		"the entry has none":      {there: 3e6, want: Touched},
		"neither has one":         {want: Touched},
		"it is not renewed":       {here: 2e6, there: 3e6, plain: true, want: Touched},
		"a client has changed it": {here: 2e6, there: 3e6, touched: true, want: Touched},
	} {
		e, _ := newTest(t, Options{})
		mustSet(t, e, 1, key, nil, tc.here)
		gen := e.OpenWindow(1, 10)
		if tc.touched {
			mustSet(t, e, 1, key, nil, tc.here)
		}

		got, err := e.AddToWindow(1, gen, Arrival{Key: key, Deadline: tc.there, Renewed: !tc.plain})

		want := tc.here
		if tc.want == Added {
			want = tc.there
		}
		if _, deadline, _ := e.Get(1, key, nil); (got != tc.want) || (err != nil) || (deadline != want) {
			t.Errorf("%s: got %v (%v) and the deadline %d, want %v and %d", name, got, err, deadline, tc.want, want)
		}
	}
}
