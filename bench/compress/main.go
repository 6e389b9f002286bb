// Command compress measures what a rule of `ringcache compress` saves and costs, with real records on real
// processes. It needs Linux. docs/performance/compression.md says how to give it your own records.
package main

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/ringcache/ringcache/bench/internal/report"
	"github.com/ringcache/ringcache/internal/testkit/dataset"
)

const leastMiB = 16

var partNames = []string{"entries", "cpu", "harm"}

// bench is the options of a run.
type bench struct {
	ringcache, base, valkey, memcached string

	core        string // the processor of all servers; "": any
	mib         int
	sets        []dataset.RecordSet
	rows, pages dataset.RecordSet // for the parts that take one set, or two

	missed func(limit string) // notes it in the table of the running part
}

func (b *bench) memory() int { return b.mib << 20 }

// halved is for the parts whose results depend little on the memory, but whose time does.
func (b *bench) halved() *bench {
	small := *b
	small.mib = max(leastMiB, b.mib/2)
	return &small
}

func main() { report.Main("compress", run) }

func run(args []string, stdout, stderr io.Writer) error {
	b := &bench{}
	parts := map[string]func(*report.Table) error{
		"entries": b.entries,
		"cpu":     func(t *report.Table) error { return b.halved().cpu(t) },
		"harm":    func(t *report.Table) error { return b.halved().harm(t) },
	}
	var chosen []string

	out := report.Output{W: stdout}
	flags := out.Flags("compress", stderr)
	dir := flags.String("records", "", "directory of files *.rec, in which each record follows its length as a little-endian uint32")
	report.Var(flags, &chosen, "parts", strings.Join(partNames, ","), "what to measure", report.List(report.Word(partNames...)))
	report.Var(flags, &b.mib, "memory", "64", "MiB of a server; cpu and harm take half, but no less than 16", report.AtLeast(leastMiB))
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
	if b.sets, err = dataset.ReadRecordSets(*dir); err != nil {
		return err
	}
	b.rows = b.setNear(700)
	b.pages = b.setNear(10_000)

	// A part that fails does not cost the results of the others.
	var tables []*report.Table
	var failures error
	for _, name := range chosen {
		table := &report.Table{Name: name}
		b.missed = func(limit string) { table.Missed = append(table.Missed, limit) }

		if err := parts[name](table); err != nil {
			failures = errors.Join(failures, fmt.Errorf("%s: %w", name, err))
		} else {
			tables = append(tables, table)
		}
	}

	return errors.Join(failures, out.Write(report.ThisMachine(), tables, tables...))
}

// setNear returns the set whose mean size is closest to so many bytes.
func (b *bench) setNear(size int) dataset.RecordSet {
	distance := func(s dataset.RecordSet) int { return max(meanSize(s)-size, size-meanSize(s)) }
	return slices.MinFunc(b.sets, func(x, y dataset.RecordSet) int { return distance(x) - distance(y) })
}

func meanSize(s dataset.RecordSet) int {
	total := 0
	for _, r := range s.Measured {
		total += len(r)
	}
	return total / len(s.Measured)
}

// fitting returns about how many uncompressed records fill a server.
func (b *bench) fitting(s dataset.RecordSet) int {
	const keyAndHeader = 40
	return b.memory() / (meanSize(s) + keyAndHeader)
}
