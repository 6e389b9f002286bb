package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/lab/drill"
	"github.com/ringcache/ringcache/internal/lab/workload"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// move is what happens to a full cluster.
type move struct {
	name, flags string
	do          func(context.Context, *drill.Machines) error
}

var moves = []move{
	{"rolling restart with warm files", "", restartInTurn},
	{"rolling restart without", "--warm-dir off", restartInTurn},
	{"rolling restart with warm files and a replica", "--replicas 1 --after-crash keep", restartInTurn},
	{"a fourth node joins", "", func(ctx context.Context, c *drill.Machines) error { return c.Join(ctx) }},
	{"a node is drained", "--warm-dir off", func(ctx context.Context, c *drill.Machines) error { return c.Drain(ctx, 0) }},
}

func restartInTurn(ctx context.Context, cluster *drill.Machines) error {
	for machine := range drill.Zones {
		if err := cluster.Restart(ctx, machine); err != nil {
			return err
		}
	}
	return nil
}

// restart counts the keys that a full cluster keeps in each move. A node without a warm file must
// train on what arrives, so all of this part uses the training records.
func (b *bench) restart(t *result) (failures error) {
	t.Title = fmt.Sprintf("Keys that three full nodes of %d MiB keep", b.mib)
	t.Corner = b.rows.Name

	for _, m := range moves {
		for _, column := range [][2]string{{"without a rule", ""}, {"with", " --compress product:*"}} {
			before, after, err := b.keptIn(context.Background(), m, strings.Fields(m.flags+column[1]))
			failures = errors.Join(failures, err)
			t.Add(m.name, "thousands before, "+column[0], 0, float64(before)/1000)
			t.Add(m.name, "% kept, "+column[0], 1, 100*float64(after)/float64(before))
		}
	}
	return failures
}

func (b *bench) keptIn(ctx context.Context, m move, flags []string) (before, after int, err error) {
	cluster, err := drill.StartRing(ctx, drill.Layout{Binary: b.ringcache, Flags: flags, Machines: drill.Zones, Memory: int64(b.memory())})
	if err != nil {
		return 0, 0, err
	}
	defer cluster.Close()

	// Each round stores as much as the cluster holds without a rule.
	round := drill.Zones * b.fitting(b.rows)
	written := 0
	for last := -1; before > last+last/100; written += round {
		err = onOwners(ctx, cluster, written, written+round, func(c *conn, number int) {
			c.queueSet(number, workload.PickRecord(b.rows.Training, number))
			if number%256 == 0 {
				time.Sleep(time.Millisecond) // for three compressors on few processors
			}
		}, func(c *conn, _ int) { c.Reply() })
		if err != nil {
			return 0, 0, err
		}

		last = before
		if before, err = countKeys(ctx, cluster); err != nil {
			return 0, 0, err
		}
	}

	if err := m.do(ctx, cluster); err != nil {
		return before, 0, err
	}

	err = onOwners(ctx, cluster, 0, written, func(c *conn, number int) { c.queue("GET", number) }, func(c *conn, number int) {
		if c.hit(workload.PickRecord(b.rows.Training, number)) {
			after++
		}
	})
	return before, after, err
}

func countKeys(ctx context.Context, cluster *drill.Machines) (total int, err error) {
	nodes, err := cluster.Servers(ctx)
	for _, n := range nodes {
		var keys int
		_, _ = fmt.Sscanf(n.Info["db0"], "keys=%d", &keys) // an empty node has no such line
		total += keys
	}
	return total, err
}

// onOwners has a request queued and its reply read for each key from first to before end.
func onOwners(ctx context.Context, cluster *drill.Machines, first, end int, queue, read func(*conn, int)) error {
	owners, err := cluster.Owners(ctx)
	if err != nil {
		return err
	}
	conns := map[string]*conn{}
	for _, addr := range owners {
		if conns[addr] != nil {
			continue
		}
		conns[addr] = dial(addr)
		defer conns[addr].Close()
	}

	for ; first < end; first += drill.Zones * batch {
		for _, step := range []func(*conn, int){queue, read} {
			for number := first; number < min(end, first+drill.Zones*batch); number++ {
				step(conns[owners[ring.Slot(keyOf(number))]], number)
			}
		}
	}

	for _, c := range conns {
		err = errors.Join(err, c.Err)
	}
	return err
}
