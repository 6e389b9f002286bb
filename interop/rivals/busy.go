package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"

	"github.com/redis/go-redis/v9"
	"github.com/ringcache/ringcache/internal/lab/checker"
	"github.com/ringcache/ringcache/internal/lab/fleet"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// This file is the application of a busy cluster: millions of small rows, and as many writes as reads.

const (
	// Every witnessEvery-th row is a witness, which no request changes. It is stored a second time only
	// after a miss, so its version tells whether the cache has kept it all along.
	witnessEvery = 8
	maxWitnesses = 50_000 // that one count reads

	hotPart  = 100 // the first of so many parts of the rows is hot
	hotReads = 3   // of each hot row, before the load

	fillBatch = 2048 // rows in one write
)

func isWitness(number int) bool { return number%witnessEvery == witnessEvery-1 }

// nextBusy draws a read by Zipf's law, or a write to any row. A few deletes give peace some loads to
// compare with.
func (a *application) nextBusy() request {
	if a.random.IntN(2) == 0 {
		number := int(a.zipf.Next())
		return request{row, number, a.random.Float64() < updateShare && !isWitness(number)}
	}

	number := a.random.IntN(a.options.rows)
	if isWitness(number) {
		number--
	}
	return request{kind: overwrite, number: number}
}

// warmBusy stores all rows, and reads the hot ones.
func (a *application) warmBusy(ctx context.Context, owners fleet.SlotTable) error {
	addrs := owners.Owners()
	failures := make([]error, len(addrs))
	var fills sync.WaitGroup
	for i, addr := range addrs {
		fills.Go(func() { failures[i] = a.fillServer(ctx, addr, owners) }) // ends with the rows, or with ctx
	}
	fills.Wait()
	if err := cmp.Or(failures...); err != nil {
		return err
	}

	client := connect(addrs)
	defer client.Close()
	for range hotReads {
		if _, err := a.shareKept(ctx, client, 0, a.options.rows/hotPart, 1); err != nil {
			return err
		}
	}
	return nil
}

// fillServer stores the rows of one server, but for the share that is deleted at any time (see
// storeRows). It bypasses go-redis, which would take longer than the server.
func (a *application) fillServer(ctx context.Context, addr string, owners fleet.SlotTable) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()

	replies := bufio.NewReader(conn)
	var batch []byte
	for number := 0; number < a.options.rows; {
		batch = batch[:0]
		count := 0
		for ; number < a.options.rows && count < fillBatch; number++ {
			key := a.rows.key(number)
			deleted := number%int(1/updateShare) == 0 && !isWitness(number)
			if deleted || owners[ring.SlotString(key)] != addr {
				continue
			}

			write, _ := a.rows.checker.Begin(number, false)
			batch = resp.AppendCommand(batch, []byte("SET"), []byte(key), a.rows.value(write))
			a.rows.checker.End(write, true, 0)
			count++
		}

		if _, err := conn.Write(batch); err != nil {
			return err
		}
		for range count {
			if line, err := replies.ReadSlice('\n'); err != nil || line[0] != '+' {
				return errors.Join(fmt.Errorf("%s answered SET with %q", addr, line), err)
			}
		}
	}
	return nil
}

// witnessesKept returns the share of the witnesses among the first rows that were never missing.
func (a *application) witnessesKept(ctx context.Context, client *redis.ClusterClient, rows int) (float64, error) {
	step := witnessEvery * (1 + rows/(witnessEvery*maxWitnesses))
	return a.shareKept(ctx, client, witnessEvery-1, rows, step)
}

// shareKept reads every step-th row from first to end, and returns the share that has its first version.
func (a *application) shareKept(ctx context.Context, client *redis.ClusterClient, first, end, step int) (float64, error) {
	var asked, kept int
	for number := first; number < end; {
		pipeline := client.Pipeline()
		var reads []*redis.StringCmd
		for ; number < end && len(reads) < fillBatch; number += step {
			reads = append(reads, pipeline.Get(ctx, a.rows.key(number)))
		}
		_, _ = pipeline.Exec(ctx) // each read has its own error

		for _, read := range reads {
			data, err := read.Bytes()
			if err != nil && !errors.Is(err, redis.Nil) {
				return 0, err
			}
			if value, err := checker.Decode(data); err == nil && value.Version == 1 {
				kept++
			}
		}
		asked += len(reads)
	}
	return float64(kept) / float64(asked), nil
}
