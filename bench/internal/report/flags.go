package report

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
)

// Main runs a benchmark command and exits with 1 if it fails.
func Main(name string, run func(args []string, stdout, stderr io.Writer) error) {
	if err := run(os.Args[1:], os.Stdout, os.Stderr); err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintf(os.Stderr, "%s: %v\n", name, err)
		os.Exit(1)
	}
}

// Flags returns the flag set of a command, with -o for this output.
func (o *Output) Flags(name string, stderr io.Writer) *flag.FlagSet {
	f := flag.NewFlagSet(name, flag.ContinueOnError)
	f.SetOutput(stderr)
	Var(f, &o.Format, "o", "table", "output: table or json", Word("table", "json"))
	return f
}

// Var defines a flag whose value, like its default, is read by parse.
func Var[T any](f *flag.FlagSet, to *T, name, value, usage string, parse func(string) (T, error)) {
	*to, _ = parse(value)
	f.Func(name, usage, func(s string) (err error) {
		*to, err = parse(s)
		return err
	})
	f.Lookup(name).DefValue = value
}

// List parses comma-separated values.
func List[T any](parse func(string) (T, error)) func(string) ([]T, error) {
	return func(list string) (values []T, err error) {
		for s := range strings.SplitSeq(list, ",") {
			v, bad := parse(strings.TrimSpace(s))
			values, err = append(values, v), errors.Join(err, bad)
		}
		return values, err
	}
}

// Word accepts one of the given words.
func Word(words ...string) func(string) (string, error) {
	return func(s string) (string, error) {
		if !slices.Contains(words, s) {
			return "", fmt.Errorf("%q is not one of %s", s, strings.Join(words, ", "))
		}
		return s, nil
	}
}

// Choice accepts a key of the map and returns its value.
func Choice[T any](choices map[string]T) func(string) (T, error) {
	return func(s string) (T, error) {
		_, err := Word(slices.Sorted(maps.Keys(choices))...)(s)
		return choices[s], err
	}
}

// AtLeast accepts whole numbers from least up.
func AtLeast(least int) func(string) (int, error) {
	return func(s string) (int, error) {
		if n, err := strconv.Atoi(s); err == nil && n >= least {
			return n, nil
		}
		return 0, fmt.Errorf("%q is not a number of at least %d", s, least)
	}
}
