package simulator

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

const (
	outrunKeys = 4
	outrunFor  = respclient.MaxReplicaAge + 5*time.Second
)

// outrun deletes keys at an owner whose copies are held up, and asks the other nodes for them as a proxy does
// that has lost the owner. With by=restart, that owner has just restarted in place.
func (w *world) outrun(a Act) bool {
	owner := w.entry(a.Words[:1])
	if owner == nil || w.replicas == 0 {
		return false
	}

	w.mu.Lock()
	calm := w.calm(owner.machine.site) && len(w.faults.cuts) == 0
	others := slices.DeleteFunc(owner.machine.site.running(), func(p *process) bool { return p == owner })
	w.mu.Unlock()
	if !calm {
		return false
	}

	keys := keysServedBy(owner, outrunKeys)
	for _, key := range keys {
		w.ask(owner, "SET", key, "old")
	}
	pass(2 * time.Second)

	if a.Options["by"] == "restart" {
		owner = w.restartBesideReplicas(owner, others, keys)
	}
	if owner == nil {
		return false
	}

	w.delayCopies([]*process{owner}, "", outrunFor)
	keys = slices.DeleteFunc(keys, func(key string) bool { return !w.ask(owner, "DEL", key).ok() })

	for deleted := time.Now(); time.Since(deleted) < outrunFor; pass(time.Second) {
		for _, age := range []time.Duration{1500 * time.Millisecond, respclient.MaxReplicaAge - 100*time.Millisecond} {
			since := time.Since(deleted)
			if w.askReplicas(others, keys, age) > 0 && since > age {
				w.reportReplica("old", "that may be %v behind returns a key %v after its DEL", age, since)
			}
		}
	}

	w.heal()
	pass(outrunFor) // the last batch is still held
	w.settle()

	return true
}

// restartBesideReplicas draws out both waits of a new process: for the members' agreement, and for its first
// copies. The replicas have to answer throughout, so the site needs room. It returns nil if no restart is possible.
func (w *world) restartBesideReplicas(p *process, others []*process, keys []string) *process {
	inherited := w.stopInPlace(p, false)
	if inherited == nil {
		return nil
	}

	next := w.openWith(p.machine, inherited)
	next.late.Store(int64(time.Second))
	w.delayCopies([]*process{next}, "", outrunFor)

	for range 20 {
		pass(233 * time.Millisecond) // never in the instant of an agreement
		if found := w.askReplicas(others, keys, respclient.MaxReplicaAge); found < len(keys) {
			w.reportReplica("lost", "answers for only %d of %d keys while their owner restarts", found, len(keys))
		}
	}

	return next
}

// askReplicas returns how many values the nodes give from replicas that are at most so far behind.
func (w *world) askReplicas(nodes []*process, keys []string, age time.Duration) (found int) {
	for _, p := range nodes {
		conn, err := respclient.DialExclusive(context.Background(), p.addr(), respclient.Options{Proto: 2, Dialer: w.net.Dialer(clientName)})
		if err != nil {
			continue
		}

		for _, key := range keys {
			allow := resp.AppendCommandStrings(nil, "CLIENT", "CAPA", fmt.Sprint("next-replica=", age.Milliseconds()))
			reply, err := conn.Do(resp.AppendCommandStrings(allow, "GET", key), 1, time.Now().Add(callWait))
			switch {
			case err != nil, reply[0] == '-', p.node.Serving(ring.SlotString(key)):
			case string(reply) == "$-1\r\n":
				w.reportReplica("lost", "at %s reports %s as absent", p, key)
			default:
				found++
			}
		}
		conn.Close()
	}

	return found
}

func (w *world) reportReplica(kind, format string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.report(kind, "a replica "+format, args...)
}
