package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/testkit/machines"
)

const (
	// calm is the time between complete replicas and the next fault. It is longer than lastSecond, so that
	// all changes that a fault may undo are judged in that fault's round.
	calm = 3 * time.Second
	// answerLimit is how long a whole cluster may take to answer for every key.
	answerLimit = 2 * time.Minute
)

// run is one seed: a site that lives through all of its faults, and the application on it.
type run struct {
	options *options
	folder  string
	out     io.Writer
	clock   clock
	site    *site
	watch   *watch
	rows    *rows
	doors   *doors
	checks  []*healthCheck // by machine

	users []*user
	cases []*keyCase // in the order of the users
	total tally
}

func runSeed(ctx context.Context, o *options, seed uint64, out io.Writer) error {
	faults, err := o.faults(seed)
	if err != nil {
		return err
	}

	r := &run{options: o, folder: o.folder(seed), out: out, clock: clock{time.Now()}}
	if err := os.MkdirAll(r.folder, 0o755); err != nil {
		return err
	}
	fmt.Fprintf(out, "seed %d, %d nodes, unsharded: %t, %d busy processes: %v\n", seed, o.nodes, o.isUnsharded(seed), o.busy, faults)

	if r.site, err = newSite(ctx, o, seed); err != nil {
		return err
	}
	defer r.site.close()

	if err := r.site.open(ctx, o); err != nil {
		return err
	}

	r.watch = newWatch(r.clock, o.nodes+1)
	defer r.watch.close()

	r.rows = newRows()
	defer r.rows.client.Close()

	r.users = newUsers(seed, o.sessions, r.clock)
	stop := r.startApplication(ctx)
	defer stop()

	if err := r.prepare(ctx, o.busy); err != nil {
		return err
	}

	for i, f := range faults {
		f.number = i + 1
		if err := r.round(ctx, f); err != nil {
			return fmt.Errorf("fault %d, %v: %w", f.number, f, err)
		}
	}

	return nil
}

// startApplication sets all users going, until stop is called.
func (r *run) startApplication(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	r.doors = openDoors(machines.ProxyAddr, nodeAddrs(r.site.spare+1))

	var running sync.WaitGroup
	for machine := range r.site.spare + 1 {
		entrance := r.doors.openMachine(func(ctx context.Context, _, addr string) (net.Conn, error) { return r.site.dialOn(ctx, machine, addr) })
		if r.options.healthChecks {
			check := &healthCheck{door: entrance}
			r.checks = append(r.checks, check)
			running.Go(func() { check.live(ctx) })
		}
	}

	running.Go(func() { r.rows.live(ctx) })
	for _, u := range r.users {
		r.cases = append(r.cases, newKeyCase(u.key))
		running.Go(func() { u.live(ctx, r.doors) })
	}

	return func() {
		cancel()
		running.Wait()
		r.doors.close()
	}
}

// prepare fills the nodes for the first time, which is quicker before the machine is made busy.
func (r *run) prepare(ctx context.Context, busy int) error {
	if err := r.fill(ctx); err != nil {
		return err
	}
	if err := r.awaitAnswers(ctx, 0); err != nil {
		return err
	}
	if err := r.site.checkQuotas(ctx); err != nil {
		return err
	}

	return r.site.keepBusy(ctx, busy)
}

// fill stores rows until each owner evicts.
func (r *run) fill(ctx context.Context) error {
	owners, err := r.site.owners(ctx)
	if err != nil {
		return err
	}

	return r.rows.fill(ctx, r.watch, owners)
}

// round takes a full cluster with complete replicas through one fault, and judges all calls since the round before.
func (r *run) round(ctx context.Context, f *fault) error {
	if err := r.site.provideFor(ctx, f.move); err != nil {
		return err
	}
	if err := r.fill(ctx); err != nil {
		return err
	}
	if err := r.site.awaitReplicated(ctx); err != nil {
		return err
	}
	if err := r.aimAtPrimary(ctx, f); err != nil {
		return err
	}

	owners, err := r.site.Owners(ctx)
	if err != nil {
		return err
	}
	for machine, check := range r.checks {
		check.aim(owners, nodeAddr(machine))
	}

	stopSampling := r.watch.sample(ctx, r.site.members)
	err = proc.Pause(ctx, calm)
	evidence := stopSampling()
	if err != nil {
		return err
	}

	if err := r.inject(ctx, f); err != nil {
		r.site.DumpGoroutines(ctx)
		return err
	}

	// A cluster that does not recover has the most to tell, so it is judged too.
	var failure error
	if f.move.kind == drain {
		failure = r.site.removeSpare(ctx)
	}
	if failure == nil {
		failure = r.site.awaitReplicated(ctx)
	}
	f.settled = r.clock.now()
	if failure == nil {
		failure = r.awaitAnswers(ctx, f.settled)
	}

	verdict := r.judgeRound(ctx, f, evidence)
	if failure != nil {
		r.site.DumpGoroutines(ctx)
	}

	return errors.Join(failure, verdict)
}

// awaitAnswers waits until the cache has answered for every key after an instant.
func (r *run) awaitAnswers(ctx context.Context, since time.Duration) error {
	return proc.PollEach(ctx, tableEvery, answerLimit, func(context.Context) error {
		if i := slices.IndexFunc(r.users, func(u *user) bool { return !u.answeredSince(since) }); i >= 0 {
			return fmt.Errorf("no call of %s is answered", r.users[i].key)
		}
		return nil
	})
}

// judgeRound prints a fault's line, and saves its report and the sum so far.
func (r *run) judgeRound(ctx context.Context, f *fault, evidence []string) error {
	rep := &report{clock: r.clock, fault: f, evidence: evidence}
	for i, u := range r.users {
		rep.hear(r.cases[i], u.take())
	}

	r.total.add(rep.sum())
	fmt.Fprintln(r.out, rep.line())

	name := filepath.Join(r.folder, fmt.Sprintf("fault-%02d", f.number))
	failures := []error{os.WriteFile(name+".txt", []byte(rep.text()), 0o644), r.total.save(r.folder)}

	if len(rep.findings) > 0 {
		status, _ := r.site.cli(ctx, "cluster", "status") // it fails if the state is not ok, and tells why
		failures = append(failures, os.WriteFile(name+"-nodes.txt", append(status, r.watch.describe(ctx, r.site.members)...), 0o644))
	}

	return errors.Join(failures...)
}
