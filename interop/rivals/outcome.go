package main

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/ringcache/ringcache/internal/testkit/published"
)

const noResults = "No results are saved.\n\n"

// startFigures are about a whole run. They are shown where the idle cluster was measured.
var startFigures = []struct {
	title string
	of    func(*result) float64
}{
	{"seconds", func(r *result) float64 { return r.Start.Took.Seconds() }},
	{"CPU, s", func(r *result) float64 { return r.Start.CPU.Seconds() }},
	{"failure reports", func(r *result) float64 { return float64(r.Start.Deaths) }},
	{"then idle, millicores", func(r *result) float64 { return 1000 * r.Start.Idle }},
	{"CPU a request beyond idling, µs", (*result).microsLessIdle},
}

func (o outcome) print(w io.Writer) {
	fmt.Fprintf(w, "## %s\n\n%s\n", o.name, o.details())
	if o.name == tableStudy {
		fmt.Fprintf(w, "%s\n%s\n%s\n", o.headline(english), o.sessions(), o.workers())
	}
}

// caption says what was measured, so that the text around a table need not.
func (o outcome) caption() string {
	runs := o.runs[o.contenders[0].name]
	if len(runs) == 0 {
		return noResults
	}

	s := runs[0].Setting
	return fmt.Sprintf("Study `%s`: %d machines of %s MiB, values of %s B, %s requests a second. Commit %s. Applications: %d.\n\n",
		o.name, s.Machines, grouped(s.Memory), grouped(s.RowSize), grouped(s.Rate), o.commits(), len(runs))
}

// details has every period that was run. It leaves out only figures that are 0 or 100.0 % in all runs, and no throughput.
func (o outcome) details() string {
	text := o.caption() + tableHead([]string{"event", "figure"}, o.titles())

	previous := ""
	add := func(event, title string, cells []string) {
		all := strings.Join(cells, "")
		nothing := strings.Trim(all, "0.") == "" && !isThroughput(title)
		allKept := strings.ReplaceAll(all, "100.0", "") == ""
		if nothing || allKept {
			return
		}

		label := ""
		if event != previous {
			label = "**" + periodTitle(event) + "**"
		}
		previous = event
		text += tableRow(append([]string{label, title}, cells...))
	}

	for _, f := range startFigures {
		add("start", f.title, o.cells(0, func(runs []*result) (values []float64) {
			for _, r := range runs {
				if r.Setting.Idle > 0 {
					values = append(values, f.of(r))
				}
			}
			return values
		}))
	}

	for _, name := range o.periodNames() {
		for _, f := range o.figuresOf(name) {
			add(name, f.title, o.row(f, name))
		}
	}

	return text + o.remarks()
}

func (o outcome) figuresOf(period string) []figure {
	switch period {
	case filling:
		if strings.Contains(o.flags, webShop) { // its fill stores little or nothing
			return nil
		}
		return []figure{cpuEach}
	case peaceBefore, peaceAfter: // without an event, these two repeat the mean
		return without(o.figures, peakLoads, laterMisses)
	}

	return o.figures
}

// periodTitle is the manual's word for a period. Events keep the names that -events takes.
func periodTitle(name string) string {
	switch name {
	case peaceBefore:
		return "normal operation"
	case peaceAfter:
		return "afterwards"
	}

	return name
}

func (o outcome) titles() (titles []string) {
	for _, who := range o.contenders {
		titles = append(titles, who.title)
	}

	return titles
}

func (o outcome) periodNames() (names []string) {
	for _, who := range o.contenders {
		for _, r := range o.runs[who.name] {
			for _, p := range r.Periods {
				if !slices.Contains(names, p.Name) {
					names = append(names, p.Name)
				}
			}
		}
	}

	return names
}

// remarks gives the gist of each; the saved result has the whole.
func (o outcome) remarks() (text string) {
	for _, who := range o.contenders {
		for _, r := range o.runs[who.name] {
			for _, remark := range r.Remarks {
				period, rest, _ := strings.Cut(remark, ": ")
				gist, _, _ := strings.Cut(rest, ": ")
				text += fmt.Sprintf("\n- %s, seed %d, %s: %s", who.title, r.Setting.Seed, periodTitle(period), gist)
			}
		}
	}

	return text + "\n"
}

func (o outcome) row(f figure, periods ...string) []string {
	return o.cells(f.decimals, func(runs []*result) []float64 { return f.in(runs, periods...) })
}

func (o outcome) cells(decimals int, values func([]*result) []float64) (cells []string) {
	for _, who := range o.contenders {
		cells = append(cells, published.Spread(values(o.runs[who.name]), decimals))
	}

	return cells
}

func tableHead(words, numbers []string) string {
	return tableRow(slices.Concat(words, numbers)) + "|" + strings.Repeat("---|", len(words)) + strings.Repeat("--:|", len(numbers)) + "\n"
}

func tableRow(cells []string) string { return "| " + strings.Join(cells, " | ") + " |\n" }
