package main

import (
	"fmt"
	"io"
)

// loadShare is the part of the window's requests that went to the database. Those that were turned away count too,
// or a cache would look the better the longer it blocks the application.
func (p pooled) loadShare() float64 {
	return share(p.InWindow[loads]+p.InWindow[turnedAway], p.InWindow[served])
}

// pools prints a table for each.
func (results comparison) pools(w io.Writer) {
	if results[0].Setting.Workers == 0 {
		return
	}

	// Only the peace before the events is a control: what they cost a full cluster lasts into the peace after.
	peace := map[*period]*period{}
	for _, r := range results {
		for _, p := range r.Periods {
			if len(r.Periods) > 1 && r.Periods[1].Name == peaceBefore {
				peace[p] = r.Periods[1]
			}
		}
	}

	for i, name := range poolNames {
		counting := func(title string, c counter) column {
			return column{title, func(p *period) string { return grouped(p.Pools[i].Counts[c]) }}
		}

		fmt.Fprintf(w, "\n%d workers, through the %s:\n", results[0].Setting.Workers, name)
		results.table(w, 1, []column{
			counting("requests", served),
			counting("turned away", turnedAway),
			counting("failed", failedRequests),
			{"p99, ms", func(p *period) string { return fmt.Sprintf("%.1f", 1000*p.Pools[i].P99.Seconds()) }},
			counting("old reads after a failed delete", undeleted),
			counting("after a race with a store", overtaken),
			counting("after another", staleValues),
			counting("torn", wrongValues),
			{"first " + poolWindow.String() + ": failed reads", func(p *period) string {
				return percent(p.Pools[i].InWindow[failedReads], p.Pools[i].InWindow[reads])
			}},
			{"loaded or turned away", func(p *period) string { return fmt.Sprintf("%.1f %%", p.Pools[i].loadShare()) }},
			{"over peace", func(p *period) string {
				if peace[p] == nil {
					return ""
				}
				return ratio(p.Pools[i].loadShare(), peace[p].Pools[i].loadShare())
			}},
		})
	}
}
