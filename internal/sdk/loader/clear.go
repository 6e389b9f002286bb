package loader

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/delprefix"
)

// Clusters is a Store that has the nodes of more than one cluster, or a near cache.
type Clusters interface {
	// ByCluster divides some of Nodes by their cluster.
	ByCluster(nodes []string) [][]string
	// Cleared follows a deletion of keys that the Store was not told one by one.
	Cleared()
}

// clearByPrefix has each cluster delete the cache's keys by itself. refused says that a server has
// answered that it cannot: it is no ring-cache, a proxy is
// moving in, or the user may not.
func (c *Cache[K, V]) clearByPrefix(ctx context.Context, nodes []string) (refused bool, err error) {
	clusters := [][]string{nodes}
	if store, ok := c.rt.store.(Clusters); ok {
		clusters = store.ByCluster(nodes)
		defer store.Cleared()
	}
	for _, members := range clusters {
		if len(members) == 0 {
			continue
		}
		if err := c.clearCluster(ctx, members[0]); err != nil {
			return !errors.Is(err, errs.ErrUnavailable) && !errors.Is(err, errs.ErrTimeout) && ctx.Err() == nil, err
		}
	}
	return false, nil
}

// silenceLimit is for how long Clear waits for a member. Its caller must not hang until that is replaced.
const silenceLimit = time.Second

// clearCluster follows a deletion at one node.
func (c *Cache[K, V]) clearCluster(ctx context.Context, addr string) error {
	request, heard := delprefix.Request{Prefix: c.Name + ":"}, time.Now()
	_, err := delprefix.Follow(ctx, func(job int64) (delprefix.Progress, error) {
		p, err := delprefix.Read(c.rt.store.DoNode(ctx, addr, request.Poll(job)...))
		if p.Silent == 0 {
			heard = time.Now()
		} else if time.Since(heard) > silenceLimit {
			err = fmt.Errorf("%w: the deletion still waits for %s; call it again", errs.ErrUnavailable, p.Waiting)
		}
		return p, err
	})
	return err
}
