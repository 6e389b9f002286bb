package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/ringcache/ringcache/internal/lab/fleet"
	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

const nodes = 3

// cluster is a set of server processes on loopback.
type cluster struct {
	*fleet.Fleet
}

// withCluster gives use an empty cluster, and ends whatever it starts.
func withCluster(binary string, use func(*cluster) error) (err error) {
	var c cluster
	c.Fleet, err = fleet.New(fleet.Options{Binary: binary, Args: []string{"--loops", "1", "--max-memory", "128mb", "--join-steps", "1"}})
	if err != nil {
		return err
	}
	defer c.Close()
	return use(&c)
}

func (c *cluster) owner(ctx context.Context, key string) (*proc.Process, error) {
	slots, err := c.Ask.Slots(ctx, c.Addrs()...)
	for _, p := range c.List() {
		if err == nil && p.Addr == slots[ring.SlotString(key)] {
			return p, nil
		}
	}
	return nil, errors.Join(fmt.Errorf("no running node owns %s", key), err)
}
