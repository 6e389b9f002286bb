package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
)

const tableHead = `| event | system | failed calls | of those, late | longest call, s | lost keys, % | lost sessions | seconds | CPU, s | CPU a call, µs | resident MiB |
|---|---|--:|--:|--:|--:|--:|--:|--:|--:|--:|`

// printTable writes the rows of one size of values in Markdown, with the systems side by side for each event.
func printTable(out io.Writer, o *options, valueSize int, rows []row) {
	fmt.Fprintf(out, "\nValues of %d B, %d servers of %d MiB, %d requests a second, a timeout of %v.",
		valueSize, 1+o.replicas, o.mebibytes, o.rate, o.timeout)

	for i, r := range rows {
		if (i == 0) || (r.system != rows[i-1].system) {
			fmt.Fprintf(out, " %s holds %d keys.", r.system, r.keys)
		}
	}
	fmt.Fprintf(out, "\n\n%s\n", tableHead)

	rows = slices.Clone(rows)
	slices.SortStableFunc(rows, func(a, b row) int { return slices.Index(o.events, a.event) - slices.Index(o.events, b.event) })
	for _, r := range rows {
		fmt.Fprintln(out, r.line())
	}
}

// line may be called once the application has stopped, as may commonestError.
func (r row) line() string {
	failed := r.late
	for _, count := range r.errors {
		failed += count
	}

	lostShare := 100 * float64(r.lostSampled) / float64(r.sampled)
	cpuPerCall := float64(r.cpu.Microseconds()) / float64(r.calls)

	return fmt.Sprintf("| %s | %s | %d | %d | %.2f | %.2f | %d | %.0f | %.1f | %.0f | %d |", eventTitles[r.event], r.system,
		failed, r.late, r.longest.Seconds(), lostShare, r.lostSessions, r.length.Seconds(), r.cpu.Seconds(), cpuPerCall, r.resident>>20)
}

func (r row) commonestError() string {
	if len(r.errors) == 0 {
		return ""
	}

	text := slices.MaxFunc(slices.Sorted(maps.Keys(r.errors)), func(a, b string) int { return cmp.Compare(r.errors[a], r.errors[b]) })

	return fmt.Sprintf(" %d times %q", r.errors[text], text)
}
