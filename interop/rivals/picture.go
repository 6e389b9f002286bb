package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ringcache/ringcache/internal/lab/drill"
)

const (
	pointSeconds = 10 // that one point of a curve stands for
	titleHeight  = 30
)

const pictureStyle = `<style>
text { font: 12px system-ui, sans-serif; fill: #5b6675 }
.title { font-weight: 600; fill: #1c2430 } .y { text-anchor: end } .x { text-anchor: middle }
.grid { stroke: #dde2e8 } .event { stroke: #5b6675; stroke-dasharray: 3 3 }
polyline { fill: none; stroke: currentColor; stroke-width: 1.6; stroke-linejoin: round }
tspan { fill: currentColor; font-weight: 600 }
.keep, .ringcache { color: #1f66b0 } .fade { color: #8b939e } .valkey { color: #d2601a }
</style>
<rect width="100%" height="100%" fill="#fff"/>
`

// draw writes a picture for each event, of the database loads over time.
func (results report) draw(dir string) error {
	for _, event := range slices.Concat(crashes, moves) {
		var panels strings.Builder
		height := 0
		for _, fill := range []string{full, room, busy} {
			if panel := results.panel(fill, event.name); panel != "" {
				fmt.Fprintf(&panels, "<g transform=\"translate(0 %d)\">%s</g>\n", height, panel)
				height += titleHeight + drill.PlotHeight
			}
		}
		if height == 0 {
			continue
		}

		picture := fmt.Sprintf("<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 %d %d\">\n%s%s</svg>\n",
			drill.PlotWidth, height, pictureStyle, panels.String())
		if err := os.WriteFile(filepath.Join(dir, event.name+".svg"), []byte(picture), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// panel draws one curve for each product, under a title and a legend. It returns "" if none ran.
func (results report) panel(fill, event string) string {
	labels := map[string]string{
		full: "full", room: "with room", busy: "busy",
		ringcache: "ring-cache", keep: "ring-cache, keep", fade: "ring-cache, fade", valkey: "Valkey",
	}

	plot := drill.Plot{Unit: "/s", Zero: true}
	legend := ""
	for _, product := range []string{valkey, fade, keep, ringcache} {
		r := results.find(fill, event, product)
		if r == nil {
			continue
		}

		line := drill.Line{Class: product}
		counts := r.Counts[loads]
		for end := pointSeconds; end < len(counts); end += pointSeconds {
			line.Points = append(line.Points, drill.Point{At: float64(end - pointSeconds/2), Value: mean(counts[end-pointSeconds : end])})
		}

		plot.Lines = append(plot.Lines, line)
		plot.Events = r.Events
		plot.End = max(plot.End, float64(len(counts)-1))
		legend += fmt.Sprintf(`<tspan class="%s" dx="16">%s</tspan>`, product, labels[product])
	}
	if legend == "" {
		return ""
	}

	return fmt.Sprintf(`<text class="title" x="12" y="22">Database loads: %s, %s</text><text class="y" x="%d" y="22">%s</text><svg y="%d" height="%d">%s</svg>`,
		event, labels[fill], drill.PlotWidth-24, legend, titleHeight, drill.PlotHeight, plot.SVG())
}
