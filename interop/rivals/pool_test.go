package main

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// faultyCache has a fault that a pool must notice.
type faultyCache struct {
	values    sync.Map
	hangs     bool
	keeps     bool // what is deleted
	removeErr error
}

func (c *faultyCache) fetch(ctx context.Context, key string, load func() []byte) ([]byte, error) {
	if c.hangs {
		<-ctx.Done()
		return nil, ctx.Err()
	}

	value, found := c.values.Load(key)
	if !found {
		value = load()
		c.values.Store(key, value)
	}
	return value.([]byte), nil
}

func (c *faultyCache) remove(_ context.Context, key string) error {
	if !c.keeps {
		c.values.Delete(key)
	}
	return c.removeErr
}

func (c *faultyCache) close() {}

func TestPoolCountsPlantedFaults(t *testing.T) {
	for name, test := range map[string]struct {
		cache *faultyCache
		want  map[counter]bool
	}{
		"none":           {&faultyCache{}, nil},
		"hangs":          {&faultyCache{hangs: true}, map[counter]bool{turnedAway: true, failedReads: true, failedRequests: true}},
		"deletes fail":   {&faultyCache{keeps: true, removeErr: errors.New("no")}, map[counter]bool{undeleted: true, failedRequests: true}},
		"deletes undone": {&faultyCache{keeps: true}, map[counter]bool{staleValues: true}},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := &setting{Workers: 16, Rows: 1000, Zipf: 0.9, Timeout: 2 * time.Second}
			p := &pool{setting: s, lane: 1, cache: test.cache, rows: newTable("row:", "", s.Rows, 100, nil, staleValues)}

			stop := p.send(t.Context(), 1)
			<-time.After(poolWindow + time.Second + tick)
			got := stop()

			for _, c := range []counter{turnedAway, failedReads, failedRequests, undeleted, staleValues, wrongValues} {
				if (got.Counts[c] > 0) != test.want[c] {
					t.Errorf("%s: %d %s", name, got.Counts[c], c)
				}
			}
			if got.Counts[served] != 26*poolRate || got.InWindow[served] > 25*poolRate || got.InWindow[loads] == 0 {
				t.Errorf("%s: %v, and in the window %v", name, got.Counts, got.InWindow)
			}
		})
	}
}
