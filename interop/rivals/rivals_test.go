package main

import (
	"encoding/xml"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"
	"github.com/ringcache/ringcache/internal/lab/checker"
	"github.com/ringcache/ringcache/internal/lab/drill"
	"github.com/ringcache/ringcache/internal/testkit/redistest"
)

// rival stands in for Valkey, which the tests do not install.
const rival = "redis-server"

func TestMain(m *testing.M) {
	logging.Disable()
	m.Run()
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestWholeRuns(t *testing.T) {
	t.Parallel()
	binary := filepath.Join(t.TempDir(), "ringcache")
	if out, err := exec.Command("go", "build", "-C", "../..", "-ldflags=-s", "-o", binary, "./cmd/ringcache").CombinedOutput(); err != nil {
		t.Fatalf("building the server: %v\n%s", err, out)
	}

	t.Run("crash", func(t *testing.T) { confirmedWritesSurviveAKillAndARestart(t, binary) })
	t.Run("moves", func(t *testing.T) { movesCountTheKeysThatWereKept(t, binary) })
}

func movesCountTheKeysThatWereKept(t *testing.T, binary string) {
	t.Parallel()
	dir := t.TempDir()
	args := strings.Fields("-only busy/(preempt/ringcache|rolling/valkey) -grace 0 -busy-rows 20000 -busy-memory 32 -busy-rate 200 -peace 1s")
	args = append(args, "-ringcache", binary, "-valkey", redistest.Program(t, rival), "-dir", dir)
	if err := rivals(t.Context(), args, t.Output(), t.Output()); !errors.Is(err, errMissed) {
		t.Fatalf("a kill without any grace should lose hot keys: %v", err)
	}

	killed, err := loadResult(dir, runID{busy, "preempt", ringcache})
	must(t, err)
	restarted, err := loadResult(dir, runID{busy, "rolling", valkey})
	must(t, err)
	if killed.Move.Kept < 0.5 || killed.Move.Kept > 0.9 || restarted.Move.Kept != 1 || restarted.Move.Longest == 0 {
		t.Errorf("one of three killed: %+v; restarted behind failovers: %+v", killed.Move, restarted.Move)
	}
}

func confirmedWritesSurviveAKillAndARestart(t *testing.T, binary string) {
	t.Parallel()
	dir := t.TempDir()
	args := strings.Fields("-only room/restart/(keep|valkey) -rows 2000 -logins 100 -locks 50 -tags 20 -before 2s -watch 25s")
	args = append(args, "-ringcache", binary, "-valkey", redistest.Program(t, rival), "-valkey-flags", "--cluster-node-timeout 2000", "-dir", dir)
	must(t, rivals(t.Context(), args, t.Output(), t.Output()))

	for _, product := range []string{keep, valkey} {
		r, err := loadResult(dir, runID{room, "restart", product})
		must(t, err)
		if len(r.Events) != 2 || r.total(misses) == 0 || r.total(lostLogins.confirmed()) > 0 {
			t.Errorf("%s: events %v, %d misses, examples %q", product, r.Events, r.total(misses), r.Examples)
		}
	}

	picture, err := os.ReadFile(filepath.Join(dir, "restart.svg"))
	must(t, err)
	must(t, xml.Unmarshal(picture, new(struct{})))
	if curves := strings.Count(string(picture), "<polyline"); curves != 2 {
		t.Errorf("the picture has %d curves, want 2", curves)
	}
}

func TestPlantedLossesAndOldValuesAreCountedOnce(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	cluster, err := drill.StartValkey(ctx, drill.Layout{Binary: redistest.Program(t, rival), Machines: 3, Memory: 32 << 20})
	must(t, err)
	defer cluster.Close()
	client := connect(cluster.Addrs())
	defer client.Close()

	// The cluster has no replicas, so WAIT 0 confirms every write, and WAIT 1 none.
	app, err := newApplication(&options{rows: 500, logins: 10, locks: 10, tags: 5, warm: 2}, 100, 0)
	must(t, err)
	must(t, app.warm(ctx, cluster.Addrs(), full))
	must(t, app.storeOthers(ctx, client))
	app.tally.begin(time.Second)
	app.replicas = 1
	must(t, app.serve(ctx, client, request{login, 0, true}))
	must(t, app.serve(ctx, client, request{row, 7, false}))
	must(t, app.serve(ctx, client, request{row, 7, true}))

	_, err = client.Pipelined(ctx, func(behindItsBack redis.Pipeliner) error {
		for _, key := range []string{app.logins[0].key(), app.logins[1].key(), app.locks[0].key(), app.tags[1].key()} {
			behindItsBack.Del(ctx, key)
		}
		behindItsBack.SRem(ctx, app.tags[0].key(), app.pages.key(0))
		behindItsBack.Set(ctx, app.logins[0].deleted, "back", 0)
		behindItsBack.Set(ctx, app.rows.key(7), app.rows.value(checker.Write{Key: 7, Version: 1}), 0)
		behindItsBack.Set(ctx, app.rows.key(8), "torn", 0)
		return nil
	})
	must(t, err)

	for _, r := range []request{{row, 7, false}, {row, 8, false}, {login, 1, false}, {page, 0, true}, {page, 0, false}, {page, 1, false}} {
		must(t, app.serve(ctx, client, r))
	}
	must(t, app.audit(ctx, cluster.Addrs()))
	must(t, app.audit(ctx, cluster.Addrs()))

	for c, want := range map[counter]int{
		lostLogins: 2, lostLogins.confirmed(): 1,
		lostLocks: 1, lostLocks.confirmed(): 1,
		lostTagSets: 2, lostTagSets.confirmed(): 2,
		oldValues: 2, oldPages: 1, wrongValues: 1,
	} {
		if got := sum(app.tally.counts[c]); got != want {
			t.Errorf("%s: %d, want %d", c, got, want)
		}
	}
}

// steady makes a result with a constant rate of loads, and a burst late in the watch.
func steady(id runID, rate, burst int) *result {
	counts := slices.Repeat([]int{rate}, 901)
	counts[5] = 1_000_000 // before the event
	counts[700] += burst

	return &result{
		runID:         id,
		Before:        10,
		Counts:        map[counter][]int{loads: counts, confirmedWrites: counts},
		ServersBefore: []drill.Server{{Info: map[string]string{"evicted_keys": "1"}}},
	}
}

func TestEachGoalCanBeMissed(t *testing.T) {
	lossy := steady(runID{room, "zone", keep}, 10, 0)
	lossy.Counts[lostLocks.confirmed()] = []int{0, 1}
	others := report{steady(runID{full, control, valkey}, 100, 0), steady(runID{full, "kill", valkey}, 100, 0), steady(runID{room, control, keep}, 10, 0)}

	for _, c := range []struct{ meets, misses *result }{
		{steady(runID{full, control, keep}, 84, 0), steady(runID{full, control, keep}, 86, 0)},
		{steady(runID{full, "kill", keep}, 80, 200), steady(runID{full, "kill", keep}, 80, 201)},
		{steady(runID{room, "kill", keep}, 10, 59), steady(runID{room, "kill", keep}, 10, 61)},
		{steady(lossy.runID, 10, 0), lossy},
	} {
		if err := append(report{c.meets}, others...).judge(io.Discard); err != nil {
			t.Errorf("%v within its limit: %v", c.meets.runID, err)
		}
		if err := append(report{c.misses}, others...).judge(io.Discard); !errors.Is(err, errMissed) {
			t.Errorf("%v beyond its limit: %v", c.misses.runID, err)
		}
	}
}

func TestBadOptionsAreNamed(t *testing.T) {
	for args, want := range map[string]string{
		"-machines 4":               "multiple of the 3 zones",
		"-rate 0":                   "-rate is 0; give 1 to",
		"-only (":                   "-only: ",
		"-only flood":               "matches no run",
		"kill":                      "choose runs with -only",
		"-only valkey -valkey none": "name the executables",
	} {
		err := rivals(t.Context(), strings.Fields(args), io.Discard, io.Discard)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", args, err, want)
		}
	}
}
