package relief_test

import (
	"fmt"
	"io"
	"log/slog"
	"math"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/clustertest"
	"github.com/ringcache/ringcache/internal/hotkey"
	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/resp"
	"github.com/ringcache/ringcache/internal/workload"
)

const turn = 5 * time.Millisecond

// BenchmarkDetection measures detection on against off in one node. The two alternate every turn,
// so that changes in the speed of the machine cancel out. The node's clock runs at half speed,
// so that a window holds a second of detection. Ending a window is in hotkey's BenchmarkWindow.
func BenchmarkDetection(b *testing.B) {
	start := time.Now()
	r, err := clustertest.OpenReal(func(o *node.Options) {
		o.Standalone, o.Logger = true, slog.New(slog.DiscardHandler)
		o.Now = func() time.Time { return start.Add(time.Since(start) / 2) }
	})
	if err != nil {
		b.Fatal(err)
	}
	defer r.Close()
	conn, err := net.Dial("tcp", r.Addr)
	if err != nil {
		b.Fatal(err)
	}
	defer conn.Close()
	z, _ := workload.NewZipf(1, 100_000, 0.99)
	keys, value, reply := make([]string, 1<<18), make([]byte, 100), make([]byte, 1<<16)
	var requests []byte
	for i := range keys {
		keys[i] = fmt.Sprintf("key:%012d", z.Next())
		requests = resp.AppendCommandStrings(requests, "GET", keys[i])
		_ = r.Node.Set(b.Context(), keys[i], value, 0)
	}
	exchange := func(request []byte, replySize int) {
		_, _ = conn.Write(request)
		if _, err := io.ReadFull(conn, reply[:replySize]); err != nil {
			b.Fatal(err)
		}
	}
	pipeline := func(depth int) func(int) {
		size := len(requests) / len(keys)
		return func(i int) { exchange(requests[i*size:][:depth*size], depth*len("$100\r\n\r\n")+depth*len(value)) }
	}
	ctx := b.Context()
	for _, c := range []struct {
		name  string
		depth int
		run   func(i int)
	}{
		{"embedded-get", 1, func(i int) { _, _ = r.Node.Get(ctx, keys[i]) }},
		{"embedded-set", 1, func(i int) { _ = r.Node.Set(ctx, keys[i], value, 0) }},
		{"wire-get", 1, pipeline(1)},
		{"wire-get-pipeline-32", 32, pipeline(32)},
	} {
		b.Run(c.name, func(b *testing.B) {
			i := 0
			comparePaired(b, func(sample string) float64 {
				exchange(resp.AppendCommandStrings(nil, "CONFIG", "SET", "hotkey-sample", sample), len("+OK\r\n"))
				began, first := time.Now(), i
				for time.Since(began) < turn {
					for end := i + 128; i < end; i += c.depth {
						c.run(i % len(keys))
					}
				}
				return float64(time.Since(began)) / float64(i-first)
			})
		})
	}
}

// comparePaired reports the mean difference of the middle 80% of the pairs, with its standard error.
func comparePaired(b *testing.B, nanos func(sample string) float64) {
	for range 4 * hotkey.Window / (2 * turn) { // the sampling settles
		nanos("16")
		nanos("0")
	}
	var extra, base []float64
	for b.Loop() {
		var on, off float64
		if len(base)%2 == 0 {
			on, off = nanos("16"), nanos("0")
		} else {
			off, on = nanos("0"), nanos("16")
		}
		extra, base = append(extra, on-off), append(base, off)
	}
	slices.Sort(extra)
	slices.Sort(base)
	n, cut := len(extra), len(extra)/10
	var mean, squares float64
	for _, x := range extra[cut : n-cut] {
		mean += x / float64(n-2*cut)
	}
	for _, x := range extra {
		squares += math.Pow(min(max(x, extra[cut]), extra[n-cut-1])-mean, 2)
	}
	b.ReportMetric(base[n/2], "ns/op")
	b.ReportMetric(mean, "extra-ns")
	b.ReportMetric(100*mean/base[n/2], "extra-%")
	b.ReportMetric(100*math.Sqrt(squares)/float64(n-2*cut)/base[n/2], "stderr-%")
}
