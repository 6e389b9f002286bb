package main

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

const (
	articleKeys = "article:*"
	articleRule = articleKeys + " collapse=200ms grace=10m when=outage"

	articles   = 40
	articleTTL = 500 * time.Millisecond
)

// stopDatabase lets the pages of an application without the SDK expire while every query fails. It
// declares the outage, as a health check would.
func (d *demo) stopDatabase(ctx context.Context) (result, error) {
	err := d.cluster.protect(ctx, articleKeys, articleRule, !d.fleet.current.Load().off["grace"])
	if err != nil {
		return result{}, err
	}

	prefix := fmt.Sprintf("article:{%d}", rand.Uint32())
	redis, err := d.cluster.dialOwner(ctx, prefix)
	if err != nil {
		return result{}, err
	}
	defer redis.Close()

	read := func(ctx context.Context, article, _ int) error {
		return d.readAside(ctx, redis, fmt.Sprint(prefix, article), articleTTL)
	}
	if r := burst(ctx, articles, 1, read); r.unanswered() > 0 {
		return result{}, fmt.Errorf("%d pages could not be cached; try again", r.unanswered())
	}
	if err := proc.Pause(ctx, 2*articleTTL); err != nil {
		return result{}, err
	}

	d.db.down.Store(true)
	defer d.db.down.Store(false)

	if err := d.cluster.orderOutage(ctx, "FOR", "30s"); err != nil {
		return result{}, err
	}

	r := burst(ctx, 1, articles, func(ctx context.Context, _, round int) error {
		return cmp.Or(read(ctx, round, 0), proc.Pause(ctx, 50*time.Millisecond))
	})

	return r, d.cluster.orderOutage(ctx, "END")
}

// orderOutage tells one node, which tells the others.
func (c *cluster) orderOutage(ctx context.Context, words ...any) error {
	_, err := c.admin.DoNode(ctx, c.addrs()[0], append([]any{"RING", "OUTAGE"}, words...)...)
	return err
}
