package harm

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/testkit/clustertest"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// connections is how a stock client spreads commands over its connections.
type connections string

const (
	perRequest connections = "a connection per request" // PHP
	perCommand connections = "a pool"                   // redis-py, go-redis, Jedis
	oneForAll  connections = "one connection"           // ioredis, Lettuce
)

// stockConn is a connection that any number of callers may share. Replies come in order.
type stockConn struct {
	wire *respclient.Exclusive

	mu   sync.Mutex
	last chan struct{} // closed when the reply to the last command has been read
}

func (c *stockConn) do(args ...string) (reply string, err error) {
	done := make(chan struct{})
	defer close(done)

	c.mu.Lock()
	previous := c.last
	c.last = done
	_, err = c.wire.Write(resp.AppendCommandStrings(nil, args...))
	c.mu.Unlock()
	if err != nil {
		return "", err
	}

	if previous != nil {
		<-previous
	}
	raw, err := c.wire.Next()
	if err != nil {
		return "", err
	}

	value, _, err := new(resp.ReplyParser).Next(raw, nil)
	switch {
	case err != nil || value.IsNull():
		return "", err
	case value.Kind == resp.Array:
		return fmt.Sprint(len(value.Elems)), nil
	}
	return value.Text(), value.Err()
}

// stockClient hands out connections to the node a.
type stockClient struct {
	t     *testing.T
	sim   *clustertest.Sim
	style connections

	mu   sync.Mutex
	idle []*stockConn
}

func (c *stockClient) take() *stockConn {
	c.mu.Lock()
	if n := len(c.idle); n > 0 {
		defer c.mu.Unlock()
		conn := c.idle[n-1]
		if c.style != oneForAll {
			c.idle = c.idle[:n-1]
		}
		return conn
	}
	c.mu.Unlock()

	wire, err := respclient.DialExclusive(c.t.Context(), "a:7001", respclient.Options{Dialer: c.sim.Net.Dialer("app"), Proto: 2})
	if err != nil {
		panic(err)
	}
	_ = wire.SetDeadline(time.Time{}) // requests time their commands themselves
	return &stockConn{wire: wire}
}

func (c *stockClient) give(conn *stockConn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.style != oneForAll || len(c.idle) == 0 {
		c.idle = append(c.idle, conn)
	}
}
