// Command neighbours is the drill of clients that pay for each other. Quiet clients renew sessions and locks, while a
// neighbour does something heavy. A seed draws the neighbour and the place. The same case then runs on the new build,
// on the last release and on one Valkey. docs/internals/neighbours.md has the method.
//
// It exits with 1 if the new build has lost a case or given a wrong answer, and with 2 if it could not finish.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime"
	"syscall"

	"github.com/redis/go-redis/v9/logging"
	"github.com/ringcache/ringcache/internal/testkit/machines"
)

// leastThreads keeps the neighbour's goroutines from holding up the quiet clients inside this process.
const leastThreads = 8

var errLost = errors.New("the new build has lost")

func main() {
	logging.Disable() // go-redis would log every refused connection
	runtime.GOMAXPROCS(max(runtime.NumCPU(), leastThreads))

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := drill(ctx, os.Args[1:], os.Stdout)
	stop()

	switch {
	case errors.Is(err, errLost):
		os.Exit(1)
	case err != nil && !errors.Is(err, flag.ErrHelp):
		fmt.Fprintln(os.Stderr, "neighbours:", err)
		os.Exit(2)
	}
}

func drill(ctx context.Context, args []string, out io.Writer) error {
	o, err := parseOptions(args, out)
	if err != nil {
		return err
	}

	if err := machines.Isolate(ctx); err != nil {
		return err
	}

	table := newTable(out, o)
	var failures []error

	for _, c := range o.cases() {
		t, err := try(ctx, o, c)
		if ctx.Err() != nil {
			return ctx.Err()
		}

		// One case that cannot run must not cost the hours of the others.
		if err != nil {
			failures = append(failures, fmt.Errorf("seed %d, %v: %w", c.seed, c, err))
			continue
		}
		table.add(t)
	}
	table.end()

	if len(failures) == 0 && len(table.lost) > 0 {
		return errLost
	}

	return errors.Join(failures...)
}
