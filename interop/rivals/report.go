package main

import (
	"fmt"
	"io"
	"strings"

	"github.com/ringcache/ringcache/internal/testkit/published"
)

var labels = map[string]string{ringcache: "ring-cache", production: "ring-cache, production files", earlier: "earlier ring-cache", valkey: "Valkey"}

// comparison is the results of one setting, in the order of products.
type comparison []*result

type column struct {
	title string
	cell  func(*period) string
}

var trafficColumns = []column{
	{"took, s", func(p *period) string { return unlessZero("%.1f", p.Took) }},
	{"loads/s", func(p *period) string { return grouped(float64(p.Counts[loads]) / p.Seconds) }},
	{"worst 10 s", func(p *period) string { return grouped(p.worstLoads()) }},
	{"reads to the database: during", func(p *period) string {
		if p.Took == 0 {
			return ""
		}
		return percent(p.BeforeWatch[loads], p.BeforeWatch[reads])
	}},
	{"settled", func(p *period) string {
		return percent(p.Counts[loads]-p.BeforeWatch[loads], p.Counts[reads]-p.BeforeWatch[reads])
	}},
	{"failed requests", count(failedRequests)},
	{"slower than 20 ms", count(slowRequests)},
	{"p99, ms", func(p *period) string { return fmt.Sprintf("%.1f", 1000*p.P99.Seconds()) }},
}

var lossColumns = []column{
	{"lost logins", losses(lostLogins)},
	{"locks granted twice", losses(lostLocks)},
	{"lost tag sets", losses(lostTagSets)},
	{"counters set back", count(countersBack)},
	{"stale values", count(staleValues)},
	{"stale pages", count(stalePages)},
	{"keys kept", func(p *period) string { return percent(p.Kept, p.Sampled) }},
	{"keys at the end", func(p *period) string { return grouped(p.Keys) }},
}

var costColumns = []column{
	{"CPU, s", func(p *period) string { return fmt.Sprintf("%.1f", p.CPU.Seconds()) }},
	{"µs a request", func(p *period) string { return fmt.Sprintf("%.1f", p.microsEach()) }},
	{"between nodes, MiB", func(p *period) string { return fmt.Sprintf("%.1f", float64(p.PeerBytes)/(1<<20)) }},
	{"B a request", func(p *period) string { return grouped(p.bytesEach()) }},
	{"resident, MiB", func(p *period) string { return grouped(int(p.Resident >> 20)) }},
}

// print writes the tables in Markdown.
func (results comparison) print(w io.Writer) {
	fmt.Fprint(w, results[0].Setting)
	for _, r := range results {
		fmt.Fprintf(w, "- Measured on %s: `%s`\n", r.Began.Format("2006-01-02 15:04 MST"), r.Version)
	}

	results.starts(w)
	results.table(w, 1, trafficColumns) // the fill has costs only
	results.table(w, 1, lossColumns)
	fmt.Fprintln(w, "\nIn brackets are the losses that `WAIT` had confirmed.")
	results.classes(w)
	results.pools(w)
	results.table(w, 0, costColumns)
	results.proxyCosts(w)
	results.ratios(w)
	results.overloads(w)

	fmt.Fprintln(w)
	for _, r := range results {
		for _, line := range append(r.summary(), r.Remarks...) {
			fmt.Fprintf(w, "- %s, %s\n", labels[r.Product], line)
		}
	}
	fmt.Fprintln(w)
}

// of returns nil if a product has not run.
func (results comparison) of(product string) *result {
	for _, r := range results {
		if r.Product == product {
			return r
		}
	}
	return nil
}

// periods is how many the longest run has. One that failed has fewer.
func (results comparison) periods() (most int) {
	for _, r := range results {
		most = max(most, len(r.Periods))
	}
	return most
}

func (results comparison) table(w io.Writer, first int, columns []column) {
	fmt.Fprint(w, "\n| event | |")
	for _, c := range columns {
		fmt.Fprintf(w, " %s |", c.title)
	}
	fmt.Fprintf(w, "\n|---|---|%s\n", strings.Repeat("--:|", len(columns)))

	for i := first; i < results.periods(); i++ {
		named := false
		for _, r := range results {
			if i >= len(r.Periods) {
				continue
			}

			cells := []string{"", labels[r.Product]}
			if !named {
				cells[0] = r.Periods[i].Name
				named = true
			}
			for _, c := range columns {
				cells = append(cells, c.cell(r.Periods[i]))
			}
			fmt.Fprintf(w, "| %s |\n", strings.Join(cells, " | "))
		}
	}
}

func (results comparison) ratios(w io.Writer) {
	ring := results.of(ringcache)
	rival := results.of(valkey)
	if ring == nil || rival == nil {
		return
	}

	fmt.Fprintln(w, "\n| ring-cache over Valkey | CPU a request | bytes between nodes a request |\n|---|--:|--:|")
	for i := range min(len(ring.Periods), len(rival.Periods)) {
		ours := ring.Periods[i]
		theirs := rival.Periods[i]
		fmt.Fprintf(w, "| %s | %s | %s |\n", ours.Name, ratio(ours.microsEach(), theirs.microsEach()), ratio(ours.bytesEach(), theirs.bytesEach()))
	}
}

func (r *result) summary() (lines []string) {
	if len(r.Periods) < 2 {
		return nil
	}

	// To lose nothing that was confirmed means little if nothing was.
	all := r.Setting.Logins + r.Setting.Locks
	fewest := all
	for _, p := range r.Periods[1:] {
		fewest = min(fewest, p.Confirmed)
		if p.Counts[wrongValues] > 0 {
			lines = append(lines, fmt.Sprintf("%s: **%d values were torn or invented**", p.Name, p.Counts[wrongValues]))
		}
	}
	lines = append(lines, "logins and locks that were confirmed when a period began: at least "+percent(fewest, all))

	before := r.Periods[1]
	if after := r.Periods[len(r.Periods)-1]; after.Name == peaceAfter {
		lines = append(lines, fmt.Sprintf("CPU a request after all events: **%s** of that before (%.1f µs on %d machines, then %.1f µs on %d)",
			ratio(after.microsEach(), before.microsEach()), before.microsEach(), before.Machines, after.microsEach(), after.Machines))
	}

	return lines
}

func count(c counter) func(*period) string {
	return func(p *period) string { return grouped(p.Counts[c]) }
}

func losses(c counter) func(*period) string {
	return func(p *period) string {
		if p.Counts[c] == 0 {
			return "0"
		}
		return fmt.Sprintf("%s (%s)", grouped(p.Counts[c]), grouped(p.Counts[c.confirmed()]))
	}
}

func unlessZero(format string, value float64) string {
	if value == 0 {
		return ""
	}
	return fmt.Sprintf(format, value)
}

func ratio(value, base float64) string {
	if base == 0 {
		return ""
	}
	return fmt.Sprintf("%.2f", value/base)
}

func percent(part, whole int) string {
	if whole == 0 {
		return ""
	}
	return ratio(100*float64(part), float64(whole)) + " %"
}

func grouped[T int | float64](n T) string { return published.Number(float64(n), 0) }
