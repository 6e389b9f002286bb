package cli

import (
	"fmt"
	"io"

	"github.com/ringcache/ringcache/internal/lab/drill"
)

func drillTable(w io.Writer, r *drillReport) {
	var single drillReport
	for _, d := range r.Reports {
		if d.Results == nil {
			single.Reports = append(single.Reports, d)
			continue
		}
		fmt.Fprintf(w, "%s\tMEASURED\tWITHOUT THE FAULT\tWITHOUT THE LINK\tLIMIT\n", d.Scenario)
		for _, result := range d.Results {
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", result.Row()...)
		}
		drillEvents(w, d)
		fmt.Fprintln(w)
	}
	if single.Reports != nil || r.Reports == nil {
		singleDrillTables(w, &single)
	}
}

// singleDrillTables prints the drills on one cluster.
func singleDrillTables(w io.Writer, r *drillReport) {
	fmt.Fprintln(w, "SCENARIO\tTARGET\tNODES\tFAULTS\tHITS BEFORE\tWORST BIN\tMEAN\tORIGIN PEAK\tP99\tERRORS\tOVERDUE\tSLOT P99\tCHECKED\tVIOLATIONS\tOLD AFTER CRASH")
	for _, d := range r.Reports {
		s := d.Summary
		slot := "-"
		if s.Slots+s.NoAnswer > 0 {
			slot = fmt.Sprintf("%.0fms", s.SlotP99)
		}
		if s.NoAnswer > 0 {
			slot += fmt.Sprintf(" (%d none)", s.NoAnswer)
		}
		old := "0"
		if s.Check.Excused > 0 {
			old = fmt.Sprintf("%d, %.1fs", s.Check.Excused, s.Check.ExcusedAge)
		}
		compared := "-\t-\t-\t-"
		if d.Control != drill.NoControl {
			compared = fmt.Sprintf("%s\t%s\t%.2fx\t%.2fx", drill.Points(s.WorstDrop), drill.Points(s.MeanDrop), s.OriginPeak, s.P99Ratio)
		}
		fmt.Fprintf(w, "%s\t%s\t%d\t%d\t%.2f%%\t%s\t%d\t%d\t%s\t%d\t%d\t%s\n", d.Scenario, d.Target, d.Nodes, d.Faults,
			100*s.HitBefore, compared, s.Errors, s.Overdue, slot, s.Check.Reads, s.Check.Violations(), old)
	}
	fmt.Fprintln(w, "\nSCENARIO\tTARGET\tKEPT\tOF MAJORITY\tAFTER HEAL\tSECOND HOLDERS\tCOUNTERS ANEW\tWORST MEDIAN\tCONTROL\tSLOW SECONDS\tCONTROL KEPT")
	for _, d := range r.Reports {
		drillOutcome(w, d)
	}
	for _, d := range r.Reports {
		fmt.Fprintf(w, "\n%s on %s\tREQUESTS\tHITS\tCONTROL\tPOINTS\tORIGIN/S\tCONTROL\tERRORS\tP50\tCONTROL\tP99\tCONTROL\n", d.Scenario, d.Target)
		for _, b := range d.Bins {
			fmt.Fprintf(w, "%.1f-%.1f s\t%d\t%.2f%%\t%.2f%%\t%s\t%.0f\t%.0f\t%d\t%s\t%s\t%s\t%s\n", b.From, b.To, b.Fault.Requests,
				100*b.Fault.HitRatio, 100*b.Control.HitRatio, drill.Points(b.Drop()), b.Fault.Origin, b.Control.Origin, b.Fault.Errors(),
				micros(1000*b.Fault.P50), micros(1000*b.Control.P50), micros(1000*b.Fault.P99), micros(1000*b.Control.P99))
		}
		drillEvents(w, d)
	}
}

// drillOutcome is a row of the second table; a dash stands for what was not measured.
func drillOutcome(w io.Writer, d *drill.Report) {
	s, heal, locks, control := d.Summary, "-", "-\t-", "-\t-"
	if s.Recovery != nil {
		heal = fmt.Sprintf("%s, %.2fx", drill.Points(s.Recovery.Drop), s.Recovery.Origin)
	}
	if s.Locks != nil {
		locks = fmt.Sprintf("%d\t%d", s.Locks.SecondHolders, s.Locks.CountersAnew)
	}
	if d.Control != drill.NoControl {
		control = fmt.Sprintf("%s\t%d", micros(1000*s.Median.Control), s.Median.Slow)
	}
	fmt.Fprintf(w, "%s\t%s\t%v\t%v\t%s\t%s\t%s\t%s\t%v\n", d.Scenario, d.Target, s.Kept.All, s.Kept.Majority, heal, locks,
		micros(1000*s.Median.Worst), control, s.Kept.Control)
}

// maxDrillEvents bounds the events of the table; JSON and HTML have all.
const maxDrillEvents = 12

func drillEvents(w io.Writer, d *drill.Report) {
	for _, e := range d.Events[:min(len(d.Events), maxDrillEvents)] {
		fmt.Fprintf(w, "  %.2f s: %s\n", e.At, e.What)
	}
	if more := len(d.Events) - maxDrillEvents; more > 0 {
		fmt.Fprintf(w, "  and %d more events\n", more)
	}
	for _, text := range d.Summary.Control.Examples {
		fmt.Fprintf(w, "  violation in the control at %s\n", text)
	}
	for _, text := range d.Summary.Check.Examples {
		fmt.Fprintf(w, "  violation at %s\n", text)
	}
}
