package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/ringcache/ringcache/internal/lab/fleet"
	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/testkit/machines"
)

const (
	tableEvery  = 200 * time.Millisecond
	moveEvery   = 20 * time.Millisecond // while a fault waits for the first slot of a move
	sampleEvery = 500 * time.Millisecond
)

// watch asks single nodes what no key tells. Of all that, the judge gets only the slot table, which any
// cluster client sees. It is safe for concurrent use.
type watch struct {
	clock clock
	nodes []*redis.Client // by machine
}

func newWatch(c clock, machineCount int) *watch {
	w := &watch{clock: c, nodes: make([]*redis.Client, machineCount)}
	for machine := range w.nodes {
		w.nodes[machine] = redis.NewClient(&redis.Options{
			Addr:                  nodeAddr(machine),
			Password:              machines.Password,
			DialTimeout:           nodeTimeout,
			ReadTimeout:           proxyTimeout,
			ContextTimeoutEnabled: true,
		})
	}

	return w
}

func (w *watch) close() {
	for _, node := range w.nodes {
		_ = node.Close()
	}
}

// slotsOf returns how many slots a witness shows with a machine.
func (w *watch) slotsOf(ctx context.Context, witness, machine int) (count int, err error) {
	//lint:ignore SA1019 many clients route by this table
	table, err := w.nodes[witness].ClusterSlots(ctx).Result()
	for _, r := range table {
		if (len(r.Nodes) > 0) && (r.Nodes[0].Addr == nodeAddr(machine)) {
			count += r.End - r.Start + 1
		}
	}

	return count, err
}

// awaitOtherShare returns when a witness shows a machine with another number of slots, or after firstSlotLimit.
func (w *watch) awaitOtherShare(ctx context.Context, witness, machine, before int) {
	_ = proc.PollEach(ctx, moveEvery, firstSlotLimit, func(ctx context.Context) error {
		count, err := w.slotsOf(ctx, witness, machine)
		if count == before {
			return errors.New("no slot has moved")
		}
		return err
	})
}

// awaitReplacement returns the instant at which all other members showed a machine without slots, or 0 if ctx ends first.
func (w *watch) awaitReplacement(ctx context.Context, members []int, machine int) time.Duration {
	for _, other := range members {
		for other != machine {
			count, err := w.slotsOf(ctx, other, machine)
			drained := (other == len(w.nodes)-1) && errors.Is(err, syscall.ECONNREFUSED)
			if ((err == nil) && (count == 0)) || drained {
				break
			}
			if proc.Pause(ctx, tableEvery) != nil {
				return 0
			}
		}
	}

	return w.clock.now()
}

func (w *watch) infoField(ctx context.Context, machine int, section, name string) (string, error) {
	text, err := w.nodes[machine].Info(ctx, section).Result()
	if err != nil {
		return "", err
	}

	value := fleet.Fields(text)[name]
	if value == "" {
		return "", proc.Fatal(fmt.Errorf("INFO %s lacks %s", section, name))
	}

	return value, nil
}

// sample records the state of replication on each node and the machine's load, until stop returns them as lines.
// They are the evidence for a lag: whether the owner knew of it, and whether anybody was short of CPU.
func (w *watch) sample(ctx context.Context, members int) (stop func() []string) {
	var mu sync.Mutex
	var lines []string

	var stops []func()
	for machine, node := range w.nodes[:members] {
		stops = append(stops, proc.Watch(ctx, sampleEvery, func() {
			asked := w.clock.now()
			text, err := node.Info(ctx, "replication").Result()
			took := (w.clock.now() - asked).Round(time.Millisecond)

			text = replicaFields(text)
			if err != nil {
				text = err.Error()
			}
			line := fmt.Sprintf("%s node %d answered in %v, at a load of %s: %s", w.clock.wall(asked), machine+1, took, load(), text)

			mu.Lock()
			defer mu.Unlock()
			lines = append(lines, line)
		}))
	}

	return func() []string {
		for _, stop := range stops {
			stop()
		}
		slices.Sort(lines)

		return lines
	}
}

// replicaFields shortens INFO to one line, without the fields that are there only for Redis's tools.
func replicaFields(info string) string {
	var fields []string
	for field := range strings.FieldsSeq(info) {
		if short, ok := strings.CutPrefix(field, "ringcache_replica_"); ok {
			fields = append(fields, short)
		}
	}

	return strings.Join(fields, " ")
}

// load returns the machine's load average, and how many threads want a processor now.
func load() string {
	text, _ := os.ReadFile("/proc/loadavg")
	fields := strings.Fields(string(text))
	if len(fields) < 4 {
		return "unknown"
	}

	runnable, _, _ := strings.Cut(fields[3], "/")
	return fmt.Sprintf("%s (%s runnable)", fields[0], runnable)
}

// describe returns all that each node says of itself.
func (w *watch) describe(ctx context.Context, members int) string {
	var text strings.Builder
	for machine, node := range w.nodes[:members] {
		for _, command := range [][]any{{"INFO", "everything"}, {"RING", "EVENTS", 200}} {
			reply, err := node.Do(ctx, command...).Result()
			if err != nil {
				reply = err
			}

			fmt.Fprintf(&text, "\n== node %d: %v\n", machine+1, command)
			items, isList := reply.([]any)
			if !isList {
				items = []any{reply}
			}
			for _, item := range items {
				fmt.Fprintln(&text, item)
			}
		}
	}

	return text.String()
}
