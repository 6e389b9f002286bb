//go:build integration

package compat

import (
	"testing"

	"github.com/ringcache/ringcache/internal/testkit/redistest"
)

// startRedis runs a real redis-server as a one-node Redis Cluster that owns all
// slots, the peer of the differential test.
func startRedis(t *testing.T) string { return launchRedis(t) }

// launchRedis is startRedis with flags that override its own.
func launchRedis(t *testing.T, flags ...string) string {
	t.Helper()
	addr := redistest.StartRedis(t, append([]string{"--cluster-enabled", "yes", "--loglevel", "warning"}, flags...)...).Addr
	poll(t, "redis-server serves", func() bool { return redisReady(addr) })
	return addr
}

// redisReady gives all slots to the server and tells whether it serves them.
func redisReady(addr string) bool {
	c, err := dialRaw(addr)
	if err != nil {
		return false
	}
	defer c.Close()
	if _, err := c.do([]string{"CLUSTER", "ADDSLOTSRANGE", "0", "16383"}); err != nil {
		return false
	}
	reply, err := c.do([]string{"SET", "ready", "1"})
	if err != nil || reply != "+OK" {
		return false
	}
	_, err = c.do([]string{"DEL", "ready"})
	return err == nil
}
