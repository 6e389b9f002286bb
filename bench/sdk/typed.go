package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strconv"

	"github.com/ringcache/ringcache/bench/internal/report"
	"github.com/ringcache/ringcache/client"
)

type user struct {
	ID    int64
	Admin bool
	About string
}

// typedSpeed compares a hit of Cache.Get with what it replaces: building the key,
// Client.Get, and decoding with the same codec.
func typedSpeed(ctx context.Context, o options, nodes *cluster) (*report.Table, error) {
	t := &report.Table{Title: "CPU per hit, typed ÷ raw, by goroutines", Head: []string{"value"}}
	if err := typedRows(ctx, o, t, "", client.Options{Seeds: nodes.addrs, Timeout: setupLimit}); err != nil {
		return nil, err
	}
	o.sizes = o.sizes[:1]
	return t, typedRows(ctx, o, t, ", StaleBytes -1", client.Options{Seeds: nodes.addrs, Timeout: setupLimit, StaleBytes: -1})
}

func typedRows(ctx context.Context, o options, t *report.Table, note string, config client.Options) error {
	c, err := client.Open(ctx, config)
	if err != nil {
		return err
	}
	defer c.Close()
	for _, size := range o.sizes {
		text, label := "", report.Bytes(int64(size))+note
		for len(text) < size {
			text += rand.Text() // S2 cannot compress it, so both sides move the same bytes
		}
		err := errors.Join(
			typedRow(ctx, o, c, t, "JSON, "+label, client.JSON[user](), user{42, true, text[:size]}),
			typedRow(ctx, o, c, t, "string, "+label, client.Raw[string](), text[:size]))
		if err != nil {
			return err
		}
	}
	return nil
}

func typedRow[V comparable](ctx context.Context, o options, c *client.Client, t *report.Table, name string, codec client.Codec[V], value V) error {
	rows, err := client.NewCache(c, client.CacheOptions[int, V]{Name: cacheName, TTL: ttl, Codec: codec})
	if err != nil {
		return err
	}
	encoded, err := codec.Append(nil, value)
	for key := 0; key < o.speedKeys() && err == nil; key++ {
		err = errors.Join(rows.Set(ctx, key, value), c.Set(ctx, "raw:"+strconv.Itoa(key), encoded, ttl))
	}
	if err != nil {
		return err
	}
	check := func(got V, err error) error {
		if err == nil && got != value {
			return fmt.Errorf("%s: read another value than was stored", name)
		}
		return err
	}
	typed := func(ctx context.Context, key int) error { return check(rows.Get(ctx, key)) }
	raw := func(ctx context.Context, key int) error {
		b, err := c.Get(ctx, "raw:"+strconv.Itoa(key))
		if err != nil {
			return err
		}
		return check(codec.Decode(b))
	}
	for _, goroutines := range o.goroutines {
		all, err := alternate(ctx, o, goroutines, typed, raw)
		if err != nil {
			return err
		}
		t.Set(name, strconv.Itoa(goroutines), "%s (%+.1f µs)", ratio(all[0].cpu, all[1].cpu), report.Median(all[0].cpu)-report.Median(all[1].cpu))
	}
	return nil
}
