package lua

import (
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

func TestRunawayScanHoldsASingleNodeForAMinute(t *testing.T) {
	const keys = 10_000_000
	w := walk{keys: keys, listed: keys}
	check := func(what string, elapsed, want time.Duration) {
		t.Helper()
		w.noteProgress(func() time.Duration { return elapsed })
		if got := w.mostTime(); got != want {
			t.Errorf("%s: %v, want %v", what, got, want)
		}
	}

	check("the first pass", 3*time.Second, 3*time.Second+maxExtraTime)
	check("another pass", 6*time.Second, 3*time.Second+maxExtraTime)

	w.arguments = argumentsPerKey * keys
	check("commands on the keys", 7*time.Second, 7*time.Second+maxExtraTime)
	w.arguments *= 2
	check("endless commands", 11*time.Second, 7*time.Second+maxExtraTime)

	w.keys *= 2
	check("the upper limit", time.Hour, maxWalkTime)
}

// No two replies are alike, but all come from the same small hash.
func TestRereadingAChangingCollectionLiftsTheMemoryBound(t *testing.T) {
	store, err := engine.New(engine.Options{Seed: 1, MaxBytes: 16 << 20, NoBackground: true, Now: time.Now().UnixMilli})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()

	const source = `for i = 1, 50 do redis.call('hset', 'k', i, ('x'):rep(2000)) end
		for i = 1, 400 do redis.call('hincrby', 'k', 'n', 1) redis.call('hgetall', 'k') end return 'done'`
	var w resp.Writer
	execute(withTime(time.Hour), store, &w, "EVAL", source, "1", "k")

	if got := string(w.Buf); !strings.Contains(got, "script-memory") {
		t.Errorf("after reading 40 MB from 100 KB: %q", got)
	}
}
