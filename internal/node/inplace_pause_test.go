package node

import (
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

func TestCheckWasSilentAboutANodeTooLargeForHoldDown(t *testing.T) {
	for name, c := range map[string]struct {
		mib            int64
		last, holdDown time.Duration
		want           string
	}{
		"small":              {mib: 256},
		"large":              {mib: 2048, want: "longer than hold-down (3s)"},
		"patient members":    {mib: 2048, holdDown: 10 * time.Second},
		"very patient":       {mib: 12288, holdDown: time.Minute},
		"beyond any":         {mib: 32768, holdDown: time.Minute, want: "the longest hold-down"},
		"known to be fast":   {mib: 12288, last: 2 * time.Second},
		"known to be slow":   {mib: 512, last: 5 * time.Second, want: "about 5s"},
		"a slow start, once": {mib: 1, last: 5 * time.Second},
	} {
		found := engine.Attachment{Entries: c.mib << 10, Bytes: c.mib << 20}
		got := pauseWarning(expectedPause(found.Entries, found.Bytes, found, c.last), c.holdDown, false)
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestSlowSaveWasGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := new(Node)
		stalled, stop := n.saving.watch()
		defer stop()

		waited := make(chan error, 1)
		go func() { waited <- n.awaitSave() }() // ends with the stall

		for range 20 {
			await.Sleep(t.Context(), saveStall-time.Second)
			n.saving.steps.Add(1)
		}

		lastStep := time.Now()
		<-stalled
		if stall := time.Since(lastStep); stall < saveStall || stall >= saveWait {
			t.Errorf("given up %s after the last step", stall)
		}
		if err := <-waited; err == nil || time.Since(lastStep) < saveWait {
			t.Errorf("the wait ended %s after the last step: %v", time.Since(lastStep), err)
		}
	})
}

// Without steps for its bytes, a large save would look like a stall.
func TestSaveStepsGrowWithItsSize(t *testing.T) {
	stepsFor := func(keys uint16) int64 {
		e, err := engine.New(engine.Options{Seed: 1, Now: func() int64 { return 1 }, MaxBytes: 32 << 20, File: filepath.Join(t.TempDir(), "arena")})
		if err != nil {
			t.Fatal(err)
		}

		for slot := range keys {
			e.SetServing(slot, true)
			if err := e.Set(slot, []byte("k"), make([]byte, 8<<10), 0); err != nil {
				t.Fatal(err)
			}
		}

		var s saving
		if _, err := e.CloseWith(engine.CloseOptions{Steps: &s.steps}); err != nil {
			t.Fatal(err)
		}
		return s.steps.Load()
	}

	if stepsFor(1000) <= stepsFor(1) {
		t.Error("8 MiB take no more steps than one key")
	}
}
