package main

import (
	"context"
	"encoding/xml"
	"io"
	"log"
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
	"github.com/ringcache/ringcache/internal/testkit/binarytest"
	"github.com/ringcache/ringcache/internal/testkit/machines"
	"github.com/ringcache/ringcache/internal/testkit/redistest"
)

// rival stands in for Valkey, which the tests do not install.
const rival = "redis-server"

// asProgram is the first argument by which a test has this executable act as the program, which needs a namespace to itself.
const asProgram = "as-program"

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == asProgram {
		logging.Disable()
		if err := rivals(context.Background(), os.Args[2:], os.Stdout, os.Stderr); err != nil {
			log.Fatal(err)
		}
		return
	}

	logging.Disable()
	m.Run()
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func runProgram(t *testing.T, args []string, stdout io.Writer) {
	t.Helper()

	program := exec.CommandContext(t.Context(), os.Args[0], slices.Concat([]string{asProgram, "-files", "../../deploy/production"}, args)...)
	program.Stdout = stdout
	program.Stderr = t.Output()
	must(t, program.Run())
}

func TestWholeRuns(t *testing.T) {
	t.Parallel()
	binary := binarytest.Path(t)

	t.Run("starved", func(t *testing.T) { starve(t, binary) })
	for _, product := range []string{production, valkey} { // starve runs without the profile
		t.Run(product, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			args := strings.Fields("-seed 1 -events rolling,kill,bulk -bulk 1 -memory 32 -rows 2000 -row-size 1000 -logins 200 -locks 50 -warm 1000 -rate 200 -peace 1s -watch 1s -away 0s -timeout 30s")
			args = append(args, "-only", product, "-ringcache", binary, "-ring-flags", "--join-steps 1", "-valkey", redistest.Program(t, rival), "-dir", dir)

			var printed, again strings.Builder
			runProgram(t, args, &printed)
			must(t, rivals(t.Context(), []string{"-report", "-dir", dir}, &again, t.Output()))
			if printed.String() != again.String() || !strings.Contains(printed.String(), "CPU a request after all events") {
				t.Errorf("the run printed\n%s\nand the report\n%s", &printed, &again)
			}

			folders, _ := filepath.Glob(filepath.Join(dir, "*"))
			checkRun(t, folders[0])
		})
	}
}

// starve floods nodes that have the default timeouts and a twentieth of a core. Only counts are judged.
func starve(t *testing.T, binary string) {
	t.Parallel()
	dir := t.TempDir()
	args := strings.Fields("-seed 1 -workers 0 -events overload -overload 5s -millicores 50 -rows 2000 -row-size 100 -logins 200 -locks 50 -warm 0 -rate 20 -peace 0 -watch 1s -timeout 30s")
	runProgram(t, append(args, "-only", ringcache, "-ringcache", binary, "-dir", dir), t.Output())

	folders, _ := filepath.Glob(filepath.Join(dir, "*"))
	results, err := loadResults(folders[0])
	must(t, err)

	p := results[0].Periods[1]
	if p.Deaths > 0 || mean(p.Overload.Answered) == 0 {
		t.Errorf("want answers and no verdict of death, got %+v", p.Overload)
	}
	if p.Sampled == 0 || p.Kept != p.Sampled || p.Counts[lostLogins]+p.Counts[lostLocks]+p.Counts[staleValues] > 0 {
		t.Errorf("%d of %d rows were kept: %q", p.Kept, p.Sampled, p.Examples)
	}
	if remarks := strings.Join(results[0].Remarks, "; "); strings.Contains(remarks, "settled") {
		t.Error(remarks)
	}
}

func checkRun(t *testing.T, folder string) {
	results, err := loadResults(folder)
	must(t, err)
	periods := results[0].Periods

	if start := results[0].Start; start.Took == 0 || start.CPU == 0 {
		t.Errorf("the start was not measured: %+v", start)
	}

	// Each row travels once from the client, which must not count, and once to its replica.
	if each := periods[0].bytesEach(); results[0].Product == valkey && (each < 100 || each > 1500) {
		t.Errorf("the fill sent %.0f B between nodes for a row of 1,000 B", each)
	}

	kill := periods[3]
	if len(kill.Steps) != 2 || kill.Confirmed == 0 || kill.Kept == 0 || kill.Counts[lostLogins.confirmed()] > 0 {
		t.Errorf("steps %v, %d confirmed, %d kept, examples %q", kill.Steps, kill.Confirmed, kill.Kept, kill.Examples)
	}
	if results[0].Product == production && (kill.Promised == 0 || kill.ClassUse == 0) {
		t.Errorf("%d logins are within the quota, of which %g %% are used", kill.Promised, kill.ClassUse)
	}
	if kill.CPU <= 0 || kill.PeerBytes == 0 || kill.Resident == 0 {
		t.Errorf("the kill cost %+v", kill.cost)
	}

	for i, name := range poolNames {
		if got := kill.Pools[i].Counts; got[loads] >= got[reads] || got[wrongValues] > 0 {
			t.Errorf("the workers of the %s found no rows, or wrong ones: %v", name, got)
		}
	}

	if bulk := periods[4]; bulk.Counts[batchWrites] < 25_000 {
		t.Errorf("four passes over 6,710 keys made %d writes: %q", bulk.Counts[batchWrites], bulk.Examples)
	}

	picture, err := os.ReadFile(filepath.Join(folder, "03-kill.svg"))
	must(t, err)
	must(t, xml.Unmarshal(picture, new(struct{})))
}

func TestPlantedLossesAndOldValuesAreCountedOnce(t *testing.T) {
	t.Parallel()
	cluster, err := machines.StartValkey(t.Context(), machines.Layout{Binary: redistest.Program(t, rival), Machines: 3, Memory: 32 << 20})
	must(t, err)
	defer cluster.Close()

	for i, form := range loginForms {
		t.Run(form, func(t *testing.T) {
			app := newApplication(&setting{Machines: 3, Memory: 32, Rows: 500, RowSize: 100, Logins: 10, Locks: 10, Timeout: time.Minute,
				LoginForm: form, Renewal: renewals[i], LockForm: lockForms[i], CounterForm: counterForms[i], TagForm: tagForms[i%2]}, cluster.Addrs())
			defer app.close()

			must(t, app.client.ForEachMaster(t.Context(), func(ctx context.Context, c *redis.Client) error { return c.FlushAll(ctx).Err() }))
			must(t, app.fill(t.Context(), cluster.Addrs()))
			must(t, app.warm(t.Context(), cluster.Addrs(), newRequests(app.setting, 0, 0)))
			plantAndCount(t, app)
		})
	}
}

func plantAndCount(t *testing.T, app *application) {
	ctx := t.Context()
	serve := func(requests ...request) {
		for _, r := range requests {
			must(t, app.serve(ctx, r))
		}
	}

	// The cluster has no replicas, so WAIT 0 confirms every write, and WAIT 1 none.
	var p period
	must(t, app.prepare(ctx, app.client, &p))
	app.Replicas = 1
	app.sessions.room = 11
	serve(request{kind: crawl})
	serve(request{login, 0, true}, request{lock, 5, true}, request{row, 7, true}, request{increment, 0, false}, request{increment, 0, false})

	_, err := app.client.Pipelined(ctx, func(behindItsBack redis.Pipeliner) error {
		for _, key := range []string{app.logins[0].key(), app.logins[1].key(), app.locks[0].key(), app.locks[1].key(),
			app.tags[0].key(), app.tags[1].key(), "counter:0", "row:20", "row:21"} {
			behindItsBack.Del(ctx, key)
		}
		behindItsBack.Set(ctx, app.logins[0].deleted[0], "back", 0)
		behindItsBack.Set(ctx, "row:7", app.rows.value(checker.Write{Key: 7, Version: 1}), 0)
		behindItsBack.Set(ctx, "row:8", "torn", 0)
		return nil
	})
	must(t, err)

	// Requests meet one loss of each kind, and the audit finds the other.
	serve([]request{{row, 7, false}, {row, 8, false}, {row, 20, false}, {login, 1, false}, {lock, 1, false},
		{page, 0, true}, {page, 0, false}, {page, 8, true}, {page, 8, false}, {increment, 0, false}, {increment, 0, false}}...)
	must(t, app.audit(ctx, app.client, &p))
	must(t, app.audit(ctx, app.client, new(period)))

	for c, want := range map[counter]int{
		lostLogins: 2, lostLogins.confirmed(): 1, lostPromised: 1, crawled: 1,
		lostLocks: 2, lostLocks.confirmed(): 2,
		lostTagSets: 2, lostTagSets.confirmed(): 2,
		countersBack: 1, staleValues: 2, stalePages: 1, wrongValues: 1, failedRequests: 0,
	} {
		if got := app.tally.Counts[c]; got != want {
			t.Errorf("%s: %d, want %d: %q", c, got, want, app.tally.Examples[c])
		}
	}
	if p.Confirmed != 20 || p.Sampled != 499 || p.Kept != 497 {
		t.Errorf("%d logins and locks were confirmed, and %d of %d rows kept", p.Confirmed, p.Kept, p.Sampled)
	}
}
