package main

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/examples/shortlink"
	"github.com/ringcache/ringcache/internal/lab/proc"
)

const instances = 4

// fleet is several instances of the service. Each has its own Client, so they share
// only what separate processes would: the cache and the database.
type fleet struct {
	db      shortlink.Store
	network network
	clients []*client.Client
	current atomic.Pointer[deployment]
}

// deployment is the instances under one setting of the switches. It never changes.
type deployment struct {
	off      map[string]bool // by protection
	services []*shortlink.Service
	handler  http.Handler // of the first instance
}

func openFleet(ctx context.Context, db shortlink.Store, seeds []string, timeout time.Duration, hook client.Hook) (*fleet, error) {
	f := &fleet{db: db}
	for range instances {
		c, err := client.Open(ctx, client.Options{
			Seeds: seeds, Timeout: timeout, Dialer: f.network.dial, RefreshEvery: time.Second,
			Near:  client.NearHot,                                             // a link that is a moment old does no harm
			Hooks: []client.Hook{hook}, Logger: slog.New(slog.DiscardHandler), // failures are intended here
		})
		if err != nil {
			f.close()
			return nil, err
		}
		f.clients = append(f.clients, c)
	}
	if err := f.deploy(map[string]bool{}); err != nil {
		f.close()
		return nil, err
	}
	return f, nil
}

func (f *fleet) close() {
	for _, c := range f.clients {
		c.Close()
	}
}

// service spreads requests over the instances by their number.
func (f *fleet) service(request int) *shortlink.Service {
	return f.current.Load().services[request%instances]
}

// set switches a protection. The clients stay, with their connections and remembered values.
func (f *fleet) set(protection string, on bool) error {
	off := maps.Clone(f.current.Load().off)
	off[protection] = !on
	return f.deploy(off)
}

func (f *fleet) deploy(off map[string]bool) error {
	next := &deployment{off: off}
	for _, c := range f.clients {
		s, err := shortlink.New(f.db, c, options(off))
		if err != nil {
			return err
		}
		next.services = append(next.services, s)
	}
	next.handler = next.services[0].Handler()
	f.current.Store(next)
	return nil
}

// options returns the service's options without the protections that are off.
func options(off map[string]bool) shortlink.Options {
	o := shortlink.DefaultOptions()
	o.Links.LoadTimeout, o.Files.LoadTimeout = time.Minute, time.Minute // bursts queue up on a slow machine
	o.Links.TTL = linkTTL
	o.Links.NoLease = off["lease"]
	o.Files.Chunk = !off["chunk"]
	if off["negative"] {
		o.Links.NegativeTTL = -1
	}
	if off["load-rate"] {
		o.Links.LoadRate = 0
	}
	if off["stale-if-error"] {
		o.Links.StaleIfError = 0
	}
	switch {
	case off["serve-stale"] && off["rate-limited"]:
		o.Links.Policy = client.QueryOrigin
	case off["serve-stale"]:
		o.Links.Policy = client.RateLimited(10, client.FailFast)
	case off["rate-limited"]:
		o.Links.Policy = client.ServeStale(time.Hour, client.QueryOrigin)
	}
	return o
}

// reconnect mends the network and waits until every instance reaches every node.
func (f *fleet) reconnect(ctx context.Context) error {
	f.network.setCut(false)
	return proc.Poll(ctx, time.Minute, func(ctx context.Context) error {
		for _, c := range f.clients {
			for _, addr := range c.Nodes() {
				if _, err := c.DoNode(ctx, addr, "PING"); err != nil {
					return fmt.Errorf("reconnect: %w", err)
				}
			}
		}
		return nil
	})
}
