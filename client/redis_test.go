package client_test

import (
	"cmp"
	"os"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/testkit/redistest"
)

// startRedis runs the foreign server under test.
func startRedis(t *testing.T, args ...string) string {
	return redistest.StartRedisLike(t, cmp.Or(os.Getenv(foreignEnv), "redis-server"), args...).Addr
}

// await polls until ok, for at most a minute.
func await(ok func() bool) bool {
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	end := time.After(time.Minute)
	for !ok() {
		select {
		case <-tick.C:
		case <-end:
			return false
		}
	}
	return true
}
