// Command testreport owns the reading of `go test -json` for scripts/test.sh. It prints what go
// test prints without -v, and every skipped test. With -strict, a skip that is not on the list of
// -skips fails its package. With -times, it also saves how long each test took.
//
// It never runs a test, and it starts no goroutine.
package main

import (
	"flag"
	"fmt"
	"os"
)

func main() {
	list := flag.String("skips", "scripts/skips.txt", "the list of tests that may be skipped")
	strict := flag.Bool("strict", false, "fail on any other skip")
	timesFile := flag.String("times", "", "write the seconds of each test to this file")
	flag.Parse()
	if err := run(*list, *timesFile, *strict); err != nil {
		fmt.Fprintln(os.Stderr, "testreport:", err)
		os.Exit(1)
	}
}

func run(list, timesFile string, strict bool) error {
	text, err := os.ReadFile(list)
	if err != nil {
		return err
	}
	allowed, err := parseSkips(string(text))
	if err != nil {
		return fmt.Errorf("%s: %w", list, err)
	}
	r := &report{w: os.Stdout, allowed: allowed, strict: strict}

	if timesFile != "" {
		f, err := os.Create(timesFile)
		if err != nil {
			return err
		}
		defer f.Close()

		r.times = newTimes(f)
	}

	if err := r.read(os.Stdin); err != nil {
		return err
	}
	if r.refused > 0 {
		return fmt.Errorf("skipped tests that are not in %s: %d", list, r.refused)
	}
	return nil
}
