package main

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/ringcache/ringcache/internal/lab/proc"
)

// The neighbours of this file have many connections.

// subscribers listen to one publisher, and some of them never read.
type subscribers struct {
	listening int
	deaf      int
	messages  int
	size      int
}

func drawSubscribers(d dice, p place) neighbour {
	const mostDeliveries = 50_000

	n := subscribers{listening: d.between(1, 200), deaf: oneOf(d, 0, d.between(1, 8))}
	n.messages = d.between(10, min(1000, mostDeliveries/n.listening))
	n.size = d.between(20, min(64<<10, p.carries()/(n.messages*(n.listening+n.deaf))))

	return n
}

func (n subscribers) String() string {
	return fmt.Sprintf("%d messages of %d B to %d subscribers and %d that do not read", n.messages, n.size, n.listening, n.deaf)
}

func (subscribers) prepare(context.Context, *site) error { return nil }

func (n subscribers) work(ctx context.Context, s *site, o *outcome) {
	const channel = "news"

	client := s.client()
	defer client.Close()

	all := make([]*redis.PubSub, n.listening+n.deaf)
	confirmed := make([]bool, len(all))
	together(len(all), func(i int) {
		all[i] = client.Subscribe(ctx, channel)
		_, err := all[i].ReceiveTimeout(ctx, patience)
		confirmed[i] = o.noteCall(err)
	})

	together(1+n.listening, func(i int) {
		switch {
		case i == n.listening:
			n.publish(ctx, client, channel, o)
		case confirmed[i]:
			n.listen(ctx, all[i], o)
		}
	})

	for _, subscription := range all {
		_ = subscription.Close()
	}
}

// publish sends its messages in ten bursts, so that a slow node does not make each of them wait.
func (n subscribers) publish(ctx context.Context, client *redis.Client, channel string, o *outcome) {
	const bursts = 10

	pipeline := client.Pipeline()
	for number := range n.messages {
		pipeline.Publish(ctx, channel, valueOf(strconv.Itoa(number), n.size))
		if pipeline.Len() < n.messages/bursts && number < n.messages-1 {
			continue
		}

		replies, _ := pipeline.Exec(ctx) // each has its own error
		for _, reply := range replies {
			o.noteCall(reply.Err())
		}
		_ = proc.Pause(ctx, 100*time.Millisecond)
	}
}

// listen counts one failure if a message is missing or out of its order.
func (n subscribers) listen(ctx context.Context, subscription *redis.PubSub, o *outcome) {
	const longestGap = 10 * time.Second

	for number := range n.messages {
		received, err := subscription.ReceiveTimeout(ctx, longestGap)
		if !o.noteCall(err) {
			return
		}

		if message, ok := received.(*redis.Message); !ok || !isValueOf(strconv.Itoa(number), n.size, message.Payload) {
			o.noteCall(fmt.Errorf("a subscriber has missed message %d", number))
			return
		}
	}
}

// connections is a fleet that starts, or an application that connects for each request.
type connections struct {
	atOnce int
	waves  int
}

func drawConnections(d dice, _ place) neighbour {
	return connections{atOnce: d.between(50, 1500), waves: d.between(1, 3)}
}

func (n connections) String() string {
	return fmt.Sprintf("%d times, %d clients connect at once", n.waves, n.atOnce)
}

func (connections) prepare(ctx context.Context, s *site) error {
	return store(ctx, s.direct, []string{s.healthyKey("settings", 0)}, minValueSize)
}

func (n connections) work(ctx context.Context, s *site, o *outcome) {
	key := s.healthyKey("settings", 0)

	options := s.clientOptions()
	options.PoolSize = n.atOnce
	options.ReadBufferSize = 4 << 10
	options.WriteBufferSize = 4 << 10

	for range n.waves {
		client := redis.NewClient(options)
		together(n.atOnce, func(int) {
			conn := client.Conn()
			o.noteValue(s.place, key, minValueSize, conn.Get(ctx, key))
		})

		_ = client.Close() // with all its connections
		_ = proc.Pause(ctx, 200*time.Millisecond)
	}
}
