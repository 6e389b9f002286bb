package drill

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/lab/fleet"
	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// valkeyLinger is how long a server that has given up its slots goes on redirecting. Without that,
// go-redis would try its address for up to a minute.
const valkeyLinger = time.Second

// valkeyOperator moves slots by the atomic migration of Valkey 9. Join and Drain expect the slots as
// StartValkey has assigned them, and no replicas. Restart needs replicas.
type valkeyOperator struct {
	m       *Machines
	cluster *redisSystem
}

// migration is the slots from first to last, on their way between two addresses.
type migration struct {
	from, to    string
	first, last int
}

// share returns the first slot of a machine's share, and how many it has.
func (m *Machines) share(machine int) (first, count int) {
	first = machine * ring.Slots / m.layout.Machines
	return first, (machine+1)*ring.Slots/m.layout.Machines - first
}

func (o valkeyOperator) do(ctx context.Context, addr string, args ...string) error {
	_, err := o.m.set.ask.Do(ctx, addr, args...)
	return err
}

func (o valkeyOperator) settled(ctx context.Context) error {
	if err := o.m.set.askAll(ctx, outOfSync, "INFO", "replication", "persistence"); err != nil {
		return err
	}
	return o.cluster.settled(ctx)
}

func (o valkeyOperator) Join(ctx context.Context) error {
	added, err := o.m.addMachine()
	if err != nil {
		return err
	}
	newcomer := &o.m.placed[added][0]
	if err := o.m.startValkeyServer(ctx, newcomer); err != nil {
		return err
	}

	var migrations []migration
	host, port, _ := net.SplitHostPort(newcomer.addr)
	for machine := range added {
		from := o.m.placed[machine][0].addr
		if err := o.do(ctx, from, "CLUSTER", "MEET", host, port); err != nil {
			return err
		}
		first, count := o.m.share(machine)
		migrations = append(migrations, migration{from, newcomer.addr, first, first + count/(added+1) - 1})
	}

	if err := await(ctx, o.settled); err != nil {
		return err
	}
	if err := o.migrate(ctx, migrations); err != nil {
		return err
	}
	return await(ctx, o.settled)
}

func (o valkeyOperator) Drain(ctx context.Context, machine int, grace time.Duration) error {
	from := o.m.placed[machine][0].addr
	id, err := o.m.set.ask.Do(ctx, from, "CLUSTER", "MYID")
	if err != nil {
		return err
	}

	var migrations []migration
	first, count := o.m.share(machine)
	others := slices.DeleteFunc(o.m.Addrs(), func(addr string) bool { return addr == from })
	for i, to := range others {
		migrations = append(migrations, migration{from, to, first + i*count/len(others), first + (i+1)*count/len(others) - 1})
	}

	err = withinGrace(ctx, grace, func(ctx context.Context) error {
		if err := o.migrate(ctx, migrations); err != nil {
			return err
		}
		return proc.Pause(ctx, valkeyLinger)
	})
	if err != nil {
		return err
	}
	o.m.Kill(machine)

	// Slots that have not arrived begin empty. Both commands fail where they are not needed.
	return await(ctx, func(ctx context.Context) error {
		for _, g := range migrations {
			_ = o.do(ctx, g.to, "CLUSTER", "FORGET", id.Text())
			_ = o.do(ctx, g.to, "CLUSTER", "ADDSLOTSRANGE", strconv.Itoa(g.first), strconv.Itoa(g.last))
		}
		return o.settled(ctx)
	})
}

// migrate starts all migrations at once, and waits for them.
func (o valkeyOperator) migrate(ctx context.Context, migrations []migration) error {
	for _, g := range migrations {
		id, err := o.m.set.ask.Do(ctx, g.to, "CLUSTER", "MYID")
		if err != nil {
			return err
		}
		if err := o.do(ctx, g.from, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", strconv.Itoa(g.first), strconv.Itoa(g.last), "NODE", id.Text()); err != nil {
			return err
		}
	}

	return together(migrations, func(g migration) error {
		return awaitMove(ctx, func(ctx context.Context) error { return o.arrived(ctx, g) })
	})
}

// arrived returns nil once the source names the new owner, and a fatal error if a migration has failed.
func (o valkeyOperator) arrived(ctx context.Context, g migration) error {
	owners, err := o.m.set.ask.Slots(ctx, g.from)
	if err != nil || owners[g.first] == g.to {
		return err
	}

	jobs, err := o.m.set.ask.Do(ctx, g.to, "CLUSTER", "GETSLOTMIGRATIONS")
	if err != nil {
		return err
	}
	for _, job := range jobs.Elems {
		var words []string
		for _, field := range job.Elems {
			words = append(words, field.Text())
		}
		if slices.Contains(words, "failed") {
			return proc.Fatal(fmt.Errorf("a migration to %s has failed: %s", g.to, strings.Join(words, " ")))
		}
	}
	return fmt.Errorf("slot %d is still at %s", g.first, g.from)
}

func (o valkeyOperator) Restart(ctx context.Context, machine int) error {
	for _, n := range o.m.running(machine) {
		if err := o.demote(ctx, n.addr); err != nil {
			return err
		}
	}
	if err := proc.Pause(ctx, valkeyLinger); err != nil {
		return err
	}
	return o.m.stopAndStart(ctx, machine, o.settled)
}

// demote has a replica take the place of the server at addr, if that is a primary.
func (o valkeyOperator) demote(ctx context.Context, addr string) error {
	const failoverLimit = 6 * time.Second // Valkey gives an attempt up after five
	var asked time.Time

	return await(ctx, func(ctx context.Context) error {
		owners, err := o.m.set.ask.Slots(ctx, o.m.Addrs()...)
		if err != nil || !slices.Contains(owners, addr) {
			return err
		}

		for _, other := range o.m.Addrs() {
			info, err := o.m.info(ctx, other)
			follows := err == nil && fleet.JoinHost(info["master_host"], info["master_port"], other) == addr
			if follows && time.Since(asked) > failoverLimit && o.do(ctx, other, "CLUSTER", "FAILOVER") == nil {
				asked = time.Now()
			}
		}
		return fmt.Errorf("no replica has taken the place of %s", addr)
	})
}

func (o valkeyOperator) RestartInPlace(ctx context.Context) error {
	for machine, nodes := range o.m.placed {
		if err := o.do(ctx, nodes[0].addr, "CONFIG", "SET", "shutdown-on-sigterm", "save", "rdbcompression", "no"); err != nil {
			return err
		}
		if err := o.m.stopAndStart(ctx, machine, o.settled); err != nil {
			return err
		}
	}
	return nil
}
