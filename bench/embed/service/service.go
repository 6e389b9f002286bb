// Package service is the small HTTP service of the benchmark, without its cache.
package service

import (
	"context"
	"encoding/json"
	"log"
	"math/rand/v2"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"
)

const (
	// Memory is what each instance gives its cache.
	Memory = 64 << 20
	// Grace is how long an instance may take to stop.
	Grace = 10 * time.Second
)

// Config is the only argument of an instance, as JSON.
type Config struct {
	HTTP, Addr string   // of the service, and of its cache
	Peers      []string // the Addr of the running instances
	Database   string   // a URL
	HotAge     time.Duration
}

// Cache is one of the libraries. What it cannot do is nil.
type Cache struct {
	Get        func(ctx context.Context, key string) ([]byte, error)
	Invalidate func(ctx context.Context, key string) error
	Owns       func(key string) bool // of a cached key
	Commands   func() uint64         // that other instances have sent to this one
	SetPeers   func(addrs []string)
	Stop       func(context.Context) error
}

// Load returns random bytes for a key of the form kind-size-number. It asks the database first,
// unless the kind is "bulk".
func (c Config) Load(ctx context.Context, key string) ([]byte, error) {
	parts := strings.Split(key, "-")
	if parts[0] != "bulk" {
		if err := Ask(ctx, c.Database+"/"+key, nil); err != nil {
			return nil, err
		}
	}

	size, err := strconv.Atoi(parts[1])
	value := make([]byte, size)
	for i := range value {
		value[i] = byte(rand.Uint32())
	}

	return value, err
}

// Must ends the instance at an error.
func Must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// Main serves until SIGTERM, or for ten minutes. open returns when the cache is ready.
func Main(open func(Config) Cache) {
	var config Config
	Must(json.Unmarshal([]byte(os.Args[1]), &config))
	cache := open(config)

	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM)
	server := &http.Server{Addr: config.HTTP, Handler: cache.routes()}
	go server.ListenAndServe() // ends with Close

	select {
	case <-stop:
	case <-time.After(10 * time.Minute):
	}

	ctx, cancel := context.WithTimeout(context.Background(), Grace)
	defer cancel()
	Must(server.Close())
	if cache.Stop != nil {
		Must(cache.Stop(ctx))
	}
}
