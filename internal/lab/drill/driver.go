package drill

import (
	"context"

	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/internal/lab/workload"
)

// Driver is a client of a cache, as an application uses one. It is safe for
// concurrent use. An error means that the outcome of the call is unknown.
type Driver interface {
	workload.Cache
	Del(ctx context.Context, key string) error
	Incr(ctx context.Context, key string) (int64, error)
	Stats() DriverStats
	Close() error
}

// DriverStats counts since a driver was opened.
type DriverStats struct {
	Retries   uint64 `json:"retries"`
	Redirects uint64 `json:"redirects"`
}

func (s *DriverStats) add(o DriverStats) {
	s.Retries += o.Retries
	s.Redirects += o.Redirects
}

// sdk is the public client as a Driver.
type sdk struct {
	workload.Cache
	c *client.Client
}

func openSDK(ctx context.Context, o client.Options) (Driver, error) {
	c, err := client.Open(ctx, o)
	if err != nil {
		return nil, err
	}
	return &sdk{workload.NewSDKCache(c), c}, nil
}

func (s *sdk) Del(ctx context.Context, key string) error {
	_, err := s.c.Remove(ctx, key)
	return err
}

func (s *sdk) Incr(ctx context.Context, key string) (int64, error) { return s.c.Incr(ctx, key, 1) }

func (s *sdk) Stats() DriverStats {
	st := s.c.Stats()
	return DriverStats{Retries: st.Retries, Redirects: st.Moved + st.Asked}
}

func (s *sdk) Close() error { return s.c.Close() }
