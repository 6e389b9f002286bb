package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"

	"github.com/redis/go-redis/v9"
	"github.com/ringcache/ringcache/internal/lab/checker"
	"github.com/ringcache/ringcache/internal/lab/fleet"
	"github.com/ringcache/ringcache/internal/lab/workload"
)

// With -records, rows are real records, which ring-cache compresses under one rule.

// recordRuns are the default runs then.
const recordRuns = `^full/(none|kill|rolling)/(keep|valkey)$`

// recordSets take turns in giving a row its value.
type recordSets []workload.RecordSet

// value is a record, followed by the numbers of the row and its version.
func (sets recordSets) value(number int, version uint32) []byte {
	record := workload.PickRecord(sets[number%len(sets)].Measured, number)
	return fmt.Appendf(slices.Clip(record), "%d.%d", number, version)
}

// forChecker translates a value that was read. It returns nil for one that nobody wrote under that row.
func (sets recordSets) forChecker(number int, value []byte) []byte {
	version, err := strconv.ParseUint(string(value[bytes.LastIndexByte(value, '.')+1:]), 10, 32)
	if err != nil || !bytes.Equal(value, sets.value(number, uint32(version))) {
		return nil
	}
	return checker.AppendValue(nil, checker.Value{Key: uint64(number), Version: uint32(version)}, checker.Header)
}

// train stores the training records until every node has a dictionary. It then deletes all but a few,
// because a dictionary goes with its last entry.
func (sets recordSets) train(ctx context.Context, seeds []string, memory int) error {
	client := connect(seeds)
	defer client.Close()
	pipeline := client.Pipeline()

	var keys []string
	for stored := 0; ; {
		for range warmBatch {
			number := len(keys)
			record := workload.PickRecord(sets[number%len(sets)].Training, number)
			keys = append(keys, "row:training:"+strconv.Itoa(number))
			pipeline.Set(ctx, keys[number], record, 0)
			stored += len(record)
		}

		_, err := pipeline.Exec(ctx)
		_, untrained, infoErr := countTrainings(ctx, client)
		if err := errors.Join(err, infoErr); err != nil {
			return err
		}
		if untrained == 0 && stored > memory {
			break
		}
		if stored > 50*memory {
			return fmt.Errorf("%d nodes have found no dictionary; the records may be incompressible", untrained)
		}
	}

	for batch := range slices.Chunk(keys, warmBatch) {
		for _, key := range batch[1:] {
			pipeline.Del(ctx, key)
		}
		if _, err := pipeline.Exec(ctx); err != nil {
			return err
		}
	}
	return nil
}

// countTrainings returns how many dictionaries the nodes have put to use since they started, and how
// many nodes have not trained.
func countTrainings(ctx context.Context, client *redis.ClusterClient) (trainings, untrained int64, err error) {
	var total, without atomic.Int64
	err = client.ForEachMaster(ctx, func(ctx context.Context, node *redis.Client) error {
		info, err := node.Info(ctx, "compress").Result()
		trained, _ := strconv.ParseInt(fleet.Fields(info)["ringcache_compress_trained"], 10, 64)
		total.Add(trained)
		if trained == 0 {
			without.Add(1)
		}
		return err
	})
	return total.Load(), without.Load(), err
}

func (r *run) compresses() bool {
	return r.options.records != nil && r.Product != valkey && r.Fill == full
}

// noteTrainings marks a result if the nodes have more new dictionaries than train gave them, since a
// later one has seen the measured records. A node that has restarted counts from 0.
func (r *result) noteTrainings(ctx context.Context, seeds []string, restarted bool) error {
	if !r.Compressed {
		return nil
	}
	client := connect(seeds)
	defer client.Close()

	trainings, _, err := countTrainings(ctx, client)
	if trainings > int64(len(seeds)) || (restarted && trainings > 0) {
		r.Retrained = true
	}
	return err
}
