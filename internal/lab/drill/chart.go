package drill

import (
	"fmt"
	"html"
	"math"
	"strings"
)

// Size of a chart in its own units; the page scales it.
const (
	chartW, chartH                = 760, 220
	chartLeft, chartRight         = 56, 24
	chartTop, chartBottom         = 10, 26
	chartTicks                    = 4
	plotW, plotH          float64 = chartW - chartLeft - chartRight, chartH - chartTop - chartBottom
)

// PlotWidth and PlotHeight are the size of a Plot in its own units.
const (
	PlotWidth  = chartW
	PlotHeight = chartH
)

// Plot is curves over time. Whoever embeds its SVG styles the classes grid, event, x and y, and
// those of its lines.
type Plot struct {
	Lines  []Line
	Events []Event
	End    float64 // of the time axis, in seconds
	Unit   string  // follows each number of the other axis
	Zero   bool    // that axis begins at zero
}

// Line is one curve of a Plot.
type Line struct {
	Class  string
	Points []Point
}

// Point is a value at a time in seconds.
type Point struct{ At, Value float64 }

// chart draws one figure of both sides over time.
func chart(r *Report, unit string, zero bool, figure func(Figures) float64) string {
	plot := Plot{Lines: []Line{{Class: "control"}, {Class: "fault"}}, Events: r.Events, Unit: unit, Zero: zero}
	for _, p := range r.Curve {
		plot.End = p.To
		for i, f := range []Figures{p.Control, p.Fault} {
			if f.Requests > 0 {
				plot.Lines[i].Points = append(plot.Lines[i].Points, Point{(p.From + p.To) / 2, figure(f)})
			}
		}
	}
	return plot.SVG()
}

// SVG draws the plot without scripts or resources. It returns "" if there are no points.
func (plot Plot) SVG() string {
	low, high := math.Inf(1), math.Inf(-1)
	for _, line := range plot.Lines {
		for _, p := range line.Points {
			low = min(low, p.Value)
			high = max(high, p.Value)
		}
	}
	if math.IsInf(low, 0) {
		return ""
	}
	if plot.Zero {
		low = 0
	}
	low, high, step := scale(low, high)
	end := plot.End
	x := func(t float64) float64 { return chartLeft + plotW*t/end }
	y := func(v float64) float64 { return chartTop + plotH*(1-(v-low)/(high-low)) }
	var b strings.Builder
	fmt.Fprintf(&b, `<svg viewBox="0 0 %d %d" role="img">`, chartW, chartH)
	for v := low; v <= high+step/2; v += step {
		fmt.Fprintf(&b, `<line class="grid" x1="%d" x2="%d" y1="%.1f" y2="%.1f"/><text class="y" x="%d" y="%.1f">%.6g%s</text>`,
			chartLeft, chartW-chartRight, y(v), y(v), chartLeft-6, y(v)+4, math.Round(v*1e6)/1e6, plot.Unit)
	}
	_, _, tick := scale(0, end)
	for t := 0.0; t <= end; t += tick {
		fmt.Fprintf(&b, `<text class="x" x="%.1f" y="%d">%.6g s</text>`, x(t), chartH-8, math.Round(t*1e6)/1e6)
	}
	for _, e := range plot.Events {
		fmt.Fprintf(&b, `<line class="event" x1="%.1f" x2="%.1f" y1="%d" y2="%.1f"><title>%.1f s: %s</title></line>`,
			x(e.At), x(e.At), chartTop, chartTop+plotH, e.At, html.EscapeString(e.What))
	}
	for _, line := range plot.Lines {
		fmt.Fprintf(&b, `<polyline class="%s" points="`, line.Class)
		for _, p := range line.Points {
			fmt.Fprintf(&b, "%.1f,%.1f ", x(p.At), y(p.Value))
		}
		b.WriteString(`"/>`)
	}
	b.WriteString(`</svg>`)
	return b.String() // numbers, the callers' constants and escaped texts only
}

// scale widens a range to round numbers with a round step.
func scale(low, high float64) (from, to, step float64) {
	if high-low < 1e-9 {
		low, high = low-0.5, high+0.5
	}
	step = math.Pow(10, math.Floor(math.Log10((high-low)/chartTicks)))
	for _, m := range []float64{1, 2, 5, 10} {
		if (high-low)/(step*m) <= chartTicks+1 {
			step *= m
			break
		}
	}
	return math.Floor(low/step) * step, math.Ceil(high/step) * step, step
}
