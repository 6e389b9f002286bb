package engine

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/lib/errs"
)

func wantRefusedFile(t *testing.T, path string, o Options) {
	t.Helper()

	o.File = path
	e, err := New(o)
	if err == nil {
		_ = e.Close()
	}
	if !errors.Is(err, errs.ErrConfig) || !strings.Contains(err.Error(), "raise the limit") {
		t.Fatalf("the start gave %v, want a refusal that says what to do", err)
	}
}

func TestWhatRoomUnderPromisesFits(t *testing.T) {
	slowUnderRace(t)
	for _, size := range []int{1, 100, 1000, 5000, 20_000, 70_000} {
		e, _ := newTest(t, Options{MaxBytes: 32 << 20, Policy: "noeviction"})
		value := make([]byte, size)
		for i := 0; e.Set(slotFor(i), keyFor(i), value, 0) == nil; i++ {
		}

		t.Log(size, float64(e.Stats().Bytes)/float64(e.RoomUnder(32<<20)))
		if held, room := e.Stats().Bytes, e.RoomUnder(32<<20); held < room {
			t.Errorf("values of %d bytes fill the engine at %d bytes, want room for %d", size, held, room)
		}
	}
}

func TestAVolatilePolicyGivesUpOnlyKeysWithATTLForALowerLimit(t *testing.T) {
	slowUnderRace(t)
	const lasting = 2000

	for where, dir := range fileDirs(t) {
		t.Run(where, func(t *testing.T) {
			clock := newClock()
			path := filepath.Join(dir, "arena")
			o := Options{Now: clock.now, MaxBytes: 8 << 20, Shards: 4, Policy: "volatile-lru"}
			e := reopen(t, path, o)
			for i := range 10 * lasting {
				deadline := clock.in(60_000)
				if i%10 == 0 {
					deadline = 0
				}
				mustSet(t, e, slotFor(i), keyFor(i), make([]byte, 200), deadline)
			}

			if err := e.CheckLowerLimit(1 << 20); err != nil {
				t.Errorf("a limit that holds all keys without a TTL was refused: %v", err)
			}
			if err := e.CheckLowerLimit(256 << 10); !strings.Contains(fmt.Sprint(err), "has room for") {
				t.Errorf("a limit below the keys without a TTL gave %v, want a refusal with figures", err)
			}
			mustClose(t, e)

			o.MaxBytes = 256 << 10
			wantRefusedFile(t, path, o)

			o.MaxBytes = 1 << 20
			if st := reopen(t, path, o).Stats(); st.Keys-st.Volatile != lasting {
				t.Errorf("%d keys without a TTL are left, want all %d", st.Keys-st.Volatile, lasting)
			}
		})
	}
}
