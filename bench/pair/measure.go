package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/ringcache/ringcache/bench/internal/report"
	"github.com/ringcache/ringcache/bench/internal/servers"
	"github.com/ringcache/ringcache/internal/lab/fleet"
)

// result compares A with one other server. Without load, CPU is in per cent of a core.
type result struct {
	CPU    [2]float64 `json:"cpu_seconds_per_million"` // medians over the blocks
	Rate   [2]float64 `json:"requests_per_second"`
	P50    [2]float64 `json:"p50_microseconds"` // until a batch is answered
	P99    [2]float64 `json:"p99_microseconds"`
	Ratio  float64    `json:"ratio"` // median of the paired ratios A / B
	Low    float64    `json:"low"`   // 95% confidence interval
	High   float64    `json:"high"`
	Ratios []float64  `json:"ratios"`
}

// measure starts the servers and returns, for each load, the comparisons of A with the others.
func (o *options) measure(progress io.Writer, loads ...load) (all [][]result, err error) {
	if err := pin(o.clientCPU); err != nil {
		return nil, fmt.Errorf("cannot pin the generator: %w", err)
	}
	for len(loads) > 0 {
		n := 1
		for n < len(loads) && loads[0].sharesServers(loads[n]) {
			n++
		}
		some, err := o.measureOnSameServers(progress, loads[:n])
		if err != nil {
			return nil, err
		}
		all, loads = append(all, some...), loads[n:]
	}
	return all, nil
}

func (o *options) measureOnSameServers(progress io.Writer, loads []load) (all [][]result, err error) {
	dir, err := os.MkdirTemp("", "ringcache-pair")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	if err := fleet.WriteCertificate(dir); err != nil {
		return nil, err
	}
	var sides []*side
	for i, line := range o.commands {
		if loads[0].tls {
			line = withTLS(line, dir)
		}
		s, err := startSide(line, o.serverCPU, loads[0])
		if err != nil {
			return nil, fmt.Errorf("server %c: %w", 'A'+i, err)
		}
		defer s.stop()
		sides = append(sides, s)
	}
	for _, l := range loads {
		measure := o.alternate
		if l.idle {
			measure = o.rest
		}
		results, err := measure(progress, sides, l)
		if err != nil {
			return nil, err
		}
		all = append(all, results)
	}
	return all, nil
}

// alternate lets the servers take turns under one load.
func (o *options) alternate(progress io.Writer, sides []*side, l load) (results []result, err error) {
	blocks := make([][]usage, len(sides))
	resume := make([]func(), len(sides))
	for i, s := range sides {
		if resume[i], err = s.server.Freeze(); err != nil {
			return nil, err
		}
		defer resume[i]()
	}
	for p := range o.pairs {
		fmt.Fprintf(progress, "pair %d of %d:", p+1, o.pairs)
		for i := range sides {
			if p%2 == 1 {
				i = len(sides) - 1 - i
			}
			resume[i]()
			u, err := sides[i].turn(l, o.block)
			if err != nil {
				return nil, fmt.Errorf("server %c: %w", 'A'+i, err)
			}
			blocks[i] = append(blocks[i], u)
			fmt.Fprintf(progress, " %c %.2f", 'A'+i, u.cpu)
		}
		fmt.Fprintln(progress)
	}
	for i := 1; i < len(sides); i++ {
		a, b := typical(blocks[0]), typical(blocks[i])
		r := result{CPU: [2]float64{a.cpu, b.cpu}, Rate: [2]float64{a.rate, b.rate}, P50: [2]float64{a.p50, b.p50}, P99: [2]float64{a.p99, b.p99}}
		for p := range o.pairs {
			r.Ratios = append(r.Ratios, blocks[0][p].cpu/blocks[i][p].cpu)
		}
		r.Ratio, r.Low, r.High = median(r.Ratios)
		results = append(results, r)
	}
	return results, nil
}

// typical returns the median of each figure.
func typical(blocks []usage) usage {
	var cpu, rate, p50, p99 []float64
	for _, u := range blocks {
		cpu, rate, p50, p99 = append(cpu, u.cpu), append(rate, u.rate), append(p50, u.p50), append(p99, u.p99)
	}
	return usage{report.Median(cpu), report.Median(rate), report.Median(p50), report.Median(p99)}
}

// turn warms the server up, measures one block and stops the process.
func (s *side) turn(l load, d time.Duration) (u usage, err error) {
	s.gen.load = l
	if _, err = s.gen.run(time.Now().Add(d / 5)); err != nil {
		return u, err
	}
	u.cpu, u.rate, err = s.block(d)
	_, fault := s.server.Freeze()
	slices.Sort(s.gen.waits)
	u.p50, u.p99 = percentile(s.gen.waits, 50), percentile(s.gen.waits, 99)
	return u, errors.Join(err, fault)
}

// rest measures the servers while their connections are silent. It takes one long span, since a
// median of short ones would hide work that is done rarely.
func (o *options) rest(_ io.Writer, sides []*side, _ load) (results []result, err error) {
	span := o.block * time.Duration(o.pairs*len(sides))
	used := make([]time.Duration, len(sides))
	for _, wait := range []time.Duration{span / 2, span} {
		<-time.After(wait)
		for i, s := range sides {
			total, err := servers.CPUTime(s.server.PID())
			if err != nil {
				return nil, err
			}
			used[i] = total - used[i]
		}
	}
	for _, other := range used[1:] {
		a, b := 100*float64(used[0])/float64(span), 100*float64(max(other, 1))/float64(span)
		results = append(results, result{CPU: [2]float64{a, b}, Ratio: a / b, Low: a / b, High: a / b})
	}
	return results, nil
}
