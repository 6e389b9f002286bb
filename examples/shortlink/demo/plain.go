package main

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

const (
	pageKeys = "page:*"
	pageRule = pageKeys + " collapse=5s"
)

// plain is a stampede on an application without the SDK. Like most, it sends GET, and after a
// miss queries the database and sends SET. The switch changes only a rule in the cluster.
func (d *demo) plain(ctx context.Context) (result, error) {
	if err := d.cluster.protect(ctx, pageKeys, pageRule, !d.fleet.current.Load().off["rule"]); err != nil {
		return result{}, err
	}
	key := fmt.Sprint("page:", rand.Uint32())
	owner, err := d.cluster.owner(ctx, key)
	if err != nil {
		return result{}, err
	}
	// All readers share one connection, as with ioredis or Lettuce.
	redis, err := respclient.Dial(ctx, owner, respclient.Options{})
	if err != nil {
		return result{}, err
	}
	defer redis.Close()
	send := func(ctx context.Context, words ...string) (resp.Value, error) {
		reply, err := redis.Do(ctx, resp.AppendCommandStrings(nil, words...))
		return reply, cmp.Or(err, reply.Err())
	}
	return burst(ctx, 200, 1, func(ctx context.Context, _, _ int) error {
		ctx, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		page, err := send(ctx, "GET", key)
		if err != nil || !page.IsNull() {
			return err
		}
		row, err := d.db.Link(ctx, "0")
		if err == nil {
			_, err = send(ctx, "SET", key, row, "EX", "600")
		}
		return err
	}), nil
}

// protect sets or removes a rule. It tells each node, so that none hears of it late.
func (c *cluster) protect(ctx context.Context, keys, rule string, on bool) error {
	order, argument := "REMOVE", keys
	if on {
		order, argument = "SET", rule
	}
	for _, addr := range c.addrs() {
		_, err := c.admin.DoNode(ctx, addr, "RING", "PROTECT", order, argument)
		if err != nil && !strings.Contains(err.Error(), "no rule") {
			return err
		}
	}
	return nil
}
