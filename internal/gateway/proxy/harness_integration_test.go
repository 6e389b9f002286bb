//go:build integration

package proxy

import (
	"testing"

	"github.com/ringcache/ringcache/internal/testkit/redistest"
)

func startRedis(t *testing.T, args ...string) string {
	t.Helper()
	if testing.Short() {
		t.Skip("starts a redis-server")
	}
	return redistest.StartRedis(t, args...).Addr
}
