//go:build integration

package client_test

import (
	"testing"

	"github.com/ringcache/ringcache/client"
)

func TestWrongTypeCountsAsUnreadable(t *testing.T) {
	w, raw := &world{T: t}, open(t, startRedis(t), nil)
	_, err := raw.Do(t.Context(), "RPUSH", "c:a", "x")
	w.ok(err)
	c := w.cacheOn(raw, options{Policy: client.FailFast})
	w.gets(c, "a", "v")
	w.gets(c, "a", "v")
	w.equal("unreadable", c.Stats().Unreadable, 1)
}
