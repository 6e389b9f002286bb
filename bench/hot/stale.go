package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"time"

	"github.com/ringcache/ringcache/bench/internal/report"
	"github.com/ringcache/ringcache/bench/internal/servers"
	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/testkit/staleness"
)

// Record runs the load until Stop.
func (w *Worker) Record(o Order, h **staleness.History) error {
	c, err := openSDK(w.ctx, client.Options{Seeds: o.Seeds, Timeout: time.Second, Dialer: w.wire.Dialer(nil)})
	if err == nil {
		*h = staleness.Run(w.ctx, c, o.Process, 250, 20*time.Millisecond)
	}
	return err
}

// Stop ends Record, and tells how many invalidations were lost.
func (w *Worker) Stop(_ Order, lost *int64) error {
	w.stop()
	*lost = w.wire.Lost.Load()
	return nil
}

// Disturb gives each process but the first another fault for a time, so that some writes succeed.
func (w *Worker) Disturb(o Order, _ *bool) error {
	switch o.Process {
	case 1:
		w.wire.Lose.Store(1)
	case 2:
		w.wire.Blackhole()
	case 3:
		w.wire.Delay.Store(int64(700 * time.Millisecond))
		defer w.wire.Delay.Store(0)
	}
	return proc.Pause(w.ctx, o.Length)
}

func stale(ctx context.Context, o options) (t *report.Table, err error) {
	flags := []string{"--hotkey-rules", staleness.Rules, "--hold-down", "3s"}
	err = withCluster(o.binary, func(c *cluster) error {
		if err := servers.Grow(ctx, c.Fleet, nodes, flags...); err != nil {
			return err
		}
		return withWorkers(ctx, func(all []process) error {
			recorded := begin[*staleness.History](all, "Record", Order{Seeds: c.Addrs()})
			for _, fault := range faults(ctx, o, c, all, flags) {
				if err := errors.Join(proc.Pause(ctx, o.phase), fault()); err != nil {
					return err
				}
			}
			lost, stopErr := begin[int64](all, "Stop", Order{})()
			histories, err := recorded()
			if err = errors.Join(err, stopErr); err != nil {
				return err
			}
			v := staleness.Check(histories)
			t = &report.Table{Head: v.Table[0], Rows: v.Table[1:],
				Title: fmt.Sprintf("Ages of %d reads; %d writes, %d failed reads, %d single invalidations lost", v.Reads, v.Writes, v.Failed, lost[1])}
			return v.Err
		})
	})
	return t, err
}

func faults(ctx context.Context, o options, c *cluster, all []process, flags []string) []func() error {
	freeze := func(pid int, d time.Duration) error {
		signal := func(name string) error { return exec.Command("sh", "-c", fmt.Sprint("kill -", name, " ", pid)).Run() }
		return errors.Join(signal("STOP"), proc.Pause(ctx, d), signal("CONT"))
	}
	toOwner := func(do func(*proc.Process) error) func() error {
		return func() error {
			p, err := c.owner(ctx, staleness.Key(staleness.Processes)) // a key at level 1
			if err != nil {
				return err
			}
			return do(p)
		}
	}
	disturb := func() error {
		_, err := begin[bool](all, "Disturb", Order{Length: o.phase})()
		return err
	}
	return []func() error{
		disturb,
		func() error { return freeze(all[0].cmd.Process.Pid, o.phase) },
		toOwner(func(p *proc.Process) error { return freeze(p.PID(), o.phase) }),
		func() error { return servers.Grow(ctx, c.Fleet, 2, flags...) },
		toOwner(func(p *proc.Process) error { return p.Term(ctx, time.Minute) }),
		toOwner(func(p *proc.Process) error {
			p.Kill()
			return nil
		}),
		disturb,
		toOwner(func(p *proc.Process) error { return freeze(p.PID(), 5*o.phase) }), // until it is replaced
		disturb,
	}
}
