// Command rivals runs ring-cache beside Valkey Cluster, in the same memory and under the same requests from
// go-redis, lets the same thing happen to both, and reports what the database and the users feel.
//
// Crashes are only counted, so their runs may share one machine. Moves are timed, and run one by one.
// docs/internals/drill.md has the method.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"sync"
	"syscall"

	"github.com/redis/go-redis/v9/logging"
)

// maxWarming is how many runs start and warm their cluster at a time, which takes all the CPU that
// it gets. Taking turns also keeps the events of different runs apart.
const maxWarming = 3

func main() {
	logging.Disable() // go-redis would log every refused connection
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := rivals(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()

	if err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, "rivals:", err)
		os.Exit(1)
	}
}

func rivals(ctx context.Context, args []string, stdout, stderr io.Writer) error {
	o, err := parseOptions(args, stderr)
	if err != nil {
		return err
	}
	runs, err := plan(o, log.New(stderr, "", log.Ltime))
	if err != nil {
		return err
	}
	if err := os.MkdirAll(o.dir, 0o755); err != nil {
		return err
	}

	results, failures := collect(ctx, o, runs)
	if len(results) == 0 {
		return failures
	}
	return errors.Join(failures, results.print(stdout), results.draw(o.dir), results.judge(stdout))
}

// plan returns the runs that the options choose.
func plan(o *options, progress *log.Logger) (runs []*run, err error) {
	add := func(fill string, events []event, products ...string) {
		for _, event := range events {
			for _, product := range products {
				id := runID{Fill: fill, Event: event.name, Product: product}
				if o.only.MatchString(id.String()) {
					runs = append(runs, &run{runID: id, options: o, event: event, progress: progress})
				}
			}
		}
	}
	add(full, crashes, keep, fade, valkey)
	if o.records != nil {
		add(full, []event{rolling}, keep, fade, valkey)
	}
	add(room, crashes, keep, fade, valkey)
	add(busy, moves, ringcache, valkey)
	if len(runs) == 0 {
		return nil, fmt.Errorf("-only %s matches no run; their names are like full/kill/keep and room/none/valkey", o.only)
	}

	for _, r := range runs {
		if r.binary, err = executable(o, r.Product); err != nil && !o.reportOnly {
			return nil, err
		}
	}
	return runs, nil
}

// executable returns an absolute path, since every server runs in a directory of its own.
func executable(o *options, product string) (string, error) {
	name := o.ringcache
	if product == valkey {
		name = o.valkey
	}

	path, err := exec.LookPath(name)
	if err != nil {
		return "", fmt.Errorf("%w; name the executables with -ringcache and -valkey", err)
	}
	return filepath.Abs(path)
}

// collect makes the runs side by side, and returns the results of those that did not fail.
func collect(ctx context.Context, o *options, runs []*run) (report, error) {
	failures := make([]error, len(runs))
	if !o.reportOnly {
		jobs := o.jobs
		if slices.ContainsFunc(runs, func(r *run) bool { return r.Fill == busy }) {
			jobs = 1
		}

		running := make(chan struct{}, jobs)
		warming := make(chan struct{}, maxWarming)
		var wg sync.WaitGroup
		for i, r := range runs {
			running <- struct{}{}
			warming <- struct{}{}
			wg.Go(func() { // ends with its run
				warmed := sync.OnceFunc(func() { <-warming })
				if err := r.execute(ctx, warmed); err != nil {
					failures[i] = fmt.Errorf("%v: %w", r.runID, err)
					r.progress.Print(failures[i])
				}
				warmed()
				<-running
			})
		}
		wg.Wait()
	}

	var results report
	for i, r := range runs {
		if failures[i] != nil {
			continue
		}
		result, err := loadResult(o.dir, r.runID)
		if err != nil {
			failures[i] = err
			continue
		}
		results = append(results, result)
	}
	return results, errors.Join(failures...)
}
