// Package servers owns how the benchmarks start what they compare, and read what it costs: one server, or a
// cluster of machines. It never sends a load. A Cache belongs to one goroutine.
package servers

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"strings"
	"time"

	"github.com/ringcache/ringcache/bench/internal/loadconn"
	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/testkit/machines"
	"github.com/ringcache/ringcache/internal/testkit/procstat"
)

// startLimit is how long a server whose port is open may take to answer for keys.
const startLimit = 2 * time.Minute

// Options say how one server runs.
type Options struct {
	MemoryMiB int      // 0 leaves the product's default
	Single    bool     // a node of ring-cache is no member of a cluster
	Core      string   // the only processor that it may use; "" is any
	TLS       string   // a directory of WriteCertificate; "" is none
	Flags     []string // further ones
	Env       []string // as NAME=value
}

// Client is what a client needs to reach such a server; nil without TLS.
func (o Options) Client() *tls.Config {
	if o.TLS == "" {
		return nil
	}

	return &tls.Config{InsecureSkipVerify: true} // the certificate is self-signed, and the server on loopback
}

// Cache is the running servers of one product.
type Cache struct {
	Addr     string            // of the first server
	Process  *proc.Process     // nil for a cluster
	Machines *machines.Cluster // nil for a single server
}

// Start runs one server on a free port of 127.0.0.1, and returns when it answers for keys.
func (p Product) Start(o Options) (*Cache, error) {
	return start(p.Kind, o, func(addr string) ([]string, error) { return p.command(addr, o), nil })
}

// StartProxy is Start for a program that speaks for Redis. Of the Options, only Core and Env apply.
func StartProxy(o Options, command func(addr string) ([]string, error)) (*Cache, error) {
	return start(Redis, o, command)
}

func start(kind Kind, o Options, command func(addr string) ([]string, error)) (*Cache, error) {
	addr, err := proc.FreeAddr("127.0.0.1")
	if err != nil {
		return nil, err
	}
	words, err := command(addr)
	if err != nil {
		return nil, err
	}
	if o.Core != "" {
		words = append([]string{"taskset", "-c", o.Core}, words...)
	}

	ctx := context.Background()
	process, err := new(proc.Group).Start(ctx, proc.Spec{Binary: words[0], Args: words[1:], Addr: addr, Env: o.Env})
	if err != nil {
		return nil, err
	}

	// A member of a cluster opens its port before it has slots.
	err = proc.Poll(ctx, startLimit, func(context.Context) error {
		conn := loadconn.DialWith(addr, 1<<10, o.Client())
		defer conn.Close()

		if kind == Memcached {
			conn.Out = []byte("version\r\n")
			conn.Reply()
		} else {
			conn.Do("EXISTS", "key")
		}
		if process.Ended() != nil {
			return proc.Fatal(errors.New("it has ended: " + strings.TrimSpace(process.Log())))
		}

		return conn.Err
	})
	if err != nil {
		process.Kill()
		return nil, err
	}

	return &Cache{Addr: addr, Process: process}, nil
}

// StartCluster runs the product on the machines of a layout, and returns when they have settled.
func (p Product) StartCluster(ctx context.Context, layout machines.Layout) (*Cache, error) {
	start := machines.StartValkey
	if p.Kind == Ring {
		start = machines.StartRing
	}

	layout.Binary = p.Binary
	cluster, err := start(ctx, layout)
	if err != nil {
		return nil, err
	}

	return &Cache{Addr: cluster.Addrs()[0], Machines: cluster}, nil
}

// PIDs returns the process IDs of the servers.
func (c *Cache) PIDs() []int {
	if c.Machines != nil {
		return c.Machines.PIDs()
	}

	return []int{c.Process.PID()}
}

// Usage returns what all servers have used. It fails if one has ended by itself.
func (c *Cache) Usage() (procstat.Usage, error) {
	letServersFallAsleep()
	return procstat.Read(c.PIDs()...)
}

// Close kills the servers, and waits for them.
func (c *Cache) Close() {
	if c.Machines != nil {
		c.Machines.Close()
	} else {
		c.Process.Kill()
	}
}

func portOf(addr string) string {
	_, port, _ := net.SplitHostPort(addr)
	return port
}
