package workload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/internal/lab/fleet"
	"github.com/ringcache/ringcache/internal/lab/proc"
)

// changeLimit bounds how long a change of the fleet may take.
const changeLimit = 2 * time.Minute

// sdkCache is the public client as a Cache.
type sdkCache struct{ *client.Client }

// NewSDKCache returns a Cache over a client.
func NewSDKCache(c *client.Client) Cache { return sdkCache{c} }

func (s sdkCache) Get(ctx context.Context, key string) ([]byte, bool, error) {
	v, err := s.Client.Get(ctx, key)
	if errors.Is(err, client.ErrNotFound) {
		return nil, false, nil
	}
	return v, err == nil, err
}

// ProcessOptions configures the servers that a replay starts.
type ProcessOptions struct {
	Binary  string        // the ringcache executable
	Nodes   int           // servers at the start
	Args    []string      // further arguments of `serve`, the same for all
	Timeout time.Duration // total deadline of one cache call
	// Modulo runs separate caches instead of a cluster, and routes by the key's hash
	// modulo their number, like an application that shards by hand.
	Modulo bool
}

// Processes is a Cache and a Fleet of real processes behind the SDK.
type Processes struct {
	o       ProcessOptions
	nodes   *fleet.Fleet
	clients []sdkCache // one for a cluster, or one per separate cache
}

// StartProcesses starts o.Nodes servers and returns when all slots are served.
func StartProcesses(ctx context.Context, o ProcessOptions) (*Processes, error) {
	nodes, err := fleet.New(fleet.Options{Binary: o.Binary, Args: o.Args})
	if err != nil {
		return nil, err
	}
	f := &Processes{o: o, nodes: nodes}
	if err := f.grow(ctx, o.Nodes); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

func (f *Processes) grow(ctx context.Context, nodes int) error {
	for range nodes {
		if err := f.add(ctx); err != nil {
			return err
		}
	}
	if f.clients == nil { // a cluster's client has all first nodes as seeds
		if err := f.connect(ctx, f.nodes.Addrs()...); err != nil {
			return err
		}
	}
	return f.awaitServing(ctx)
}

func (f *Processes) add(ctx context.Context) error {
	if !f.o.Modulo {
		_, err := f.nodes.Add(ctx)
		return err
	}
	addr, err := proc.FreeAddr("127.0.0.1")
	if err != nil {
		return err
	}
	if _, err := f.nodes.Start(ctx, f.nodes.Spec(addr, nil)); err != nil { // without seeds it stays by itself
		return err
	}
	return f.connect(ctx, addr)
}

func (f *Processes) connect(ctx context.Context, seeds ...string) error {
	c, err := client.Open(ctx, client.Options{Near: client.NearOff, Seeds: seeds, Timeout: f.o.Timeout})
	if err == nil {
		f.clients = append(f.clients, sdkCache{c})
	}
	return err
}

// awaitServing waits until the nodes of a cluster agree, and every slot answers through the SDK. It
// does not wait for the cluster to settle: what a replay loses while entries move is part of its result.
func (f *Processes) awaitServing(ctx context.Context) error {
	if f.o.Modulo {
		return nil
	}
	err := proc.Poll(ctx, changeLimit, func(ctx context.Context) error {
		return f.nodes.Ask.Agree(ctx, fleet.Nodes{Addrs: f.nodes.Addrs()})
	})
	if err != nil {
		return fmt.Errorf("the nodes do not agree: %w", err)
	}
	for keys := range slices.Chunk(SlotKeys(), 512) {
		err := proc.Poll(ctx, changeLimit, func(ctx context.Context) error {
			_, err := f.clients[0].GetMany(ctx, keys)
			return err
		})
		if err != nil {
			return fmt.Errorf("slots do not answer: %w", err)
		}
	}
	return nil
}

// Join starts one more node.
func (f *Processes) Join(ctx context.Context) error { return f.grow(ctx, 1) }

// Kill ends the first node with SIGKILL. Modulo routing forgets it at once, which is
// kinder than what an application would see.
func (f *Processes) Kill(ctx context.Context) error {
	f.nodes.List()[0].Kill()
	if f.o.Modulo {
		_ = f.clients[0].Close()
		f.clients = f.clients[1:]
	}
	return f.awaitServing(ctx)
}

// Loads reads the nodes' own counters.
func (f *Processes) Loads(ctx context.Context) (loads []NodeLoad, err error) {
	addrs := f.nodes.Addrs()
	for _, addr := range addrs {
		v, err := f.nodes.Ask.Do(ctx, addr, "INFO", "stats")
		info := fleet.Fields(v.Text())
		hits, badHits := strconv.ParseUint(info["keyspace_hits"], 10, 64)
		misses, badMisses := strconv.ParseUint(info["keyspace_misses"], 10, 64)
		if err := cmp.Or(err, badHits, badMisses); err != nil {
			return nil, fmt.Errorf("reading the load of %s: %w", addr, err)
		}
		loads = append(loads, NodeLoad{Node: addr, Reads: hits + misses, Ideal: 1 / float64(len(addrs))})
	}
	return loads, nil
}

// Get reads a key.
func (f *Processes) Get(ctx context.Context, key string) ([]byte, bool, error) {
	return f.route(key).Get(ctx, key)
}

// Set writes a key.
func (f *Processes) Set(ctx context.Context, key string, value []byte, ttl time.Duration) error {
	return f.route(key).Set(ctx, key, value, ttl)
}

func (f *Processes) route(key string) sdkCache {
	return f.clients[Mix(Hash(key))%uint64(len(f.clients))]
}

// Close ends all clients and processes.
func (f *Processes) Close() {
	for _, c := range f.clients {
		_ = c.Close()
	}
	f.nodes.Close()
}

// ItemBytes returns what one entry of a replay charges against max-memory: it
// starts a cache, stores one and asks.
func ItemBytes(ctx context.Context, o ProcessOptions, valueSize int) (int64, error) {
	o.Nodes, o.Modulo, o.Args = 1, true, []string{"--max-memory", "64mb"}
	f, err := StartProcesses(ctx, o)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	if err := f.Set(ctx, TraceKey(1), make([]byte, valueSize), 0); err != nil {
		return 0, err
	}
	v, err := f.nodes.Ask.Do(ctx, f.nodes.Addrs()[0], "MEMORY", "USAGE", TraceKey(1))
	return v.Int, err
}
