package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lab/checker"
	"github.com/ringcache/ringcache/internal/lab/fleet"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/testkit/machines"
)

const (
	bulkConns   = 32  // to each owner
	bulkDepth   = 100 // writes in one pipeline
	bulkRowSize = 100
	bulkPasses  = 4 // over its keys, so that a bulk load lasts without filling a cluster that has room
)

// bulkLoad is a job that writes keys which nobody reads. Its commands are encoded beforehand, as for
// redis-cli --pipe. Through go-redis the job would be slower than the servers, and so no burst.
type bulkLoad struct {
	tally     *tally
	pipelines map[string][][]byte // by owner
}

func (a *application) newBulkLoad(owners fleet.SlotTable) *bulkLoad {
	b := &bulkLoad{tally: &a.tally, pipelines: map[string][][]byte{}}
	value := string(checker.AppendValue(nil, checker.Value{}, bulkRowSize))
	open := map[string][]byte{}
	counts := map[string]int{}

	for number := range a.bytes() / 100 * a.Bulk / (bulkRowSize + rowOverhead) {
		key := "bulk:" + strconv.Itoa(number)
		owner := owners[ring.SlotString(key)]
		open[owner] = resp.AppendCommandStrings(open[owner], "SET", key, value)

		counts[owner]++
		if counts[owner]%bulkDepth == 0 {
			b.pipelines[owner] = append(b.pipelines[owner], open[owner])
			open[owner] = nil
		}
	}

	return b
}

// run makes all passes. With a climax, the job then goes on at full speed until that has returned.
func (b *bulkLoad) run(ctx context.Context, climax func()) {
	ctx, stop := context.WithCancel(ctx)
	var passing, running sync.WaitGroup
	defer running.Wait()
	defer stop()

	for owner, pipelines := range b.pipelines {
		var taken atomic.Int64
		for range bulkConns {
			passing.Add(1)
			passed := sync.OnceFunc(passing.Done)
			next := func() []byte {
				turn := int(taken.Add(1)) - 1
				if turn >= bulkPasses*len(pipelines) {
					passed()
					if climax == nil {
						return nil
					}
				}
				return pipelines[turn%len(pipelines)]
			}

			running.Go(func() { // ends with its passes, or with ctx
				defer passed()
				if err := pipe(ctx, owner, bulkDepth, next, b.count); err != nil && ctx.Err() == nil {
					b.tally.note(failedRequests, "bulk load: "+err.Error())
				}
			})
		}
	}

	passing.Wait()
	if climax != nil {
		climax()
	}
}

func (b *bulkLoad) count(refusals []string) {
	for _, refusal := range refusals {
		b.tally.note(failedRequests, "bulk load: "+refusal)
	}
	b.tally.add(batchWrites, bulkDepth)
}

// pipe sends one pipeline after the other on a connection, until next has none. done gets the errors of each.
func pipe(ctx context.Context, addr string, depth int, next func() []byte, done func(refusals []string)) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { conn.Close() })
	answers := bufio.NewReader(conn)

	if err := signIn(conn, answers); err != nil {
		return err
	}

	for pipeline := next(); pipeline != nil; pipeline = next() {
		_ = conn.SetDeadline(time.Now().Add(batchTimeout))
		if _, err := conn.Write(pipeline); err != nil {
			return err
		}

		var refusals []string
		for range depth {
			line, err := answers.ReadSlice('\n')
			if err != nil {
				return err
			}
			if line[0] == '-' {
				refusals = append(refusals, string(line))
			}
			if size, _ := resp.ParseInt(bytes.TrimSpace(line[1:])); line[0] == '$' && size >= 0 {
				if _, err := answers.Discard(int(size) + len("\r\n")); err != nil {
					return err
				}
			}
		}
		done(refusals)
	}

	return nil
}

func signIn(conn net.Conn, answers *bufio.Reader) error {
	_ = conn.SetDeadline(time.Now().Add(batchTimeout))
	if _, err := conn.Write(resp.AppendCommandStrings(nil, "AUTH", "default", machines.Password)); err != nil {
		return err
	}

	answer, err := answers.ReadString('\n')
	if err == nil && answer != "+OK\r\n" {
		return errors.New(answer)
	}

	return err
}
