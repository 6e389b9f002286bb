// Command groupcache is the benchmark's service with golang/groupcache.
package main

import (
	"context"
	"net/http"

	"github.com/golang/groupcache"

	"github.com/ringcache/ringcache/bench/embed/service"
)

func main() { service.Main(open) }

func open(c service.Config) service.Cache {
	pool := groupcache.NewHTTPPool("http://" + c.Addr)
	transport := &http.Transport{MaxIdleConnsPerHost: 64} // the default of 2 would dial for most requests
	pool.Transport = func(context.Context) http.RoundTripper { return transport }
	go func() { service.Must(http.ListenAndServe(c.Addr, pool)) }() // ends with the process

	rows := groupcache.NewGroup("row", service.Memory, groupcache.GetterFunc(func(ctx context.Context, key string, to groupcache.Sink) error {
		value, err := c.Load(ctx, key)
		if err != nil {
			return err
		}
		return to.SetBytes(value)
	}))

	return service.Cache{
		Get: func(ctx context.Context, key string) (value []byte, err error) {
			err = rows.Get(ctx, key, groupcache.AllocatingByteSliceSink(&value))
			return value, err
		},
		Owns: func(key string) bool {
			_, remote := pool.PickPeer(key)
			return !remote
		},
		SetPeers: func(addrs []string) {
			for i := range addrs {
				addrs[i] = "http://" + addrs[i]
			}
			pool.Set(addrs...)
		},
	}
}
