package machines

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/ringcache/ringcache/internal/lab/fleet"
	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// maxFailedMigrations is how many failures one server may list before the operator gives up.
const maxFailedMigrations = 10

// share returns the first slot of one of so many equal parts, and how many it has.
func share(part, parts int) (first, count int) {
	first = part * ring.Slots / parts
	return first, (part+1)*ring.Slots/parts - first
}

// migration is the slots from first to last, on their way between two addresses.
type migration struct {
	from, to    string
	first, last int
}

// nextMigration returns a step towards equal shares for the primaries, and none for other servers.
func nextMigration(owners fleet.SlotTable, primaries []string) (g migration, needed bool) {
	surplus := map[string]int{}
	for _, owner := range owners {
		surplus[owner]++
	}
	for i, addr := range primaries {
		_, count := share(i, len(primaries))
		surplus[addr] -= count
		if surplus[addr] < 0 {
			g.to = addr
		}
	}
	if g.to == "" {
		return g, false
	}

	// The first primary gives first, which BeginJoin promises.
	g.first = slices.Index(owners, primaries[0])
	if surplus[primaries[0]] <= 0 {
		g.first = slices.IndexFunc(owners, func(owner string) bool { return surplus[owner] > 0 })
	}
	g.from = owners[g.first]

	end := min(ring.Slots, g.first+min(surplus[g.from], -surplus[g.to]))
	g.last = g.first
	for g.last+1 < end && owners[g.last+1] == g.from {
		g.last++
	}

	return g, true
}

// rebalance makes one migration after the other, as valkey-cli does. Each forks its source, so
// several at once would starve the requests.
func (o valkeyOperator) rebalance(ctx context.Context) error {
	return proc.PollEach(ctx, askEvery, MoveLimit, func(ctx context.Context) error {
		begun, err := o.beginMigration(ctx)
		if err == nil && begun {
			return errors.New("slots are moving")
		}
		return err
	})
}

// beginMigration begins the next migration, if one is needed. It fails while another is under way.
func (o valkeyOperator) beginMigration(ctx context.Context) (begun bool, err error) {
	var primaries []string
	for _, machine := range o.m.members {
		primaries = append(primaries, o.m.placed[machine][0].addr)
	}
	owners, err := o.m.set.ask.Slots(ctx, o.m.Addrs()...)
	if err != nil {
		return false, err
	}

	g, needed := nextMigration(owners, primaries)
	if !needed {
		return false, nil
	}
	if err := o.migrationsEnded(ctx, g.from); err != nil {
		return false, err
	}

	id, err := o.m.set.ask.Do(ctx, g.to, "CLUSTER", "MYID")
	if err != nil {
		return false, err
	}

	return true, o.do(ctx, g.from, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", strconv.Itoa(g.first), strconv.Itoa(g.last), "NODE", id.Text())
}

func (o valkeyOperator) migrationsEnded(ctx context.Context, addr string) error {
	jobs, err := o.m.set.ask.Do(ctx, addr, "CLUSTER", "GETSLOTMIGRATIONS")
	if err != nil && strings.Contains(err.Error(), "unknown subcommand") {
		return proc.Fatal(fmt.Errorf("joins and drains need Valkey 9: %w", err))
	}

	failures := 0
	for _, job := range jobs.Elems {
		var words []string
		for _, field := range job.Elems {
			words = append(words, field.Text())
		}

		if slices.Contains(words, "failed") {
			failures++
		} else if !slices.Contains(words, "success") && !slices.Contains(words, "cancelled") {
			return fmt.Errorf("%s is migrating: %v", addr, words)
		}
		if failures == maxFailedMigrations {
			return proc.Fatal(fmt.Errorf("%d migrations of %s have failed: %v", failures, addr, words))
		}
	}

	return err
}
