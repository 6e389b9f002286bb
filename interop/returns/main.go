// Command returns is the drill of a machine that fails and comes back. Full nodes and their proxies run from the
// production files, while users renew sessions and locks. A seed draws one fault after another, half of them in a move, and a
// judge that knows only what the application knows looks for lost keys, old values, undone deletes and second holders.
// docs/internals/drill.md has the method.
//
// It exits with 1 if there was harm, and with 2 if it could not finish.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"syscall"

	"github.com/redis/go-redis/v9/logging"
	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/testkit/machines"
)

// insideArg is the first argument by which this program starts itself in a network namespace. The second is the seed.
const insideArg = "inside"

var errHarm = errors.New("there was harm")

func main() {
	logging.Disable() // go-redis would log every refused connection
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)

	var err error
	if len(os.Args) > 2 && os.Args[1] == insideArg {
		err = runInside(ctx, os.Args[2], os.Args[3:])
	} else {
		_, err = drill(ctx, os.Args[1:], os.Stdout)
	}
	stop()

	switch {
	case errors.Is(err, errHarm):
		os.Exit(1)
	case err != nil && !errors.Is(err, flag.ErrHelp):
		fmt.Fprintln(os.Stderr, "returns:", err)
		os.Exit(2)
	}
}

// drill runs the seeds one after the other, each on new machines, and prints their sum.
func drill(ctx context.Context, args []string, out io.Writer) (total tally, err error) {
	o, err := parseOptions(args, out)
	if err != nil {
		return total, err
	}

	var failures []error
	for _, seed := range o.seeds {
		var failure error
		if !o.sumOnly {
			if err := os.RemoveAll(o.folder(seed)); err != nil {
				return total, err
			}
			failure = runIsolated(ctx, seed, args, out)
		}

		// A run that broke off has still judged its earlier faults.
		part, err := loadTally(o.folder(seed))
		total.add(part)

		if failure != nil || err != nil {
			failures = append(failures, fmt.Errorf("seed %d: %w", seed, errors.Join(failure, err)))
		}
		if ctx.Err() != nil {
			break
		}
	}

	total.print(out)
	fmt.Fprintf(out, "Histories and logs are in %s.\n", o.dir)

	if len(failures) == 0 && total.Harmful > 0 {
		return total, errHarm
	}
	return total, errors.Join(failures...)
}

// runIsolated runs one seed in a process with a network of its own.
func runIsolated(ctx context.Context, seed uint64, args []string, out io.Writer) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}

	spec, err := machines.Isolated(ctx, self, slices.Concat([]string{insideArg, strconv.FormatUint(seed, 10)}, args)...)
	if err != nil {
		return err
	}
	spec.Output = out

	var group proc.Group
	defer group.Close()

	inside, err := group.Start(ctx, spec)
	if err != nil {
		return err
	}

	if err := inside.Wait(ctx); err != nil {
		// SIGTERM lets it remove the nodes' directories.
		return errors.Join(ctx.Err(), inside.Term(context.WithoutCancel(ctx), stopLimit))
	}
	if state := inside.Ended(); !state.Success() {
		return fmt.Errorf("the run broke off (%v)", state)
	}

	return nil
}

func runInside(ctx context.Context, seedText string, args []string) error {
	seed, err := strconv.ParseUint(seedText, 10, 64)
	if err != nil {
		return err
	}

	o, err := parseOptions(args, os.Stderr)
	if err != nil {
		return err
	}

	return runSeed(ctx, o, seed, os.Stdout)
}
