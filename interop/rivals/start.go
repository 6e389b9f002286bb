package main

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

// started is what a cluster costs apart from requests.
type started struct {
	Took   time.Duration `json:"took_ns"`
	CPU    time.Duration `json:"cpu_ns"`
	Deaths int           `json:"deaths"`
	Idle   float64       `json:"idle_cores"`
}

func (r *run) noteStart() {
	r.result.Start = started{Took: time.Since(r.result.Began), CPU: r.cluster.Usage().CPU, Deaths: r.cluster.Deaths()}
}

// measureIdle lets the work of the fill end, and then watches the cluster without requests.
func (r *run) measureIdle(ctx context.Context) error {
	if err := proc.Pause(ctx, r.Idle); err != nil || r.Idle == 0 {
		return err
	}

	before := r.cluster.Usage().CPU
	err := proc.Pause(ctx, r.Idle)
	r.result.Start.Idle = float64(r.cluster.Usage().CPU-before) / float64(r.Idle)

	return err
}

func (results comparison) starts(w io.Writer) {
	fmt.Fprintln(w, "\n| | start, s | its CPU, s | its verdicts of death | idle, millicores | µs a request in peace, less idle |\n|---|--:|--:|--:|--:|--:|")
	for _, r := range results {
		s := r.Start
		fmt.Fprintf(w, "| %s | %s | %s | %d | %s | %s |\n", labels[r.Product], unlessZero("%.1f", s.Took.Seconds()),
			unlessZero("%.1f", s.CPU.Seconds()), s.Deaths, unlessZero("%.0f", 1000*s.Idle), unlessZero("%.1f", r.microsLessIdle()))
	}
}

// microsLessIdle is the CPU a request in peace, without what the idle cluster spends; 0 if that was not measured.
func (r *result) microsLessIdle() float64 {
	for _, p := range r.Periods {
		if p.Name == peaceBefore && r.Start.Idle > 0 {
			return 1e6 * (p.CPU.Seconds() - r.Start.Idle*p.Seconds) / p.requests()
		}
	}

	return 0
}
