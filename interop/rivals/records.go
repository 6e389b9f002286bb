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
	"github.com/ringcache/ringcache/internal/testkit/dataset"
)

// With -records, rows are real records, which ring-cache compresses under one rule.

// recordSets take turns in giving a row its value.
type recordSets []dataset.RecordSet

func (sets recordSets) meanSize() int {
	total := 0
	for number := range sampleSize {
		total += len(sets.value(number, 1))
	}
	return total / sampleSize
}

// value is a record, followed by the numbers of the row and its version.
func (sets recordSets) value(number int, version uint32) []byte {
	record := dataset.PickRecord(sets[number%len(sets)].Measured, number)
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
	client := connect(seeds, batchTimeout)
	defer client.Close()
	pipeline := client.Pipeline()

	var keys []string
	for stored := 0; ; {
		for range batchSize {
			number := len(keys)
			record := dataset.PickRecord(sets[number%len(sets)].Training, number)
			keys = append(keys, "row:training:"+strconv.Itoa(number))
			pipeline.Set(ctx, keys[number], record, 0)
			stored += len(record)
		}

		_, err := pipeline.Exec(ctx)
		untrained, infoErr := countUntrained(ctx, client)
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

	for batch := range slices.Chunk(keys, batchSize) {
		for _, key := range batch[1:] {
			pipeline.Del(ctx, key)
		}
		if _, err := pipeline.Exec(ctx); err != nil {
			return err
		}
	}
	return nil
}

const trainedField = "ringcache_compress_trained"

// countUntrained returns how many nodes have no dictionary yet.
func countUntrained(ctx context.Context, client *redis.ClusterClient) (int64, error) {
	var without atomic.Int64
	err := client.ForEachMaster(ctx, func(ctx context.Context, node *redis.Client) error {
		info, err := node.Info(ctx, "compress").Result()
		if fleet.Fields(info)[trainedField] == "0" {
			without.Add(1)
		}
		return err
	})
	return without.Load(), err
}

func (r *run) compresses() bool { return r.records != nil && r.result.Product != valkey }

// noteTrainings remarks on dictionaries other than those from train. They have seen the measured
// records, which repeat, and so flatter the result.
func (r *run) noteTrainings() {
	for _, server := range r.period.Servers {
		process := server.Info["run_id"] // a node that has restarted counts from 0
		if r.period.Name == filling {
			r.trained[process] = 1
		}

		if trained, _ := strconv.Atoi(server.Info[trainedField]); trained > r.trained[process] {
			r.trained[process] = trained
			r.remark("a node has trained on the measured records, which flatters it")
		}
	}
}
