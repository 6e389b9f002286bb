package main

import (
	"fmt"
	"testing"

	"github.com/ringcache/ringcache/eviction"
	"github.com/ringcache/ringcache/local"
)

const (
	cacheBytes = 4 << 20
	valueBytes = 500
	// fits is about how many values the cache holds.
	fits = cacheBytes / valueBytes * 9 / 10
)

// cache is the engine of one node, under a policy.
type cache struct {
	*local.Bytes
	t *testing.T
}

func newCache(t *testing.T, policy eviction.Policy) cache {
	c, err := local.New(local.Options{MaxMemory: cacheBytes, Eviction: policy})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })

	return cache{c, t}
}

// use reads keys as an application does, stores those that it misses, and returns how many those were.
func (c cache) use(prefix string, keys int) (misses int) {
	for i := range keys {
		key := fmt.Append(nil, prefix, i)
		if _, hit := c.Get(nil, key); hit {
			continue
		}

		misses++
		if err := c.Set(key, make([]byte, valueBytes), 0); err != nil {
			c.t.Fatal(err)
		}
	}

	return misses
}

func TestReportsOutlastPagesButLeaveThemHalfOfTheMemory(t *testing.T) {
	c := newCache(t, costlyLast{})

	c.use("report:", fits/3)
	c.use("page:", 2*fits)
	if misses := c.use("report:", fits/3); misses > 0 {
		t.Errorf("after a flood of pages %d reports are gone, want none", misses)
	}

	c.use("report:unread:", 2*fits)
	c.use("page:new:", fits/4)
	if misses := c.use("page:new:", fits/4); misses > 0 {
		t.Errorf("after a flood of reports %d of %d pages were not cached, want all to be", misses, fits/4)
	}
}

func TestATenantUsesFreeMemoryButEvictsNobodyWithinTheirQuota(t *testing.T) {
	c := newCache(t, tenantQuotas{})

	c.use("globex:", fits*3/4)
	if misses := c.use("globex:", fits*3/4); misses > 0 {
		t.Errorf("alone in the cache, globex has lost %d keys; want none", misses)
	}

	c.use("acme:", fits/3)
	c.use("globex:flood:", 3*fits)
	if misses := c.use("acme:", fits/3); misses > 0 {
		t.Errorf("the flood of globex has cost acme %d keys, want none", misses)
	}
}
