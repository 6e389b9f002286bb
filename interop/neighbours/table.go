package main

import (
	"cmp"
	"fmt"
	"io"
	"strings"
)

// table prints a row in Markdown as soon as a case is judged.
type table struct {
	out    io.Writer
	builds []build
	dir    string

	cases int
	lost  []uint64 // their seeds
}

func newTable(out io.Writer, o *options) *table {
	t := &table{out: out, builds: o.builds(), dir: o.dir}

	var names []string
	for _, b := range t.builds {
		names = append(names, b.name)
	}

	fmt.Fprintf(out, "%d cases from seed %d. Each cell has the failed calls of the first run, and the quiet clients' p99 in ms.\n\n", o.count, o.firstSeed)
	fmt.Fprintf(out, "| seed | neighbour | place | %s | verdict |\n", strings.Join(names, " | "))
	fmt.Fprintf(out, "|--:|---|---|%s---|\n", strings.Repeat("--:|", len(names)))

	return t
}

func (t *table) add(tried *trial) {
	t.cases++
	if len(tried.findings) > 0 {
		t.lost = append(t.lost, tried.seed)
	}

	fmt.Fprintf(t.out, "| %d | %v | %v |", tried.seed, tried.neighbour, tried.place)
	for _, b := range t.builds {
		first := tried.runs[b.name][0]
		fmt.Fprintf(t.out, " %d; %.1f |", first.failed, 1000*first.p99(renewing).Seconds())
	}

	passed := "ok"
	if runs := len(tried.runs[tried.candidate]); runs > 1 {
		passed = fmt.Sprint("ok; no loss in run ", runs)
	}
	fmt.Fprintf(t.out, " %s |\n", cmp.Or(strings.Join(tried.findings, ". "), passed))
}

func (t *table) end() {
	if len(t.lost) == 0 {
		fmt.Fprintf(t.out, "\nNo loss and no wrong answer in %d cases.\n", t.cases)
		return
	}

	fmt.Fprintf(t.out, "\n%d of %d cases have a finding: the seeds %v. Their logs are in %s; -seed N -cases 1 repeats one.\n", len(t.lost), t.cases, t.lost, t.dir)
}
