package main

import (
	"context"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/client"
)

// row is the value of every key in a stampede.
var row = make([]byte, 64)

// absentPrefix begins the keys that the origin does not have.
const absentPrefix = keyPrefix + "absent"

// origin stands for a database of unlimited capacity, and counts its queries.
type origin struct {
	latency time.Duration
	loads   atomic.Int64
}

func (o *origin) load(_ context.Context, key string) ([]byte, error) {
	o.loads.Add(1)
	time.Sleep(o.latency)
	if strings.HasPrefix(key, absentPrefix) {
		return nil, client.ErrNotFound
	}
	return row, nil
}
