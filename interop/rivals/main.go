// Command rivals runs ring-cache and Valkey Cluster, one after the other, in the same memory and under the
// same requests from go-redis. A seed draws the application, and one cluster lives through all events.
// "rivals comparison" makes the runs that the manual shows. docs/internals/drill.md has the method.
//
// It prints tables in Markdown, and exits with 0 when it has measured, whatever the figures are.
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
	"runtime/debug"
	"strings"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9/logging"
	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/testkit/machines"
	"github.com/ringcache/ringcache/internal/testkit/published"
)

func main() {
	logging.Disable()       // go-redis would log every refused connection
	debug.SetGCPercent(300) // the load shares its processors with the servers
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := rivals(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()

	if err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, "rivals:", err)
		os.Exit(1)
	}
}

func rivals(ctx context.Context, args []string, stdout, stderr io.Writer) error {
	if len(args) > 0 && args[0] == "comparison" {
		return compare(ctx, args[1:], stdout, stderr)
	}

	o, err := parseOptions(args, stderr)
	if err != nil {
		return err
	}
	if o.report {
		return reportAll(o.dir, stdout)
	}

	if err := machines.Isolate(ctx); err != nil {
		return err
	}

	var failures []error
	progress := log.New(stderr, "", log.Ltime)
	for _, s := range o.settings {
		folder := s.folder(o.dir)
		if err := os.MkdirAll(folder, 0o755); err != nil {
			return err
		}
		fmt.Fprintf(stderr, "%v\nThe results go to %s.\n", s, folder)

		o.offer = 0
		for _, product := range o.only {
			if ctx.Err() == nil {
				failures = append(failures, o.runAndSave(ctx, s, product, progress))
			}
		}
		failures = append(failures, report(folder, stdout))
	}

	return errors.Join(failures...)
}

func (o *options) runAndSave(ctx context.Context, s setting, product string, progress *log.Logger) error {
	result, err := o.run(ctx, s, product, progress)
	if result == nil {
		return err
	}
	return errors.Join(err, result.save(s.folder(o.dir)))
}

// run returns a result even with an error, unless the product's executable does not work.
func (o *options) run(ctx context.Context, s setting, product string, progress *log.Logger) (*result, error) {
	binary, err := exec.LookPath(*o.binaries[product])
	if err != nil {
		return nil, fmt.Errorf("-%s: %w", product, err)
	}
	if binary, err = filepath.Abs(binary); err != nil { // each server runs in a directory of its own
		return nil, err
	}
	version, err := proc.Output(ctx, binary, "--version")
	if err != nil {
		return nil, fmt.Errorf("%s --version: %w", binary, err)
	}

	result := &result{Setting: s, Product: product, Version: strings.TrimSpace(string(version)), Commit: published.Describe(), Began: time.Now()}
	r := &run{setting: &s, result: result, binary: binary, files: o.files, records: o.records, progress: progress, offer: &o.offer, trained: map[string]int{}}
	r.proxyBinary = binary
	if product == valkey {
		r.proxyBinary = *o.binaries[ringcache]
	}

	if err = r.execute(ctx); err != nil {
		r.remark("**the run ended here**: %v", err)
		err = fmt.Errorf("%s, %s: %w", product, r.period.Name, err)
	}

	return result, err
}

func report(folder string, w io.Writer) error {
	results, err := loadResults(folder)
	if len(results) == 0 {
		return err
	}

	results.print(w)
	return results.draw(folder)
}

func reportAll(dir string, w io.Writer) error {
	folders, _ := filepath.Glob(filepath.Join(dir, "seed-*"))
	if len(folders) == 0 {
		return fmt.Errorf("%s has no results; run without -report first", dir)
	}

	for _, folder := range folders {
		if err := report(folder, w); err != nil {
			return err
		}
	}
	return nil
}
