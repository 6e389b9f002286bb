// Command embed runs one small HTTP service in several processes, with each of the caches that it could embed.
package main

import (
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/ringcache/ringcache/bench/internal/report"
)

// trial measures one subject with one library, and sets rows of the table.
type trial func(f *fleet, set func(row string, value float64)) error

func trials() map[string]trial {
	return map[string]trial{"cost": cost, "replace": replaceAll, "roll": roll, "sale": sale, "sale-age": saleWithAge}
}

func main() { report.Main("embed", run) }

func run(args []string, stdout, stderr io.Writer) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	out := report.Output{W: stdout}
	flags := out.Flags("embed", stderr)
	with := flags.String("with", "typed,group,groupcache,olric", "the services: folders of embed, or NAME=BINARY")
	var chosen []trial
	names := strings.Join(slices.Sorted(maps.Keys(trials())), ",")
	report.Var(flags, &chosen, "run", names, "the trials", report.List(report.Choice(trials())))
	if err := flags.Parse(args); err != nil {
		return err
	}

	dir, err := os.MkdirTemp("", "embed")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)

	table := &report.Table{Name: "embed", Title: "A service that embeds its cache", Head: []string{""}}
	for entry := range strings.SplitSeq(*with, ",") {
		name, binary, err := build(ctx, entry, dir)
		if err != nil {
			return err
		}

		set := func(row string, value float64) { table.Set(row, name, "%.1f", value) }
		for _, try := range chosen {
			f := newFleet(ctx, name, binary)
			err := try(f, set)
			f.close()
			if err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
		}
	}

	return out.Write(report.ThisMachine(), table, table)
}

func build(ctx context.Context, entry, dir string) (name, binary string, err error) {
	name, binary, given := strings.Cut(entry, "=")
	if given {
		return name, binary, nil
	}

	binary = filepath.Join(dir, name)
	cmd := exec.CommandContext(ctx, "go", "build", "-ldflags=-s -w", "-o", binary, "github.com/ringcache/ringcache/bench/embed/"+name)
	cmd.Stderr = os.Stderr

	return name, binary, cmd.Run()
}
