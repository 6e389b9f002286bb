package proxy

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// The time of KEYS, of a flush and of a script that lists keys grows with the keys, and applications need them to clear a cache.
// So they may outlast the timeout, on connections where they hold up no other kind of command.

// longestListing bounds them, as a multiple of Proxy.nodeWait.
const longestListing = 60

// askPatiently sends such a command. It goes on after ctx has ended, for as long as all nodes answer PING.
func (u *upstream) askPatiently(ctx context.Context, j *job, nodes []string) []resp.Value {
	pause := u.p.nodeWait / 2
	patience, stop := context.WithTimeout(u.p.ctx, longestListing*u.p.nodeWait)

	var watch sync.WaitGroup
	var silence resp.Value
	watch.Go(func() { // ends with patience
		defer stop()

		for deadline, _ := ctx.Deadline(); await.Sleep(patience, pause); deadline = time.Now().Add(pause + u.p.o.Timeout) {
			ping, cancel := context.WithDeadline(patience, deadline)
			pongs := u.ask(ping, j.r.account, nodes, []byte("PING"))
			cancel()

			if i := slices.IndexFunc(pongs, isUnavailable); i >= 0 && patience.Err() == nil {
				silence = pongs[i]
				return
			}
		}
	})

	peers := u.patientPeers(j)
	replies := u.askOn(patience, peers, nodes, j.Args)
	stop()
	watch.Wait()

	for i, reply := range replies {
		if isUnavailable(reply) { // nothing else gives a silent one up in time
			peers.Forget(nodes[i])
		}
	}
	if isError(silence) && slices.ContainsFunc(replies, isError) { // it names the node that is to blame
		return []resp.Value{silence}
	}

	return replies
}

func (u *upstream) patientPeers(j *job) *respclient.Peers {
	if isFlush(j.Spec.ID) {
		return j.r.account.flushers[u.side]
	}

	return j.r.account.listers[u.side]
}
