package main

import (
	"context"
	"strconv"
	"time"

	"github.com/ringcache/ringcache/internal/lab/checker"
	"github.com/ringcache/ringcache/internal/lab/proc"
)

// A wrong deploy caches pages under keys that never repeat. Its pace is fixed, so that what it evicts does not
// depend on the speed of the machine.
const (
	deployPageSize = 20_000
	deployBatch    = 100 // pages in one pipeline
	deployEvery    = 100 * time.Millisecond
	deployMemories = 2 // how often its pages would fill the machines
)

// wrongDeploy floods the cache with pages that nobody reads.
func (r *run) wrongDeploy(ctx context.Context) error {
	client := connect(r.cluster.Addrs(), batchTimeout)
	defer client.Close()

	page := checker.AppendValue(nil, checker.Value{}, deployPageSize)
	batches := deployMemories * r.bytes() / deployPageSize / deployBatch
	began := time.Now()
	r.mark("the flood begins")

	for batch := range batches {
		if err := proc.Pause(ctx, time.Until(began.Add(time.Duration(batch)*deployEvery))); err != nil {
			return err
		}

		pipeline := client.Pipeline()
		for i := range deployBatch {
			pipeline.Set(ctx, "view:"+strconv.Itoa(batch*deployBatch+i), page, r.RowTTL)
		}
		r.app.tally.add(batchWrites, deployBatch)
		if err := execute(ctx, pipeline); err != nil {
			r.app.tally.note(failedRequests, "wrong deploy: "+err.Error())
		}
	}

	r.mark("the flood ends")
	if late := time.Since(began) - time.Duration(batches)*deployEvery; late > time.Second {
		r.remark("the flood took %.0f s too long; the machine was too busy", late.Seconds())
	}

	return r.cluster.Settle(ctx)
}
