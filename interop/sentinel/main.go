// Command sentinel compares a full unsharded cluster with Valkey and three Sentinels. An application with go-redis
// runs through a rolling restart and three ways to lose the primary, and counts what fails and what is lost.
// It prints a table for each size of values. docs/performance/sentinel.md has the method.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/redis/go-redis/v9/logging"
	"github.com/ringcache/ringcache/internal/testkit/machines"
)

func main() {
	logging.Disable() // go-redis would log every refused connection

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := compare(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()

	if (err != nil) && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, "sentinel:", err)
		os.Exit(1)
	}
}

// compare measures one deployment after the other. If one breaks off, its earlier events still get into the table.
func compare(ctx context.Context, args []string, out, progress io.Writer) error {
	o, err := parseOptions(args, progress)
	if err != nil {
		return err
	}
	if err := machines.Isolate(ctx); err != nil {
		return err
	}

	var failures []error
	for _, size := range o.valueSizes {
		var rows []row
		for _, system := range o.systems {
			measured, err := measure(ctx, o, system, size, progress)
			rows = append(rows, measured...)

			if err != nil {
				failures = append(failures, fmt.Errorf("%s with values of %d B: %w", system, size, err))
			}
		}

		printTable(out, o, size, rows)
		if ctx.Err() != nil {
			break
		}
	}

	return errors.Join(failures...)
}
