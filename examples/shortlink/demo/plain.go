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
	// All readers share one connection, as with ioredis or Lettuce.
	redis, err := d.cluster.dialOwner(ctx, key)
	if err != nil {
		return result{}, err
	}
	defer redis.Close()
	return burst(ctx, 200, 1, func(ctx context.Context, _, _ int) error {
		return d.readAside(ctx, redis, key, 10*time.Minute)
	}), nil
}

func (c *cluster) dialOwner(ctx context.Context, key string) (*respclient.Conn, error) {
	owner, err := c.owner(ctx, key)
	if err != nil {
		return nil, err
	}

	return respclient.Dial(ctx, owner, respclient.Options{})
}

// readAside reads a page, and after a miss loads and stores it.
func (d *demo) readAside(ctx context.Context, redis *respclient.Conn, key string, ttl time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()

	page, err := redis.Do(ctx, resp.AppendCommandStrings(nil, "GET", key))
	if err != nil || !page.IsNull() {
		return cmp.Or(err, page.Err())
	}

	row, err := d.db.Link(ctx, "0")
	if err != nil {
		return err
	}

	reply, err := redis.Do(ctx, resp.AppendCommandStrings(nil, "SET", key, row, "PX", fmt.Sprint(ttl.Milliseconds())))
	return cmp.Or(err, reply.Err())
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
