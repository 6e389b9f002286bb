//go:build integration

package compat

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/node/compression"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/transport/server"
	"github.com/ringcache/ringcache/lua"
)

// countingCodec counts the values that are decompressed, which shows that a history has met some.
type countingCodec struct {
	compression.Codec
	decoded *atomic.Int64
}

type countingDictionary struct {
	engine.Dictionary
	decoded *atomic.Int64
}

func (c countingCodec) Train(samples [][]byte) (engine.Dictionary, error) {
	d, err := c.Codec.Train(samples)
	return countingDictionary{d, c.decoded}, err
}

func (d countingDictionary) Decode(dst, packed []byte, size int) ([]byte, error) {
	d.decoded.Add(1)
	return d.Dictionary.Decode(dst, packed, size)
}

// eagerNode returns the address of a single node that compresses all that it can, at once.
func eagerNode(t *testing.T, codec engine.Codec) string {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(err)

	v := setting.Values{Single: true, Standalone: true, MaxMemory: 256 << 20, MaxValue: 16 << 20, Compress: []string{"*"},
		Scripts: lua.New(nil), Logger: slog.New(slog.DiscardHandler)}
	n, err := node.Open(node.Options{Values: v, Engine: engine.Options{Codec: codec, CompressRules: &engine.CompressRules{Eager: true}}})
	check(err)
	t.Cleanup(func() { n.Close() })

	front, err := server.New(server.Options{Listener: listener, Handler: n, Single: true, MaxValue: v.MaxValue, Logger: v.Logger})
	check(err)
	t.Cleanup(func() { front.Close() })

	n.Attach(front)
	check(front.Start())
	check(n.Start(t.Context()))
	return listener.Addr().String()
}

// primeDictionary gives both servers values to train on, and waits until ours has a dictionary.
func primeDictionary(t *testing.T, servers [2]talk) {
	primer := []string{"MSET"}
	for i := range 64 {
		primer = append(primer, fmt.Sprint("primer", i), fmt.Sprint(i, strings.Repeat("v", 80), i*i))
	}
	compareBatch(t, servers, [][]string{primer})

	poll(t, "a dictionary", func() bool { return !strings.Contains(servers[1].say("INFO compress"), "compress_entries:0") })
}

func TestCompressedValuesAgainstRedis(t *testing.T) {
	var decoded atomic.Int64
	servers := [2]talk{talkTo(t, launchRedis(t, "--cluster-enabled", "no")), talkTo(t, eagerNode(t, countingCodec{decoded: &decoded}))}
	h := &history{Rand: rand.New(rand.NewPCG(diffSeed(t), 9)), one: true, spread: true}
	all := collections{history: h}
	commands := historyLength(t, 20_000)
	primeDictionary(t, servers)

	for proto, next := range []func() []string{h.next, all.next} {
		for _, c := range servers {
			c.say(fmt.Sprint("HELLO ", 2+proto))
		}
		decoded.Store(0)

		for done := 0; done < commands && !t.Failed(); done += 50 {
			var batch [][]string
			for len(batch) < 50 || len(h.queued) > 0 {
				// The histories' own strings are mostly too short to be compressed.
				if len(h.queued) == 0 && h.IntN(8) == 0 {
					batch = append(batch, h.adapt([]string{"SET", h.key(), strings.Repeat(h.value()+" ", 20)}))
				}
				// A flush would drop the dictionary.
				if args := next(); !strings.HasPrefix(strings.ToUpper(args[0]), "FLUSH") {
					batch = append(batch, h.adapt(args))
				}
			}
			compareBatch(t, servers, batch)
		}

		t.Logf("%d commands have decompressed %d values", commands, decoded.Load())
		if decoded.Load() < int64(commands/20) && !t.Failed() {
			t.Error("that is too few to show anything")
		}
	}
}
