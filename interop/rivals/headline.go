package main

import (
	"fmt"
	"math"
	"slices"

	"github.com/ringcache/ringcache/internal/lab/drill"
)

type language int

const (
	english language = iota
	chinese
)

// residentTolerance is by how much the products' resident memory may differ in the README's table.
const residentTolerance = 0.05

var headlineRows = []struct {
	title  [2]string // by language
	figure figure
	period string
}{
	{[2]string{"Database queries a second, normal operation", "每秒数据库查询数：正常运行"}, meanLoads, peaceBefore},
	{[2]string{"Database queries a second, rolling restart", "每秒数据库查询数：滚动重启"}, meanLoads, "rolling"},
	{[2]string{"Database queries a second, killed process", "每秒数据库查询数：进程被强杀"}, meanLoads, "kill"},
	{[2]string{"Failed requests, killed process", "失败的请求：进程被强杀"}, failed, "kill"},
	{[2]string{"Failed requests, dead machine", "失败的请求：机器宕机"}, failed, "silent"},
	{[2]string{"Requests slower than 20 ms, rolling restart", "超过 20 毫秒的请求：滚动重启"}, slow, "rolling"},
	{[2]string{"Seconds for a rolling restart", "滚动重启耗时，秒"}, took, "rolling"},
	{[2]string{"CPU a request, µs", "每个请求的 CPU，微秒"}, cpuEach, peaceBefore},
}

// headline is the README's table.
func (o outcome) headline(l language) string {
	text := tableHead([]string{""}, o.titles())
	for _, row := range headlineRows {
		text += tableRow(append([]string{row.title[l]}, o.row(row.figure, row.period)...))
	}

	return text
}

// checkFair refuses results that the README must not show: it has no space for their caveats.
func (o outcome) checkFair() error {
	for _, runs := range o.runs {
		for _, r := range runs {
			if len(took.in([]*result{r}, r.Setting.events()...)) == 0 {
				return fmt.Errorf("%s, seed %d, did not get through all events; measure it again", r.Product, r.Setting.Seed)
			}
		}
	}

	ours := resident.in(o.runs[ringcache], peaceBefore)
	theirs := resident.in(o.runs[valkey], peaceBefore)
	for i := range min(len(ours), len(theirs)) {
		if math.Abs(ours[i]/theirs[i]-1) > residentTolerance {
			return fmt.Errorf("seed %d: ring-cache has %.0f MiB resident and Valkey %.0f, over %g %% apart; change -valkey-factor in studies.go",
				firstSeed+i, ours[i], theirs[i], 100*residentTolerance)
		}
	}

	return nil
}

// dyingPicture is the README's picture: what the workers behind the proxy notice, from normal operation through the event.
func (o outcome) dyingPicture() string {
	var curves comparison
	for _, r := range slices.Concat(o.runs[valkey], o.runs[ringcache]) {
		whole := new(period)
		for _, p := range r.Periods {
			if len(p.Pools) == 0 {
				continue
			}

			for _, step := range p.Steps {
				whole.Steps = append(whole.Steps, drill.Event{At: whole.Seconds + step.At, What: step.What})
			}
			whole.Loads = append(whole.Loads, p.Pools[0].unanswered(int(p.Seconds))...)
			whole.Seconds = float64(len(whole.Loads))
		}
		curves = append(curves, &result{Product: r.Product, Periods: []*period{whole}})
	}

	return curves.plot(0, fmt.Sprintf("A machine dies: reads that miss or fail, at %d requests a second", poolRate))
}

// unanswered counts the loads of each second, with the requests that were turned away, as loadShare does.
func (p pooled) unanswered(seconds int) []int {
	sums := make([]int, seconds)
	for _, counts := range [][]int{p.Loads, p.TurnedAway} {
		for second, count := range counts[:min(seconds, len(counts))] {
			sums[second] += count
		}
	}

	return sums
}
