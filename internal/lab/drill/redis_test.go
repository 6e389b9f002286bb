//go:build integration

package drill

import (
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/testkit/redistest"
)

// The same script runs on a Redis Cluster.
func TestRedisCluster(t *testing.T) {
	t.Parallel()
	redistest.Program(t, redisServer)
	redistest.Program(t, redisCLI)
	o := short(t, "pause")
	o.Target, o.Faults, o.Args = TargetRedis, 1, nil
	o.Duration = 2 * time.Second
	drilled(t, o)
}
