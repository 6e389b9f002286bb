package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/ringcache/ringcache/internal/lab/drill"
)

const (
	maxPoints   = 100 // of a curve; in a long period each stands for several seconds
	titleHeight = 30
)

const pictureStyle = `<style>
text { font: 12px system-ui, sans-serif; fill: #5b6675 }
.title { font-weight: 600; fill: #1c2430 } .y { text-anchor: end } .x { text-anchor: middle }
.grid { stroke: #dde2e8 } .event { stroke: #5b6675; stroke-dasharray: 3 3 }
polyline { fill: none; stroke: currentColor; stroke-width: 1.6; stroke-linejoin: round }
tspan { fill: currentColor; font-weight: 600 }
.ringcache { color: #1f66b0 } .valkey { color: #d2601a } .production { color: #23855a } .earlier { color: #8a7fa8 }
</style>
<rect width="100%" height="100%" fill="#fff"/>
`

// draw writes a picture for each period under traffic.
func (results comparison) draw(folder string) error {
	for i := 1; i < results.periods(); i++ {
		name, picture := results.picture(i)
		file := fmt.Sprintf("%02d-%s.svg", i, strings.ReplaceAll(name, " ", "-"))
		if err := os.WriteFile(filepath.Join(folder, file), []byte(picture), 0o644); err != nil {
			return err
		}
	}

	return nil
}

// picture shows the database loads in a period, with a curve for each result.
func (results comparison) picture(i int) (name, svg string) {
	for _, r := range results {
		if i < len(r.Periods) {
			name = r.Periods[i].Name
		}
	}

	return name, results.plot(i, "Database loads: "+name)
}

func (results comparison) plot(i int, title string) string {
	plot := drill.Plot{Unit: "/s", Zero: true}
	var legend string
	for _, r := range results {
		if i >= len(r.Periods) {
			continue
		}

		p := r.Periods[i]
		plot.Lines = append(plot.Lines, drill.Line{Class: r.Product, Points: p.curve()})
		plot.End = max(plot.End, p.Seconds)
		if !strings.Contains(legend, r.Product) {
			plot.Events = append(plot.Events, p.Steps...)
			legend += fmt.Sprintf(`<tspan class="%s" dx="16">%s</tspan>`, r.Product, labels[r.Product])
		}
	}

	return fmt.Sprintf(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d">%s
<text class="title" x="12" y="22">%s</text><text class="y" x="%d" y="22">%s</text>
<svg y="%d" height="%d">%s</svg></svg>
`, drill.PlotWidth, titleHeight+drill.PlotHeight, pictureStyle, title, drill.PlotWidth-24, legend, titleHeight, drill.PlotHeight, plot.SVG())
}

func (p *period) curve() []drill.Point {
	width := 1 + int(p.Seconds)/maxPoints
	points := make([]drill.Point, int(p.Seconds)/width)
	for i := range points {
		points[i].At = (float64(i) + 0.5) * float64(width)
	}

	for second, count := range p.Loads[:min(len(p.Loads), len(points)*width)] {
		points[second/width].Value += float64(count) / float64(width)
	}
	return points
}
