package proxy

import (
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// The slot table does not name every node with keys. A member may take its first slots, and their entries, after the
// table was read and before their owner is flushed. And one that has given its last slots up keeps the entries until
// they are fetched.
//
// So each node is asked for its peers after it was flushed. Entries pass only between nodes that know each other, so
// whoever has got some from before that flush, or may still send some, is on the list. The question is INFO, because
// the proxy's user needs no right to CLUSTER NODES, and every release answers it.

// maxFlushRounds bounds how often flushed nodes may name further ones.
const maxFlushRounds = 3

func isFlush(id command.ID) bool { return id == command.FlushAll || id == command.FlushDB }

// flushOthers sends a flush to the members that it has not reached yet. It returns the error of one that has
// failed and owns slots by now, or else null.
func (u *upstream) flushOthers(j *job, owners []string) resp.Value {
	tried := slices.Clone(owners)
	flushed := owners
	failures := map[string]resp.Value{}

	for range maxFlushRounds {
		others := slices.DeleteFunc(u.peersOf(flushed), func(addr string) bool { return slices.Contains(tried, addr) })
		if len(others) == 0 {
			break
		}

		tried = append(tried, others...)
		flushed = nil
		for i, reply := range u.flushAnswering(j, others) {
			if isError(reply) {
				failures[others[i]] = reply
			} else {
				flushed = append(flushed, others[i])
			}
		}
	}

	return u.failureOfOwner(failures)
}

// peersOf returns the addresses of the living members that some nodes know. A node that does not answer names none.
func (u *upstream) peersOf(nodes []string) (addrs []string) {
	ctx, cancel := context.WithTimeout(u.p.ctx, u.p.nodeWait)
	defer cancel()

	for _, reply := range u.ask(ctx, u.p.own, nodes, []byte("INFO"), []byte("peers")) {
		for _, peer := range infoFields(reply.Str) {
			_, rest, named := strings.Cut(peer, ",addr=")
			addr, _, _ := strings.Cut(rest, ",")
			if named && !strings.Contains(peer, ",health=dead") {
				addrs = append(addrs, addr)
			}
		}
	}

	slices.Sort(addrs)

	return slices.Compact(addrs)
}

// flushAnswering sends a flush to those of some members that answer PING. In the socket of a silent one it
// could wait until that has slots, and would then remove what was written after the client's OK.
func (u *upstream) flushAnswering(j *job, members []string) []resp.Value {
	ctx, cancel := context.WithTimeout(u.p.ctx, u.p.nodeWait)
	defer cancel()

	// The client waits for a silent member, and should get its OK before a timeout of its own.
	probe, endProbe := context.WithTimeout(ctx, u.p.nodeWait/2)
	defer endProbe()

	replies := make([]resp.Value, len(members))
	var wg sync.WaitGroup
	for i := range members {
		wg.Go(func() { // ends with ctx
			member := members[i : i+1]
			replies[i] = u.ask(probe, u.p.own, member, []byte("PING"))[0]
			if !isUnavailable(replies[i]) {
				replies[i] = u.askPatiently(ctx, j, member)[0]
			}
		})
	}
	wg.Wait()

	return replies
}

// failureOfOwner returns the failure of a member that owns slots, or null. The others fail no flush: most of
// them are about to start or have just stopped.
func (u *upstream) failureOfOwner(failures map[string]resp.Value) resp.Value {
	if len(failures) == 0 {
		return resp.Value{}
	}

	ctx, cancel := context.WithTimeout(u.p.ctx, u.p.nodeWait)
	defer cancel()
	if err := u.refresh(ctx, 0); err != nil {
		return errorValue(unavailable(err))
	}

	for _, owner := range u.nodes() {
		if failure, failed := failures[owner]; failed {
			return failure
		}
	}

	return resp.Value{}
}
