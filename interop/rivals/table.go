package main

import (
	"context"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/ringcache/ringcache/internal/lab/checker"
	"github.com/ringcache/ringcache/internal/lab/workload"
	"github.com/ringcache/ringcache/internal/testkit/dataset"
)

// table is numbered values that are loaded from the database on a miss. A miss is always legal, so the
// checker needs no clock.
//
// A key has one write under way at a time, and a second one is left out. An old value is then the
// cache's doing, and not the race between a fill and a delete that every such application has.
type table struct {
	prefix   string
	names    string // one of dataset.NameKinds
	meanSize int
	ttl      time.Duration // 0 is none
	records  recordSets    // if not nil, they are the values
	checker  *checker.Checker
	tally    *tally
	old      counter

	sample []atomic.Int32 // the state of every stride-th value
	stride int
}

const sampleSize = 20_000

func newTable(prefix, names string, count, meanSize int, tally *tally, old counter) *table {
	t := &table{prefix: prefix, names: names, meanSize: meanSize, checker: checker.New(checker.Options{Keys: count}), tally: tally, old: old}
	t.stride = 1 + count/sampleSize
	t.sample = make([]atomic.Int32, 1+(count-1)/t.stride)
	return t
}

func (t *table) sampledKeys() (keys []string) {
	for i := range t.sample {
		keys = append(keys, t.key(i*t.stride))
	}
	return keys
}

// watch notes the first thing that happens to a sampled value in a period.
func (t *table) watch(number int, state int32) {
	if number%t.stride == 0 {
		t.sample[number/t.stride].CompareAndSwap(present, state)
	}
}

func (t *table) key(number int) string { return t.prefix + dataset.Name(t.names, number) }

// value has between a half and one and a half times the mean size. With one size for all, the
// allocators' size classes would decide the comparison. The kind of names does not change it.
func (t *table) value(write checker.Write) []byte {
	if t.records != nil {
		return t.records.value(write.Key, write.Version)
	}

	size := t.meanSize/2 + int(workload.Hash(t.prefix+strconv.Itoa(write.Key))%uint64(t.meanSize))
	return checker.AppendValue(make([]byte, 0, size), checker.Value{Key: uint64(write.Key), Version: write.Version}, size)
}

// read counts a load from the database unless the cache has the value.
func (t *table) read(ctx context.Context, client *redis.ClusterClient, number int) (hit bool, err error) {
	key := t.key(number)
	mark := t.checker.Look(number, 0)
	value, hit, err := get(ctx, client, key)
	t.tally.add(reads, 1)
	if err != nil {
		t.tally.add(loads, 1)
		return false, err
	}

	if hit && t.records != nil {
		value = t.records.forChecker(number, value)
	}
	switch t.checker.Judge(mark, value, hit) {
	case checker.Legal:
	case checker.Absent:
		t.tally.add(loads, 1)
		t.tally.add(misses, 1)
		t.watch(number, missed)
	case checker.Stale, checker.Resurrected:
		t.tally.note(t.old, key)
	default:
		t.tally.note(wrongValues, key)
	}
	return hit, nil
}

func (t *table) fill(ctx context.Context, client redis.Cmdable, number int) error {
	write, free := t.checker.Begin(number, false)
	if !free {
		return nil
	}

	t.watch(number, unwatched)
	err := client.Set(ctx, t.key(number), t.value(write), t.ttl).Err()
	t.checker.End(write, err == nil, 0)
	return err
}

func (t *table) remove(ctx context.Context, client redis.Cmdable, number int) error {
	write, free := t.checker.Begin(number, true)
	if !free {
		return nil
	}

	t.watch(number, unwatched)
	err := client.Del(ctx, t.key(number)).Err()
	t.checker.End(write, err == nil, 0)
	return err
}

// outdate notes that the cache should not have the value, without telling the cache.
func (t *table) outdate(number int) {
	if write, free := t.checker.Begin(number, true); free {
		t.checker.End(write, true, 0)
	}
}
