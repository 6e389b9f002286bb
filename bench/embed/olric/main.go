// Command olric is the benchmark's service with an embedded Olric. That has no loader, so the
// service loads behind singleflight, also when the cache fails.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/olric-data/olric"
	"github.com/olric-data/olric/config"
	"github.com/redis/go-redis/v9/logging"
	"golang.org/x/sync/singleflight"

	"github.com/ringcache/ringcache/bench/embed/service"
)

const gossipOffset = 10000

func main() { service.Main(open) }

func portOf(addr string) int { return int(netip.MustParseAddrPort(addr).Port()) }

func start(c service.Config) (*olric.Olric, *config.Config) {
	logging.Disable() // its client would log every dial of a member that has left
	o := config.New("lan")
	o.Logger = log.New(io.Discard, "", 0)
	o.LogOutput = io.Discard
	o.BindAddr = "127.0.0.1"
	o.BindPort = portOf(c.Addr)
	o.MemberlistConfig.BindAddr = o.BindAddr
	o.MemberlistConfig.BindPort = o.BindPort + gossipOffset
	o.MemberlistConfig.AdvertisePort = o.MemberlistConfig.BindPort
	for _, peer := range c.Peers {
		o.Peers = append(o.Peers, fmt.Sprint("127.0.0.1:", portOf(peer)+gossipOffset))
	}

	started := make(chan struct{})
	o.Started = func() { close(started) }
	db, err := olric.New(o)
	service.Must(err)
	go func() { service.Must(db.Start()) }() // ends with Shutdown
	<-started

	return db, o
}

func open(c service.Config) service.Cache {
	db, o := start(c)
	embedded := db.NewEmbeddedClient()
	rows, err := embedded.NewDMap("row")
	service.Must(err)

	var loads singleflight.Group
	routes := sync.OnceValues(func() (olric.RoutingTable, error) { return embedded.RoutingTable(context.Background()) })

	return service.Cache{
		Stop: db.Shutdown,
		Get: func(ctx context.Context, key string) ([]byte, error) {
			if found, err := rows.Get(ctx, key); err == nil {
				return found.Byte()
			}

			value, err, _ := loads.Do(key, func() (any, error) {
				value, err := c.Load(ctx, key)
				if err == nil {
					_ = rows.Put(ctx, key, value, olric.EX(time.Hour)) // the caller has its answer anyway
				}
				return value, err
			})
			return value.([]byte), err
		},
		Invalidate: func(ctx context.Context, key string) error {
			_, err := rows.Delete(ctx, key)
			return err
		},
		Owns: func(key string) bool {
			table, err := routes()
			service.Must(err)
			owners := table[o.Hasher.Sum64([]byte("row"+key))%o.PartitionCount].PrimaryOwners
			return slices.Index(owners, c.Addr) == len(owners)-1
		},
		Commands: func() uint64 {
			stats, err := embedded.Stats(context.Background(), c.Addr)
			service.Must(err)
			return uint64(stats.Network.CommandsTotal)
		},
	}
}
