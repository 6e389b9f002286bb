package ringcache

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"
)

const (
	hotTTL = 500 * time.Millisecond
	// roundTrips is enough for a few of them in the simulated network.
	roundTrips = 20 * time.Millisecond
)

// warm reads a key until it is in the hot cache of g.
func (c *groupCluster) warm(g *Group, key, want string) {
	c.Helper()
	before := g.Stats().HotHits
	for range 6 {
		c.gets(g, key, want)
	}

	if g.Stats().HotHits == before {
		c.Fatalf("%s is not in the hot cache after six reads: %+v", key, g.Stats())
	}
}

// takes checks that a write succeeds, and for how long it waits.
func (c *groupCluster) takes(what string, least, most time.Duration, write func() error) {
	c.Helper()
	began := time.Now()
	c.ok(write())

	if took := time.Since(began); (took < least) || (took > most) {
		c.Errorf("%s took %v, want %v to %v", what, took, least, most)
	}
}

func TestGroupWritesEndTheCopiesOfAllMembersWithoutWaiting(t *testing.T) {
	withGroups(t, func(c *groupCluster) {
		ctx := c.Context()
		key := c.key("#k", "b")
		many := []string{}
		for i := range 600 {
			many = append(many, fmt.Sprint("other", i))
		}

		c.warm(c.a, key, "b1")
		c.takes("Set", 0, roundTrips, func() error { return c.b.Set(ctx, key, []byte("set")) })
		c.warm(c.a, key, "set")
		c.takes("Invalidate", 0, roundTrips, func() error { return c.b.Invalidate(ctx, append(many, key)...) })
		c.warm(c.a, key, "b2")

		ended, cancel := context.WithCancel(ctx)
		cancel()
		c.takes("Invalidate after the end of ctx", 0, roundTrips, func() error { return c.b.Invalidate(ended, key) })
		c.warm(c.a, key, "b3")

		c.ok(c.b.Clear(ctx))
		c.gets(c.a, key, "b4")
		if n := c.sim.Do("b", "EXISTS", "g:"+key).Int; n != 1 {
			c.Errorf("%d keys are called g:%s, want the key as it is spelt", n, key)
		}
	})
}

func TestGroupKeepsNoCopyFromAReadThatAWriteHasOvertaken(t *testing.T) {
	withGroups(t, func(c *groupCluster) {
		writer := c.add(c.sim.Get("c"))
		key := c.key("k", "b")
		c.warm(c.a, key, "b1")
		<-time.After(hotTTL)

		// The owner answers a's read, and that reply is still on its way when a is told to drop the key.
		c.sim.Net.Delay("b", "a", 100*time.Millisecond)
		var wg sync.WaitGroup
		wg.Go(func() { c.gets(c.a, key, "b1") })
		<-time.After(10 * time.Millisecond)
		c.takes("Set", 0, roundTrips, func() error { return writer.Set(c.Context(), key, []byte("set")) })
		wg.Wait()

		c.gets(c.a, key, "set")
	})
}

func TestGroupWriteOutwaitsTheCopiesOfASilentMember(t *testing.T) {
	withGroups(t, func(c *groupCluster) {
		writer := c.add(c.sim.Get("c"))
		key := c.key("k", "b")
		c.warm(c.a, key, "b1")

		c.sim.Net.Block("a", "c", true)
		c.takes("Invalidate", hotTTL, hotTTL+roundTrips, func() error { return writer.Invalidate(c.Context(), key) })
		c.gets(c.a, key, "b2")

		hurried, cancel := context.WithTimeout(c.Context(), hotTTL/5)
		defer cancel()
		if err := writer.Set(hurried, key, []byte("set")); !errors.Is(err, context.DeadlineExceeded) {
			c.Errorf("a Set that cannot wait for the member returned %v, want the end of its context", err)
		}
		c.sim.Net.Block("a", "c", false)
	})
}

func TestGroupWriteOutwaitsAMemberThatHasJustLeft(t *testing.T) {
	withGroups(t, func(c *groupCluster) {
		key := c.key("k", "b")
		set := func(value string) func() error {
			return func() error { return c.b.Set(c.Context(), key, []byte(value)) }
		}
		c.warm(c.a, key, "b1")

		var wg sync.WaitGroup
		wg.Go(func() { c.ok(c.sim.Get("a").Node.Drain(c.Context())) })
		for c.sim.Get("b").Node.View().Len() == 3 {
			<-time.After(10 * time.Millisecond)
		}
		c.takes("a Set just after the departure", hotTTL-10*time.Millisecond, hotTTL, set("one"))
		wg.Wait()

		// The node that has left still reads, but nobody would tell it of a change.
		for range 6 {
			c.gets(c.a, key, "one")
		}
		c.takes("a later Set", 0, roundTrips, set("two"))
		c.gets(c.a, key, "two")
	})
}

func TestGroupSecondDeleteEndsCopiesToo(t *testing.T) {
	withGroups(t, func(c *groupCluster) {
		load := func(context.Context, string) ([]byte, error) { return fmt.Append(nil, c.loads.Add(1)), nil }
		open := func(name string) *Group {
			g, err := NewGroupWith(NodeOf(c.sim.Get(name)), "lagging", load, GroupOptions{InvalidateAgain: hotTTL / 5})
			c.ok(err)
			return g
		}
		reader := open("a")
		writer := open("b")
		key := "{g:" + c.key("k", "b") + "}"

		c.ok(writer.Invalidate(c.Context(), key))
		c.warm(reader, key, "1")
		c.ok(writer.Flush(c.Context()))
		c.gets(reader, key, "2")
	})
}

func TestGroupClosesWhileARepeatedDeleteWaitsForCopies(t *testing.T) {
	withGroups(t, func(c *groupCluster) {
		var keys []string
		for i := range 20 {
			keys = append(keys, c.key(fmt.Sprint("k", i), "b"))
		}

		c.sim.Kill("b")
		if err := c.a.Invalidate(c.Context(), keys...); !errors.Is(err, ErrDeletePending) {
			c.Fatalf("Invalidate at a dead owner returned %v, want pending deletes", err)
		}

		// Some keys are a's own now. Their deletes succeed whatever the context says, and then outwait b's copies.
		c.sim.Rumours.Bury(c.sim.ID("a"), c.sim.ID("b"))
		c.sim.Rumours.Bury(c.sim.ID("c"), c.sim.ID("b"))
		<-time.After(hotTTL * 4 / 5)

		c.takes("Close", 0, hotTTL, c.a.g.Close)
	})
}
