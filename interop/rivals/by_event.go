package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ringcache/ringcache/internal/testkit/published"
)

// The tables of this file have a column for each period under traffic.

func (o outcome) trafficPeriods() (names, titles []string) {
	names = slices.DeleteFunc(o.periodNames(), func(name string) bool { return name == filling })
	for _, name := range names {
		titles = append(titles, periodTitle(name))
	}

	return names, titles
}

// sessions adds the losses of all applications up, since a median would hide those of one.
func (o outcome) sessions() string {
	periods, titles := o.trafficPeriods()
	table := tableHead([]string{""}, append(titles, "between periods"))

	for _, who := range o.contenders {
		runs := o.runs[who.name]
		row := []string{who.title}

		inPeriods := 0.0
		for _, name := range periods {
			lost := loginsLost.in(runs, name)
			row = append(row, grouped(sum(lost)))
			inPeriods += sum(lost)
		}

		var inRuns []float64
		for _, r := range runs {
			if r.Losses != nil {
				inRuns = append(inRuns, float64(r.Losses[lostLogins]))
			}
		}
		between := ""
		if inRuns != nil {
			between = grouped(sum(inRuns) - inPeriods)
		}

		table += tableRow(append(row, between))
	}

	all := 0
	for _, r := range o.runs[ringcache] {
		all += r.Setting.Logins
	}

	return fmt.Sprintf("%sLost sessions, of %s in all:\n\n%s", strings.TrimSpace(o.caption())+" ", grouped(all), table)
}

// workers leaves out the figures that are 0 for all.
func (o outcome) workers() string {
	if runs := o.runs[ringcache]; len(runs) == 0 || runs[0].Setting.Workers == 0 {
		return noResults
	}

	periods, titles := o.trafficPeriods()
	text := o.caption() + tableHead([]string{"", ""}, titles)

	for _, f := range poolFigures() {
		var rows, figures string
		label := f.title
		for _, who := range o.contenders {
			var cells []string
			for _, name := range periods {
				cells = append(cells, published.Spread(f.in(o.runs[who.name], name), f.decimals))
			}

			rows += tableRow(append([]string{label, who.title}, cells...))
			figures += strings.Join(cells, "")
			label = ""
		}

		if strings.Trim(figures, "0.") != "" {
			text += rows
		}
	}

	return text
}

func sum(values []float64) (total float64) {
	for _, value := range values {
		total += value
	}

	return total
}
