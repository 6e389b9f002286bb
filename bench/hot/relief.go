package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringcache/ringcache/bench/internal/report"
	"github.com/ringcache/ringcache/internal/child"
	"github.com/ringcache/ringcache/internal/workload"
)

const (
	tag           = "{hot}" // puts all keys on one node
	readsPerWrite = 1000
	onsetLength   = 410 * time.Millisecond // so that onsets fall anywhere in the owner's window
)

func relief(ctx context.Context, o options) (*report.Table, error) {
	t := &report.Table{
		Title: fmt.Sprintf("%d reads/s of one key from four processes, %d reads per write", o.rate, readsPerWrite),
		Head:  []string{"servers", "client", "reads/s", "commands/s at the owner", "relief p50", "p99", "other keys' p99 before", "during"},
	}
	compare := func(servers string, start func(*cluster) error, clients ...string) error {
		return withCluster(func(c *cluster) error {
			if err := start(c); err != nil {
				return err
			}
			owner, err := c.owner(ctx, tag)
			for i := 0; i < len(clients) && err == nil; i++ {
				err = withWorkers(ctx, func(all []process) error {
					cells, err := trial{o, c, owner.Addr, all}.run(ctx, clients[i])
					t.Add(append([]string{servers, clients[i]}, cells...)...)
					return err
				})
			}
			return err
		})
	}
	err := compare("ring-cache", func(c *cluster) error { return c.grow(ctx, o.binary, nodes) }, sdk, sdkOff, goRedis, doCache)
	if err == nil && o.redis != "" {
		err = compare("Redis Cluster", func(c *cluster) error { return c.startRedis(ctx, o.redis) }, sdk, goRedis, doCache)
	}
	if err != nil {
		return nil, err
	}
	return t, nil
}

// trial is one client on one cluster.
type trial struct {
	options
	cluster *cluster
	owner   string
	workers []process
}

func (t trial) run(ctx context.Context, name string) ([]string, error) {
	if _, err := begin[bool](t.workers, "Connect", Order{Client: name, Seeds: t.cluster.addrs()})(); err != nil {
		return nil, err
	}
	// The generators share the processors with the probe, so they run before as well.
	idle := begin[Outcome](t.workers, "Read", Order{Rate: t.rate / len(t.workers), At: time.Now(), Length: t.phase})
	before, _, err := t.probe(ctx)
	if _, fault := idle(); err != nil || fault != nil {
		return nil, errors.Join(err, fault)
	}
	length := t.phase + 2*onsetLength
	wait := t.heat(ctx, tag+name, length)
	time.Sleep(onsetLength * 3 / 2)
	during, commands, err := t.probe(ctx)
	outcomes, fault := wait()
	var reads int64
	for _, o := range outcomes {
		reads += o.Reads
	}
	// Only the SDK has to find the key first.
	for i := 1; i < t.onsets && name == sdk && fault == nil; i++ {
		var more []Outcome
		more, fault = t.heat(ctx, tag+strconv.Itoa(i), onsetLength)()
		outcomes = append(outcomes, more...)
	}
	slices.SortFunc(outcomes, func(a, b Outcome) int { return int(a.Relief - b.Relief) })
	quantile := func(percent int) string {
		switch d := outcomes[(len(outcomes)*percent+99)/100-1].Relief; d {
		case length:
			return "never"
		case onsetLength:
			return "over " + d.String()
		default:
			return d.Round(time.Millisecond).String()
		}
	}
	return []string{fmt.Sprintf("%.0f", float64(reads)/length.Seconds()), fmt.Sprintf("%.0f", commands),
		quantile(50), quantile(99), before.String(), during.String()}, errors.Join(err, fault)
}

// heat starts the reads and writes of a key.
func (t trial) heat(ctx context.Context, key string, length time.Duration) (wait func() ([]Outcome, error)) {
	var fault error
	write := func() {
		if _, err := t.cluster.ask.Do(ctx, t.owner, "SET", key, strings.Repeat("v", 256)); err != nil {
			fault = err
		}
	}
	write()
	stop := child.Watch(ctx, time.Second*readsPerWrite/time.Duration(t.rate), write)
	reads := begin[Outcome](t.workers, "Read", Order{Key: key, Rate: t.rate / len(t.workers), At: time.Now().Add(10 * time.Millisecond), Length: length})
	return func() ([]Outcome, error) {
		outcomes, err := reads()
		stop()
		return outcomes, errors.Join(err, fault)
	}
}

// probe reads other keys of the owner for one phase. It returns their p99, and the rate of all
// other commands there.
func (t trial) probe(ctx context.Context) (p99 time.Duration, commands float64, err error) {
	ask := func(args ...string) string {
		v, fault := t.cluster.ask.Do(ctx, t.owner, args...)
		err = cmp.Or(err, fault)
		return v.Text()
	}
	total := func() float64 {
		n, fault := strconv.ParseFloat(workload.Fields(ask("INFO", "stats"))["total_commands_processed"], 64)
		err = cmp.Or(err, fault)
		return n
	}
	var h workload.Histogram
	first, began := total(), time.Now()
	for tick := time.Tick(time.Millisecond); time.Since(began) < t.phase && err == nil; <-tick {
		sent := time.Now()
		ask("GET", fmt.Sprint(tag, "other", h.Count()))
		h.Record(time.Since(sent))
	}
	commands = (total() - first - float64(h.Count())) / time.Since(began).Seconds()
	return h.Quantile(0.99).Round(10 * time.Microsecond), commands, err
}
