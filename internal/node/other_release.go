package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// Nodes with different protocols refuse each other in the handshake. That comes too late for a node in the middle of a rolling
// restart. By the time it joins it has opened its warm file, which the former release needs in order to take its place
// again. And if it is its own only seed, it asks nobody, and founds a second cluster.
//
// So a node that finds the file of a release with another protocol first asks whether its cluster still runs that release.

// checkRelease fails if the warm file has to stay as it is. It comes before anything in the data directory is written.
func (n *Node) checkRelease() error {
	o := &n.o
	if o.Standalone || (o.Port == 0) {
		return nil
	}

	var note struct {
		Level int
		Addrs []string
	}
	if (json.Unmarshal(engine.ReadNote(o.Engine.File), &note) != nil) || (note.Level >= noteLevel) {
		return nil
	}

	addrs := n.seedsNow()
	for _, m := range n.former.asked() {
		addrs = append(addrs, m.Addr)
	}
	if !o.Seeded { // as in rejoin
		addrs = append(addrs, note.Addrs...)
	}
	slices.Sort(addrs)
	addrs = slices.DeleteFunc(addrs, func(addr string) bool { return addr == o.advertisedAddr() })

	auth := &respclient.PeerAuth{Cluster: o.ClusterName, Self: n.id}
	err := findOtherRelease(slices.Compact(addrs), respclient.Options{Dialer: o.Dialer, Peer: auth, Proto: 2})
	if err != nil {
		return fmt.Errorf("cannot join cluster %q, and has changed no file: %w", o.ClusterName, err)
	}

	return nil
}

// seedsNow returns nothing if the discovery fails. The join reports that.
func (n *Node) seedsNow() []string {
	if n.o.Discovery == nil {
		return nil
	}

	ctx, cancel := context.WithTimeout(context.Background(), formerWait)
	defer cancel()

	seeds, _ := n.o.Discovery.Seeds(ctx)

	return slices.Clone(seeds[:min(len(seeds), membership.MaxSeeds)])
}

// findOtherRelease returns the refusal of a node with another protocol. It needs no secret, since the protocol is compared first.
// After a stop of all, the ports are open but nobody answers yet, so silence counts for nothing, and the wait is short.
func findOtherRelease(addrs []string, o respclient.Options) (refusal error) {
	ctx, cancel := context.WithTimeout(context.Background(), formerWait)
	defer cancel()

	results := make(chan error, len(addrs))
	for _, addr := range addrs {
		go func() { // ends with ctx, and is waited for below
			c, err := respclient.Dial(ctx, addr, o)
			if err == nil {
				_ = c.Close() // nothing was sent on it
			}
			results <- err
		}()
	}

	for range addrs {
		if err := <-results; errors.Is(err, errs.ErrOtherRelease) {
			refusal = err
			cancel()
		}
	}

	return refusal
}
