// Command compress measures what a rule of `ringcache compress` saves and costs, with real records on real
// processes. It needs Linux. docs/performance/compression.md says how to give it your own records.
package main

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/ringcache/ringcache/bench/internal/report"
	"github.com/ringcache/ringcache/internal/lab/published"
	"github.com/ringcache/ringcache/internal/lab/workload"
)

const leastMiB = 16

var partNames = []string{"entries", "cpu", "writes", "harm", "restart"}

// bench is the options of a run.
type bench struct {
	ringcache, base, valkey, memcached string

	core        string // the processor of all servers; "": any
	mib         int
	sets        []workload.RecordSet
	rows, pages workload.RecordSet // for the parts that take one set, or two

	missed func(limit string) // notes it in the result of the running part
}

func (b *bench) memory() int { return b.mib << 20 }

// smaller is for the parts whose results depend little on the memory, but whose time does.
func (b *bench) smaller(divisor int) *bench {
	small := *b
	small.mib = max(leastMiB, b.mib/divisor)
	return &small
}

func main() { report.Main("compress", run) }

func run(args []string, stdout, stderr io.Writer) error {
	b := &bench{}
	parts := map[string]func(*result) error{
		"entries": b.entries,
		"writes":  func(t *result) error { return b.smaller(2).steadyWrites(t) },
		"cpu":     func(t *result) error { return b.smaller(2).cpu(t) },
		"harm":    func(t *result) error { return b.smaller(2).harm(t) },
		"restart": func(t *result) error { return b.smaller(4).restart(t) },
	}
	var chosen []string
	var runs int

	out := report.Output{W: stdout}
	flags := out.Flags("compress", stderr)
	dir := flags.String("records", "", "directory of files *.rec, in which each record follows its length as a little-endian uint32")
	report.Var(flags, &chosen, "parts", strings.Join(partNames, ","), "what to measure", report.List(report.Word(partNames...)))
	report.Var(flags, &runs, "runs", "1", "how often to measure each part", report.AtLeast(1))
	file := flags.String("save", "", "JSON file in which the measured parts replace their earlier results")
	report.Var(flags, &b.mib, "memory", "64", "MiB of a server; cpu, writes and harm take half, restart a quarter, and none less than 16", report.AtLeast(leastMiB))
	flags.StringVar(&b.ringcache, "ringcache", "../bin/ringcache", "the executable of ring-cache")
	flags.StringVar(&b.base, "base", "", "another build of it, to compare the CPU without a rule")
	flags.StringVar(&b.valkey, "valkey", "valkey-server", "the executable of Valkey")
	flags.StringVar(&b.memcached, "memcached", "memcached", "the executable of memcached")
	err := flags.Parse(args)
	if err != nil {
		return err
	}

	if *dir == "" || flags.NArg() > 0 {
		return errors.New("name a directory of files *.rec, as in: make bench-compress RECORDS=DIR")
	}
	if err := published.MaySave(*file); err != nil {
		return err
	}
	if b.ringcache, err = filepath.Abs(b.ringcache); err != nil {
		return err
	}
	if b.sets, err = workload.ReadRecordSets(*dir); err != nil {
		return err
	}
	b.rows = b.setNear(700)
	b.pages = b.setNear(10_000)

	// A part that fails or is interrupted does not cost the results of the others.
	var tables []*report.Table
	var failures error
	results := map[string]*result{}
	for _, name := range chosen {
		began := time.Now()
		measured, err := b.repeat(parts[name], runs)
		if err != nil {
			failures = errors.Join(failures, fmt.Errorf("%s: %w", name, err))
		}
		if measured.Runs == 0 {
			continue
		}

		results[name] = measured
		tables = append(tables, measured.Table())
		fmt.Fprintf(stderr, "%s took %v\n%v", name, time.Since(began).Round(time.Second), measured.Table())

		if *file != "" {
			failures = errors.Join(failures, save(*file, name, measured))
		}
	}
	return errors.Join(failures, out.Write(report.ThisMachine(), results, tables...))
}

// repeat measures a part so many times. After a failure it returns the runs before that.
func (b *bench) repeat(part func(*result) error, runs int) (*result, error) {
	r := &result{Machine: report.ThisMachine().String()}
	b.missed = func(limit string) {
		r.Missed = append(r.Missed, fmt.Sprintf("in run %d, %s", r.Runs+1, limit))
	}

	for ; r.Runs < runs; r.Runs++ {
		if err := part(r); err != nil {
			for _, c := range r.Cells {
				c.Values = c.Values[:r.Runs]
			}
			return r, err
		}
	}
	return r, nil
}

// setNear returns the set whose mean size is closest to so many bytes.
func (b *bench) setNear(size int) workload.RecordSet {
	distance := func(s workload.RecordSet) int { return max(meanSize(s)-size, size-meanSize(s)) }
	return slices.MinFunc(b.sets, func(x, y workload.RecordSet) int { return distance(x) - distance(y) })
}

func meanSize(s workload.RecordSet) int {
	total := 0
	for _, r := range s.Measured {
		total += len(r)
	}
	return total / len(s.Measured)
}

// fitting returns about how many uncompressed records fill a server.
func (b *bench) fitting(s workload.RecordSet) int {
	const keyAndHeader = 40
	return b.memory() / (meanSize(s) + keyAndHeader)
}
