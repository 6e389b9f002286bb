package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/ringcache/ringcache/internal/lab/proc"
)

// The neighbours of this file move many bytes.

const (
	minValueSize = 100
	maxValueSize = 3_000_000
)

// pipelines is a cache warmer or an export, which sends all its commands before it reads a reply.
type pipelines struct {
	count      int
	size       int
	writes     bool
	afterSmall bool // its connection has had only small replies before
}

func drawPipelines(d dice, p place) neighbour {
	n := pipelines{count: d.between(1, 1000), writes: d.oneIn(4), afterSmall: d.oneIn(2)}
	n.size = d.between(minValueSize, min(maxValueSize, p.carries()/n.count))

	// Otherwise nearly all draws would have many values, and so small ones.
	if d.oneIn(3) {
		n.size = d.between(minValueSize, maxValueSize)
		n.count = d.between(1, min(1000, p.carries()/n.size))
	}

	return n
}

func (n pipelines) String() string {
	text := fmt.Sprintf("a pipeline reads %d values of %d B", n.count, n.size)
	if n.writes {
		text = fmt.Sprintf("a pipeline writes %d values of %d B", n.count, n.size)
	}
	if n.afterSmall {
		text += ", after small ones"
	}

	return text
}

func (n pipelines) keys(p place) (keys []string) {
	for i := range n.count {
		keys = append(keys, p.key("page", i))
	}

	return keys
}

func (n pipelines) prepare(ctx context.Context, s *site) error {
	if err := store(ctx, s.direct, []string{s.healthyKey("small", 0)}, minValueSize); err != nil || n.writes {
		return err
	}

	return store(ctx, s.direct, n.keys(s.place), n.size)
}

func (n pipelines) work(ctx context.Context, s *site, o *outcome) {
	const smallReads = 20

	client := s.client()
	defer client.Close()

	for i := 0; n.afterSmall && i < smallReads; i++ {
		small := s.healthyKey("small", 0)
		o.noteValue(s.place, small, minValueSize, client.Get(ctx, small))
	}

	keys := n.keys(s.place)
	if n.writes {
		keys = n.write(ctx, client, keys, o)
	}

	pipeline := client.Pipeline()
	var replies []*redis.StringCmd
	for _, key := range keys {
		replies = append(replies, pipeline.Get(ctx, key))
	}
	_, _ = pipeline.Exec(ctx) // each has its own error

	for i, reply := range replies {
		o.noteValue(s.place, keys[i], n.size, reply)
	}
}

// write returns a sample of the keys that it has stored, to be read back.
func (n pipelines) write(ctx context.Context, client *redis.Client, keys []string, o *outcome) (sample []string) {
	const sampleEvery = 10

	pipeline := client.Pipeline()
	for _, key := range keys {
		pipeline.Set(ctx, key, valueOf(key, n.size), lifetime)
	}
	replies, _ := pipeline.Exec(ctx) // each has its own error

	for i, reply := range replies {
		if o.noteCall(reply.Err()) && i%sampleEvery == 0 {
			sample = append(sample, keys[i])
		}
	}

	return sample
}

// slowReaders are clients behind slow links that read a large value. A quiet client reads another one meanwhile.
type slowReaders struct {
	readers int
	size    int
	length  time.Duration // of one read
	values  int           // 1, or one for each reader
}

func drawSlowReaders(d dice, p place) neighbour {
	n := slowReaders{readers: d.between(1, 16), length: time.Duration(d.between(1000, 5000)) * time.Millisecond}
	n.size = d.between(100_000, min(maxValueSize, p.carries()/n.readers))
	n.values = oneOf(d, 1, n.readers)

	return n
}

func (n slowReaders) String() string {
	return fmt.Sprintf("%d clients take %v to read %d B; %d different values", n.readers, n.length, n.size, n.values)
}

func (n slowReaders) prepare(ctx context.Context, s *site) error {
	keys := []string{s.healthyKey("near", 0)}
	for number := range n.values {
		keys = append(keys, s.healthyKey("far", number))
	}

	return store(ctx, s.direct, keys, n.size)
}

func (n slowReaders) work(ctx context.Context, s *site, o *outcome) {
	const readEvery = 200 * time.Millisecond

	fast := s.client()
	defer fast.Close()

	near := s.healthyKey("near", 0)
	stop := proc.Watch(ctx, readEvery, func() {
		began := time.Now()
		o.noteValue(s.place, near, n.size, fast.Get(ctx, near))
		o.noteLatency("a fast reader", time.Since(began))
	})
	defer stop()

	together(n.readers, func(reader int) {
		far := s.healthyKey("far", reader%n.values)
		options := s.clientOptions()
		options.Dialer = slowDialer(n.length / time.Duration(n.size))

		client := redis.NewClient(options)
		defer client.Close()

		o.noteValue(s.place, far, n.size, client.Get(ctx, far))
	})
}

// slowWindow is what a slow link has on its way.
const slowWindow = 32 << 10

// slowDialer makes connections that take a time for each byte that they read.
func slowDialer(perByte time.Duration) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, addr)
		if err != nil {
			return nil, err
		}

		if err := conn.(*net.TCPConn).SetReadBuffer(slowWindow); err != nil {
			return nil, errors.Join(err, conn.Close())
		}

		return slowConn{conn, perByte}, nil
	}
}

type slowConn struct {
	net.Conn
	perByte time.Duration
}

func (c slowConn) Read(room []byte) (int, error) {
	n, err := c.Conn.Read(room[:min(len(room), slowWindow)])
	_ = proc.Pause(context.Background(), time.Duration(n)*c.perByte)

	return n, err
}
