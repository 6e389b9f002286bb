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
	articleRule = articleKeys + " collapse=200ms grace=10m"

	articles   = 40
	articleTTL = 500 * time.Millisecond
)

// stopDatabase lets the pages of an application without the SDK expire while every query fails. The
// first few failures are what tells the node of the outage.
func (d *demo) stopDatabase(ctx context.Context) (result, error) {
	// Without its rule, the node forgets the last outage.
	err := d.cluster.protect(ctx, articleKeys, articleRule, false)
	if err == nil && !d.fleet.current.Load().off["grace"] {
		err = d.cluster.protect(ctx, articleKeys, articleRule, true)
	}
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

	return burst(ctx, 1, articles, func(ctx context.Context, _, round int) error {
		return cmp.Or(read(ctx, round, 0), proc.Pause(ctx, 50*time.Millisecond))
	}), nil
}
